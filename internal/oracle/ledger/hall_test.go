package ledger

import (
	"strings"
	"testing"

	"dems"
)

// The indexes of changes in the evening.
const (
	planPut, houseAdded, annSeated, bobSeated, coupleWaits = 0, 1, 2, 3, 4
	cameIn, wentOut, cameBack, replaced                    = 5, 6, 7, 8
)

// evening returns changes in which two guests leave only single places for a couple. One steps out and returns, and
// the other gets a new ticket.
func evening() []dems.Change {
	asks := func(op dems.Op, number uint16, party dems.Party) dems.Command {
		return dems.Command{Op: op, Customer: customer(number), Event: seminar, Party: party}
	}
	order := func(ticket, revision uint64) []dems.Order {
		item := dems.OrderItem{Item: dems.Item{Event: seminar, Seats: 1, Places: "//4"}}
		item.Tickets = []dems.Ticket{{Number: ticket, Place: "//4"}}
		return []dems.Order{{ID: "b", Customer: customer(2), State: dems.Booked, Items: []dems.OrderItem{item}, Revision: revision}}
	}

	plan := &dems.Plan{ID: "TOR:main", Rows: []dems.PlanRow{{Places: "1-5 | 6,7"}}}
	house := dems.NewPatch(dems.Details{SeatsPerCustomer: 2, Plan: plan.ID, Blocked: "//7"})
	ann, bob := dems.Party{Seats: 1, Ticket: 1, Places: "//2"}, dems.Party{Seats: 1, Ticket: 3, Places: "//4", OrderID: "b"}
	changes := []dems.Change{
		{Command: dems.Command{Op: dems.PutPlan, Plan: plan}, Outcome: dems.Created},
		{Command: dems.Command{Op: dems.AddEvent, Event: seminar, Capacity: 7, Patch: house}, Outcome: dems.Created, Revision: 1},
		{Command: asks(dems.BookEvent, 1, ann)},
		{Command: asks(dems.PutOrder, 2, dems.Party{OrderID: "b"}), Outcome: dems.Booked, Orders: order(2, 2)},
		{Command: asks(dems.JoinWaitlist, 3, dems.Party{Seats: 2}), Position: 1},
		{Command: asks(dems.CheckIn, 1, ann), CheckedIn: noon},
		{Command: asks(dems.CheckOut, 1, ann), CheckedIn: noon},
		{Command: asks(dems.CheckIn, 1, ann), CheckedIn: noon, Again: true},
		{Command: asks(dems.ReplaceTicket, 2, bob), Orders: order(3, 3)},
	}
	changes[bobSeated].Items = &[]dems.Item{{Event: seminar, Seats: 1}}
	changes[replaced].Replaced = &dems.Ticket{Number: 2, Customer: customer(2), OrderID: "b"}

	for i := range changes {
		changes[i].ID, changes[i].Time, changes[i].By = dems.Position{Index: uint64(i + 1)}, noon, shop
	}
	return changes
}

func TestBrokenPromisesOfLevel4(t *testing.T) {
	if _, err := follow(evening()); err != nil {
		t.Fatal(err)
	}

	for want, alter := range map[string]func(c []dems.Change){
		"does not exist":           func(c []dems.Change) { c[houseAdded].Patch.Details.Plan = "TOR:other" },
		"is taken twice":           func(c []dems.Change) { c[annSeated].Places = "//4" },
		"is blocked":               func(c []dems.Change) { c[annSeated].Places = "//7" },
		"has no place":             func(c []dems.Change) { c[annSeated].Places = "//8" },
		"and need 1":               func(c []dems.Change) { c[annSeated].Places = "" },
		"not what was asked for":   func(c []dems.Change) { (*c[bobSeated].Items)[0].Places = "//5" },
		"5 free seats while":       func(c []dems.Change) { c[planPut].Plan.Rows[0].Places = "1-7" },
		"while 1 wait":             func(c []dems.Change) { c[coupleWaits].Apart = true },
		"is not inside":            func(c []dems.Change) { c[cameIn].Op = dems.CheckOut },
		"and 1 are inside":         func(c []dems.Change) { c[wentOut].All = true },
		"the guest returns":        func(c []dems.Change) { c[cameBack].Again = false },
		"loses its first check-in": func(c []dems.Change) { c[cameBack].CheckedIn = noon.AddDate(0, 0, 1) },
		"is checked in twice":      func(c []dems.Change) { c[replaced].Command = c[cameBack].Command },
		"the former number 2":      func(c []dems.Change) { c[replaced].Ticket = 2 },
		"has no ticket 2":          func(c []dems.Change) { c[replaced].Places = "//5" },
		"revision 2 after 2":       func(c []dems.Change) { c[replaced].Orders[0].Revision = 2 },
		"while an event has it":    func(c []dems.Change) { c[cameIn].Op, c[cameIn].Plan = dems.RemovePlan, c[planPut].Plan },
	} {
		changes := evening()
		alter(changes)
		if _, err := follow(changes); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", want, err)
		}
	}
}

func TestExportHasToSayWhichPartiesAreSplit(t *testing.T) {
	for _, places := range []dems.PlaceList{dems.NewPlaceList("//1", "//2"), dems.NewPlaceList("//5", "//6")} {
		changes := evening()[:annSeated+1]
		changes[houseAdded].CapacityFollows = true // so it is level 6
		changes[annSeated].Seats, changes[annSeated].Places = 2, places
		l, err := follow(changes)
		if err != nil {
			t.Fatal(err)
		}

		for _, saysSplit := range []bool{false, true} {
			export := l.lines()
			export[len(export)-1].Split = saysSplit
			isRight := saysSplit == strings.Contains(string(places), "6")
			if differences := l.Differences(export); (differences == nil) != isRight {
				t.Errorf("%s with split %t: %q", places, saysSplit, differences)
			}
		}
	}
}

func TestBrokenPromisesOfReseating(t *testing.T) {
	exchange := func(alter func(*dems.Change)) error {
		changes := evening()
		c := &changes[replaced]
		c.Op, c.Ticket, c.Places, c.FormerPlaces, c.Replaced = dems.ReseatTicket, 2, "//2", "//4", nil
		c.Exchanged = &dems.Ticket{Number: 1, Customer: customer(1), Place: "//4"}
		c.Orders[0].Items[0].Tickets[0] = dems.Ticket{Number: 2, Place: "//2"}
		alter(c)
		_, err := follow(changes)
		return err
	}
	if err := exchange(func(*dems.Change) {}); err != nil {
		t.Fatal(err)
	}

	for want, alter := range map[string]func(c *dems.Change){
		"has no ticket 2": func(c *dems.Change) { c.FormerPlaces = "" },
		"is taken twice":  func(c *dems.Change) { c.Exchanged = nil },
		"is not named":    func(c *dems.Change) { c.Orders = nil },
		"while 1 wait":    func(c *dems.Change) { c.Exchanged.Place = "//1" },
	} {
		if err := exchange(alter); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", want, err)
		}
	}
}
