package traffic

import (
	"bytes"
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/drill/history"
)

// TestShop shows that the clients meet the rules of orders and tickets, that the model explains them from the
// file of the history, and that the file has no code.
func TestShop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire(t)
		w.delay = 10 * time.Millisecond
		if _, err := w.cluster.Change(t.Context(), cluster.Change{Kind: cluster.Raise}); err != nil {
			t.Fatal(err)
		}

		settings := dems.DefaultSettings()
		traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients, c.BoxOffice, c.Settings = 14, true, &settings })
		recorder.BeginSettings(settings).Settle(history.Answered, dems.Result{}, nil)
		runAndSettle(t, w, traffic, 12_000/shortening)
		checkFindings(t, traffic)

		operations := recorder.Operations()
		checkLinearizable(t, throughFile(t, operations))
		checkShopCases(t, operations)

		var file bytes.Buffer
		if err := history.Write(&file, operations); err != nil {
			t.Fatal(err)
		}
		if code := regexp.MustCompile(`"code":"[A-Z2-7]{26}"`).Find(file.Bytes()); code != nil {
			t.Errorf("the history has %s", code)
		}
	})
}

func checkShopCases(t *testing.T, operations []history.Operation) {
	happened := make(map[string]int)
	for _, o := range operations {
		c, r := &o.Command, &o.Result
		happened[fmt.Sprint(c.Op, " ", r.Code)]++
		happened[fmt.Sprint(c.Op, " ", r.Outcome)]++
		happened[fmt.Sprintf("%s by %c", r.Outcome, c.By.Role)]++

		if r.Outcome == dems.Waiting && c.Seats > 1 {
			happened["a party waits"]++
		}
		for _, affected := range r.Affected {
			if affected.OrderID != "" {
				happened["an order is "+affected.Outcome.String()]++
			}
		}
	}

	for _, what := range []string{
		"putOrder held", "putOrder booked", "putOrder event_full", "putOrder too_many_seats", "putOrder unknown_category",
		"putOrder forbidden_role", "cancelOrder released", "cancelOrder cancelled", "cancelTicket cancelled",
		"checkIn already_checked_in", "checkIn unknown_ticket", "checkIn wrong_event", "undoCheckIn undone",
		"booked by S", "checkedIn by D", "a party waits", "an order is cancelled",
	} {
		if happened[what] == 0 && shortening == 1 {
			t.Errorf("%q never happened, but %v", what, happened)
		}
	}
}

// TestOversoldCategoryIsFound gives inspect a view with too many seats of a category.
func TestOversoldCategoryIsFound(t *testing.T) {
	for held, want := range []int{0, 1} {
		traffic := &Traffic{findings: invariants}
		k := &task{Pending: history.NewRecorder().Begin(1, 0, dems.Command{Op: dems.GetEvent}), group: &group{}}
		traffic.inspect(k, &dems.Result{Event: dems.EventView{
			Capacity: 9, Booked: 2, Held: uint32(held), Details: &dems.Details{Categories: "stalls=7,student=2"},
			ByCategory: &dems.ByCategory{{Name: "stalls"}, {Name: "student", Booked: 2, Held: uint32(held)}},
		}})

		if got := broken(traffic.Findings()); len(got) != want {
			t.Errorf("with %d held: %q", held, got)
		}
	}
}
