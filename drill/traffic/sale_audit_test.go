package traffic

import (
	"slices"
	"testing"
	"time"

	"dems"
	"dems/drill/report"
)

// evidence is all that an audit gets of a sale of two seats, in one order.
type evidence struct {
	stock   stock
	asked   []dems.Item
	told    dems.Order
	changes []dems.Change
	export  []dems.ExportLine
	scans   [][]dems.Result // of the tickets 1 and 2
}

func rightEvidence() *evidence {
	city, at := dems.City{'T', 'O', 'R'}, time.Unix(1e9, 0)
	event := dems.KeyOf("seminar", dems.EventID{City: city, Name: "sale"})
	item := dems.Item{Event: event, Seats: 2, Category: "stalls"}
	order := func() dems.Order {
		items := []dems.OrderItem{{Item: item, Tickets: []dems.Ticket{{Number: 1}, {Number: 2}}}}
		return dems.Order{ID: "a", State: dems.Booked, Items: items}
	}

	e := &evidence{
		stock: stock{{event: event}: 2, {event, "stalls"}: 2}, asked: []dems.Item{item}, told: order(),
		changes: []dems.Change{{Orders: []dems.Order{order()}}},
		export: []dems.ExportLine{{Kind: dems.ExportEvent, Event: dems.EventView{Key: event, Booked: 2}}, {
			Kind: dems.ExportBooking, Event: dems.EventView{Key: event},
			Party:   dems.Party{Seats: 2, Category: "stalls", OrderID: "a"},
			Tickets: &[]dems.Ticket{{Number: 1, CheckedIn: at}, {Number: 2, CheckedIn: at}},
		}},
	}
	for number := uint64(1); number <= 2; number++ {
		ticket := dems.Ticket{Number: number, CheckedIn: at}
		e.scans = append(e.scans, []dems.Result{
			{Tickets: []dems.Ticket{ticket}}, {Code: dems.AlreadyCheckedIn, Tickets: []dems.Ticket{ticket}},
		})
		checkIn := dems.Command{Op: dems.CheckIn, Party: dems.Party{Ticket: number}}
		e.changes = append(e.changes, dems.Change{Command: checkIn})
	}
	return e
}

func (e *evidence) audit() []report.Invariant {
	a := newAudit(e.stock)
	a.expect("a", e.asked)
	a.see(&e.told)
	a.confirm(&e.told)

	for i := range e.changes {
		a.follow(&e.changes[i])
	}
	for i, answers := range e.scans {
		a.scan(uint64(i)+1, answers)
	}
	a.export(e.export)
	return a.findings(slices.Clone(invariants[:]), true)
}

// TestAuditReadsEachSource makes one source wrong at a time.
func TestAuditReadsEachSource(t *testing.T) {
	if found := broken(rightEvidence().audit()); len(found) > 0 {
		t.Fatalf("%q", found)
	}

	for found, spoil := range map[string]func(e *evidence){
		`^oversold: according to the responses, 3 seats`: func(e *evidence) { e.told.Items[0].Seats++ },
		`^oversold: according to the change feed, 4 seats`: func(e *evidence) {
			held := dems.Order{ID: "b", State: dems.Held, Items: []dems.OrderItem{{Item: e.asked[0]}}}
			e.changes = append(e.changes, dems.Change{Orders: []dems.Order{held}})
		},
		`^oversold: according to the export, 3 seats of \S+ stalls`: func(e *evidence) {
			offer := dems.ExportLine{Kind: dems.ExportHold, Event: e.export[1].Event}
			offer.Category = "stalls"
			e.export = append(e.export, offer)
		},
		`^orders partly there: .* according to the responses`:   func(e *evidence) { e.told.Items[0].Tickets = nil },
		`^orders partly there: .* according to the change feed`: func(e *evidence) { e.changes[0].Orders[0].State = dems.Released },
		`^orders partly there: .* according to the export`:      func(e *evidence) { e.export[1].Seats-- },
		`^lost: .* unlike the change feed`:                      func(e *evidence) { e.changes = e.changes[1:] },
		`^lost: .* unlike the export`:                           func(e *evidence) { e.export[1].OrderID = "b" },

		`^seats not sold once: according to the export, a has ticket 7`: func(e *evidence) {
			(*e.export[1].Tickets)[0].Number = 7
		},
		`^seats not sold once: according to the responses, ticket 1 is`: func(e *evidence) {
			e.told.Items[0].Tickets[1].Number = 1
		},
		`^seats not sold once: of 2 seats \S+ has 1 booked`: func(e *evidence) {
			e.export[0].Event.Booked--
		},
		`^seats not sold once: of 3 seats`: func(e *evidence) {
			e.stock[block{event: e.asked[0].Event}]++
		},

		`^tickets not admitted once: ticket 2 was admitted 2 times;`: func(e *evidence) {
			e.scans[1][1].Code = dems.OK
		},
		`^tickets not admitted once: ticket 2 was admitted 1 times;`: func(e *evidence) {
			e.scans[1][1].Code = dems.WrongEvent
		},
		`^tickets not admitted once: the door scanners disagree`: func(e *evidence) {
			e.scans[0][1].Tickets[0].By.Name = "x"
		},
		`^tickets not admitted once: .* according to the change feed 2`: func(e *evidence) {
			e.changes = append(e.changes, e.changes[1])
		},
		`^tickets not admitted once: .* according to the export 0`: func(e *evidence) {
			(*e.export[1].Tickets)[0].CheckedIn = time.Time{}
		},
	} {
		e := rightEvidence()
		spoil(e)
		expectBroken(t, e.audit(), found)
	}
}
