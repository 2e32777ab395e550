package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"dems"
)

// A history of orders and bookings is listed by event, as an export does. Each event must get its customers in the
// same order again. Shuffled, the orders may wait for each other, and each must still be sent once and whole.
func TestEventsGetOrdersInTheOrderOfTheirRows(t *testing.T) {
	events := []string{"TORM040331", "TORA040331", "TORE040331", "TORM050331"}

	rapid.Check(t, func(t *rapid.T) {
		want, customers := make(map[string][]string), rapid.IntRange(1, 8).Draw(t, "customers")
		for number := range customers {
			chosen := rapid.SliceOfNDistinct(rapid.SampledFrom(events), 1, 3, rapid.ID).Draw(t, "events")
			order := "a"
			if len(chosen) == 1 && rapid.Bool().Draw(t, "plain") {
				order = ""
			}
			for _, event := range chosen {
				want[event] = append(want[event], fmt.Sprintf("TORC%04d,%s,%s", number, event, order))
			}
		}

		var rows []string
		for _, event := range events {
			rows = append(rows, want[event]...)
		}
		shuffled := rapid.Bool().Draw(t, "shuffled")
		if shuffled {
			rows = rapid.Permutation(rows).Draw(t, "rows")
		}

		m, got, steps := newModel(t), make(map[string][]string), 0
		for step, err := range m.plan("customer,event,orderID\n"+strings.Join(rows, "\n"), "type=seminar").Steps() {
			m.must(err)
			steps++

			c := step.Command
			items := c.OrderItems()
			if c.Op == dems.BookEvent {
				items = []dems.Item{{Event: c.Event}}
			}
			for _, item := range items {
				event := item.Event.ID.String()
				got[event] = append(got[event], fmt.Sprintf("%s,%s,%s", c.Customer, event, c.OrderID))
			}
		}

		for _, list := range got {
			if shuffled {
				slices.Sort(list)
			}
		}
		if steps != customers || !maps.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("%d steps for %d customers: got %v, want %v", steps, customers, got, want)
		}
	})
}
