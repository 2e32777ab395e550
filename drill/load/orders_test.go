package load

import (
	"fmt"
	"testing"

	"dems"
	"dems/client"
)

// TestOrders runs 300 orders in every way that they can be sent, and looks at the changes that they leave.
func TestOrders(t *testing.T) {
	for _, test := range []struct {
		events      int
		ids         IDs
		shop, batch bool
		sender      dems.Role
	}{
		{2, ShortIDs, false, false, dems.Customer},
		{14, OwnIDs, true, false, dems.Shop},
		{14, ShortIDs, false, true, dems.Manager},
		{2, OwnIDs, true, true, dems.Shop},
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			_, frontEnd, config := startCluster(t)

			config.Mix, config.Connections, config.Customers = Orders, 1, 10
			config.Events, config.IDs, config.Shop, config.Batch = test.events, test.ids, test.shop, test.batch
			report, err := Run(t.Context(), config)
			if err != nil {
				t.Fatal(err)
			}
			if report.Operations != 300 || len(report.Kinds) != 2 || report.Shop != test.shop {
				t.Errorf("report %+v", report)
			}
			if left := countEvents(t, frontEnd); left != 0 {
				t.Errorf("%d events are left", left)
			}

			ordered := orderedEvents(t, frontEnd.URL, test.sender)
			if len(ordered) != test.events {
				t.Errorf("the orders are for %v", ordered)
			}
		})
	}
}

// orderedEvents returns the events of all orders so far. Each has to book four seats in its customer's city.
func orderedEvents(t *testing.T, url string, sender dems.Role) map[dems.EventKey]bool {
	t.Helper()
	api, err := client.New(client.Config{Endpoints: []string{url}})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()

	events := make(map[dems.EventKey]bool)
	for change, err := range api.Changes(t.Context(), client.ChangesQuery{After: &dems.Position{}}) {
		if err != nil {
			t.Fatal(err)
		}
		if change.Op != dems.PutOrder {
			continue
		}

		if change.By.Role != sender || change.Outcome != dems.Booked || len(change.OrderItems()) != 2 {
			t.Fatalf("%+v", change)
		}
		for _, item := range change.OrderItems() {
			events[item.Event] = true
			if item.Seats != 2 || item.Event.ID.City != change.Customer.City {
				t.Fatalf("%s orders %+v", change.Customer, item)
			}
		}
	}
	return events
}

func TestOrdersAreCancelledBeforeSeatsRunOut(t *testing.T) {
	s := &stage{customers: maxOwnCustomers}
	id, _ := dems.ParseEventID("TOR:bench")
	p := &pair{first: &event{key: dems.KeyOf("seminar", id)}}

	first := s.order(p)
	p.first.turns.Store(dems.MaxCapacity/seatsOfItem - 1)
	last, next := s.order(p), s.order(p)
	if last.Op != dems.PutOrder || next.Op != dems.CancelOrder || next.Customer != first.Customer {
		t.Errorf("%+v, and then %+v", last, next)
	}
}

func TestOrdersThatCannotBeMade(t *testing.T) {
	_, _, config := startCluster(t)
	config.Mix, config.Events = Orders, 3
	if config.Validate() == nil {
		t.Error("three events make pairs")
	}
}
