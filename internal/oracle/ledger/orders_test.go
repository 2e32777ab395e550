package ledger

import (
	"strings"
	"testing"

	"dems"
)

var (
	shop    = dems.UserID{City: toronto, Role: dems.Shop, Name: "web"}
	concert = seminar.WithID(dems.EventID{City: toronto, Slot: dems.Evening, Date: january})
)

// The places of changes in the sale.
const (
	hallAdded, basketHeld, paid, pairWaits, scanned, shrunk, refunded, otherHeld, hallRemoved = 0, 2, 3, 4, 6, 7, 8, 9, 10
)

// sale returns changes in which an order of three seats is held, paid and reduced, and a party is overtaken
// while it does not fit. Then the event goes, and takes a held order with it.
func sale() []dems.Change {
	stalls := func(seats uint32, ticket uint64) dems.Party {
		return dems.Party{Seats: seats, Category: "stalls", Ticket: ticket}
	}
	inOrder := func(party dems.Party, id string) dems.Party {
		party.OrderID = id
		return party
	}
	put := func(number uint16, id string, state dems.Outcome, items ...dems.OrderItem) dems.Change {
		order := dems.Order{ID: id, Customer: customer(number), State: state, Items: items}
		if state == dems.Held {
			order.Expires = noon
		}

		command := dems.Command{Op: dems.PutOrder, Customer: order.Customer, Items: new(itemsOf(&order))}
		command.OrderID = id
		return dems.Change{Command: command, Outcome: state, Orders: []dems.Order{order}}
	}
	item := func(event dems.EventKey, category string, seats uint32, tickets ...dems.Ticket) dems.OrderItem {
		return dems.OrderItem{Item: dems.Item{Event: event, Seats: seats, Category: category}, Tickets: tickets}
	}
	asks := func(op dems.Op, number uint16, party dems.Party) dems.Command {
		return dems.Command{Op: op, Customer: customer(number), Event: seminar, Party: party}
	}
	ends := func(number uint16, event dems.EventKey, outcome dems.Outcome, party dems.Party) dems.SeatEffect {
		return dems.SeatEffect{
			Customer: customer(number), Event: event, Outcome: outcome, Reason: dems.ReasonEventRemoved, Party: party,
		}
	}

	hall := dems.NewPatch(dems.Details{SeatsPerCustomer: 3, Categories: "box=1,stalls=3"})
	first, second, third := dems.Ticket{Number: 1}, dems.Ticket{Number: 2}, dems.Ticket{Number: 3}
	inside := dems.Ticket{Number: 3, CheckedIn: noon}
	changes := []dems.Change{
		{Command: dems.Command{Op: dems.AddEvent, Event: seminar, Capacity: 4, Patch: hall}, Outcome: dems.Created, Revision: 1},
		{Command: dems.Command{Op: dems.AddEvent, Event: concert, Capacity: 1}, Outcome: dems.Created, Revision: 2},
		put(1, "a", dems.Held, item(seminar, "stalls", 3)),
		put(1, "a", dems.Booked, item(seminar, "stalls", 3, first, second, third)),
		{Command: asks(dems.JoinWaitlist, 2, stalls(2, 0)), Position: 1},
		{Command: asks(dems.JoinWaitlist, 3, stalls(1, 0)), Position: 2},
		{Command: asks(dems.CheckIn, 1, inOrder(stalls(1, 3), "a")), CheckedIn: noon},
		put(1, "a", dems.Booked, item(seminar, "stalls", 2, first, inside)),
		{Command: asks(dems.CancelTicket, 1, inOrder(stalls(1, 1), "a"))},
		put(4, "b", dems.Held, item(seminar, "box", 1), item(concert, "", 1)),
		{
			Command: dems.Command{Op: dems.RemoveEvent, Event: seminar},
			Affected: []dems.Affected{
				{Customer: customer(1), Outcome: dems.Cancelled, Party: inOrder(stalls(1, 0), "a")},
				{Customer: customer(3), Outcome: dems.Cancelled, Party: stalls(1, 0)},
			},
			Effects: []dems.SeatEffect{
				ends(4, seminar, dems.Released, dems.Party{Seats: 1, Category: "box", OrderID: "b"}),
				ends(4, concert, dems.Released, dems.Party{Seats: 1, OrderID: "b"}),
				ends(2, seminar, dems.Left, stalls(2, 0)),
			},
		},
	}

	changes[shrunk].Effects = []dems.SeatEffect{effect(3, dems.Booked, dems.ReasonWaitlist)}
	changes[shrunk].Effects[0].Party = stalls(1, 4)
	changes[refunded].Orders = put(1, "a", dems.Booked, item(seminar, "stalls", 1, inside)).Orders
	for _, at := range []int{shrunk, refunded} {
		changes[at].Dropped = []dems.Item{{Event: seminar, Seats: 1, Category: "stalls"}}
	}

	for i := range changes {
		changes[i].ID, changes[i].Time, changes[i].By = dems.Position{Index: uint64(i + 1)}, noon, shop
	}
	changes[hallRemoved].By.Role = dems.Manager
	return changes
}

func TestBrokenPromisesOfOrders(t *testing.T) {
	if _, err := follow(sale()); err != nil {
		t.Fatal(err)
	}

	hall := func(c []dems.Change) *dems.Details { return &c[hallAdded].Patch.Details }
	for want, alter := range map[string]func(c []dems.Change){
		"3 seats taken of 2 in stalls": func(c []dems.Change) { hall(c).Categories = "box=1,stalls=2" },
		"and may have 2":               func(c []dems.Change) { hall(c).SeatsPerCustomer = 2 },
		"free seats while 1 wait":      func(c []dems.Change) { c[pairWaits].Party = dems.Party{Seats: 1, Category: "box"} },
		"TORC0002 is overtaken":        func(c []dems.Change) { c[pairWaits].Seats = 1 },
		"not what was asked for":       func(c []dems.Change) { c[otherHeld].Orders[0].Items = c[otherHeld].Orders[0].Items[:1] },
		"is not as the change says":    func(c []dems.Change) { c[paid].Orders[0].Items[0].Tickets[2].Code[0] = 1 },
		"the former number 2":          func(c []dems.Change) { c[shrunk].Effects[0].Ticket = 2 },
		"keep its oldest tickets":      func(c []dems.Change) { c[shrunk].Orders[0].Items[0].Tickets[0].Number = 2 },
		"have lost other seats":        func(c []dems.Change) { c[shrunk].Dropped = nil },
		"changes, and is not named":    func(c []dems.Change) { c[refunded].Orders = nil },
		"is no manager":                func(c []dems.Change) { c[refunded].Ticket = 3 },
		"is checked in twice":          func(c []dems.Change) { c[refunded].Command = c[scanned].Command },
		"is not checked in":            func(c []dems.Change) { c[scanned].Op = dems.UndoCheckIn },
		"has no ticket 9":              func(c []dems.Change) { c[scanned].Ticket = 9 },
		"is partly released":           func(c []dems.Change) { c[hallRemoved].Effects[1] = c[hallRemoved].Effects[2] },
		"and is told of":               func(c []dems.Change) { c[hallRemoved].Affected[0].OrderID = "" },
		"seat without a category": func(c []dems.Change) {
			c[basketHeld].Orders[0].Items[0].Category, (*c[basketHeld].Items)[0].Category = "", ""
		},
	} {
		changes := sale()
		alter(changes)
		if _, err := follow(changes); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", want, err)
		}
	}
}

func TestExportsOfOrdersGoOn(t *testing.T) {
	changes := sale()
	for i := range changes[:hallRemoved] {
		before, _ := follow(changes[:i+1])
		after, _ := follow(changes[:i+2])

		l, err := New(changes[i].ID, before.lines())
		if err == nil {
			err = l.Apply(&changes[i+1])
		}
		if err != nil || l.Differences(after.lines()) != nil || l.Differences(before.lines()) == nil {
			t.Errorf("from the export after change %d: %v", i, err)
		}
	}
}

func TestTicketsOfLevel2GetTheirNumbersLater(t *testing.T) {
	changes := story()[:removed]
	l, _ := follow(changes)

	export := l.lines()
	(*export[1].Tickets)[0].Number, (*export[2].Tickets)[0].Number = 7, 8
	if differences := l.Differences(export); differences != nil {
		t.Errorf("after the raise: %q", differences)
	}

	scan := dems.Change{ID: dems.Position{Index: 99}, CheckedIn: noon, Command: dems.Command{
		Op: dems.CheckIn, Customer: export[1].Customer, Event: seminar, Party: dems.Party{Seats: 1, Ticket: 7},
	}}
	export[0].Event.CheckedIn, (*export[1].Tickets)[0].CheckedIn = 1, noon
	if err := l.Apply(&scan); err != nil || l.Differences(export) != nil {
		t.Errorf("after a check-in: %v, %q", err, l.Differences(export))
	}
}
