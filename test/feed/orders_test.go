package feed

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/internal/oracle/ledger"
)

const (
	shop   = "TORS:web"
	noHold = 0
)

// putOrder returns the shop's command that creates or updates an order. The seats are held for holdSeconds, or booked
// if that is noHold.
func putOrder(customer dems.UserID, id string, holdSeconds uint32, items ...dems.Item) dems.Command {
	return dems.Command{
		Op: dems.PutOrder, By: user(shop), Customer: customer, Party: dems.Party{OrderID: id}, Seconds: holdSeconds,
		Items: &items,
	}
}

// ticketsOf returns the tickets of a customer, with their codes.
func (f *front) ticketsOf(customer dems.UserID) []dems.Ticket {
	f.t.Helper()
	command := dems.Command{Op: dems.GetBookingSchedule, Time: time.Now(), By: customer, Customer: customer}
	reply, err := f.core.Read(f.t.Context(), command)
	if err != nil {
		f.t.Fatal(err)
	}
	return reply.Result.Tickets
}

func checkIn(ticket dems.Ticket) dems.Command {
	door := dems.UserID{City: ticket.Event.ID.City, Role: dems.Door, Name: "gate-1"}
	return dems.Command{Op: dems.CheckIn, By: door, Event: ticket.Event, Code: ticket.Code}
}

func TestWhoLearnsOfOrders(t *testing.T) {
	run(t, func(s *scenario) {
		inToronto, inMontreal, ann, bob := seminar("TORM010231"), seminar("MTLM010231"), user("TORC:ann"), user("TORC:bob")
		for _, event := range []dems.EventKey{inToronto, inMontreal} {
			s.do(addEventWith(event, 2, dems.Details{SeatsPerCustomer: 2}))
		}
		_, end := s.pages(auditor, "0", "")
		later := "/v1/changes?after=" + end

		// Ann orders ticket 1 in Toronto, and tickets 2 and 3 in Montreal, which fills that event. Bob joins its
		// waiting list. Ann drops her seats in Montreal, so Bob gets ticket 4. Finally, ticket 1 is scanned.
		s.do(putOrder(ann, "secret", noHold, dems.Item{Event: inToronto, Seats: 1}, dems.Item{Event: inMontreal, Seats: 2}),
			byCustomer(dems.JoinWaitlist, bob, inMontreal), putOrder(ann, "secret", noHold, dems.Item{Event: inToronto, Seats: 1}))
		s.do(checkIn(s.ticketsOf(ann)[0]))

		const bobGetsSeat = `"reason":"waitlist","seats":1,"ticket":4}`
		const (
			ordered = `"seats":2,"tickets":[{"ticket":2},{"ticket":3}]`
			joined  = `"op":"joinWaitlist"`
			dropped = `"dropped":[{"eventType":"seminar","eventID":"MTLM010231","seats":2}]`
			scanned = `"orderID":"secret","seats":1,"ticket":1,"outcome":"checkedIn","checkedIn":"`
		)
		s.expectLines(auditor, later, ordered, joined, dropped, scanned)
		s.expectLines(shop, later, ordered, joined, dropped, scanned)
		s.expectLines(shop, later+"&city=MTL", ordered, joined, dropped)
		s.expectLines(shop, later+"&eventID=TORM010231", ordered, dropped, scanned)
		s.expectLines("TORC:ann", later, ordered, dropped, scanned)
		s.expectLines("TORC:bob", later, joined, bobGetsSeat)
		s.expectLines("TORC:bob", later+"&city=TOR")

		// Ann must not learn who got her seat, and Bob must not learn the ID of her order.
		for reader, other := range map[string]string{"TORC:ann": "bob", "TORC:bob": "secret"} {
			if _, body := s.get(http.StatusOK, reader, later); bytes.Contains(body, []byte(other)) {
				s.t.Errorf("%s reads %s", reader, body)
			}
		}
		s.expectError(http.StatusForbidden, dems.ForbiddenRole, "TORD:gate-1", later)
		s.expectError(http.StatusForbidden, dems.ForbiddenRole, "TORD:gate-1", "/v1/export")
	})
}

// randomSale returns a random command for several seats, an order or a ticket. It uses few events and customers, so
// that the commands conflict. Only Toronto's events have categories, and holds and offers last a second.
func (f *front) randomSale(random *rand.Rand) dems.Command {
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	item := func() dems.Item {
		event := seminar(pick("TORM010531", "TORM020531", "MTLM010531", "MTLM020531"))
		if event.ID.City.String() == "MTL" {
			return dems.Item{Event: event, Seats: 1 + random.Uint32N(2)}
		}
		return dems.Item{Event: event, Seats: 1 + random.Uint32N(2), Category: pick("box", "stalls")}
	}
	customer, first := user(fmt.Sprint("TORC:", random.IntN(6))), item()

	switch choice := random.IntN(40); { // the weights are arbitrary
	case choice < 4:
		details := dems.Details{SeatsPerCustomer: 1 + random.Uint32N(4), OfferSeconds: random.Uint32N(2)}
		if first.Category != "" {
			details.Categories = dems.Categories(pick("box=1,stalls=4", "box=2,stalls=3", "stalls=4"))
		}
		return addEventWith(first.Event, 3+random.Uint32N(3), details)
	case choice < 5:
		return removeEvent(first.Event, dems.EventKey{})
	case choice < 15:
		return putOrder(customer, pick("a", "b"), random.Uint32N(2), []dems.Item{first, item()}[:1+random.IntN(2)]...)
	case choice < 17:
		return dems.Command{Op: dems.CancelOrder, By: user(shop), Customer: customer, Party: dems.Party{OrderID: "a"}}
	case choice < 23:
		if tickets := f.ticketsOf(customer); len(tickets) > 0 {
			return randomUse(random, tickets[random.IntN(len(tickets))])
		}
	case choice < 25:
		command := byCustomer(dems.SwapEvent, customer, first.Event)
		command.OldEvent, command.Category = item().Event, first.Category
		return command
	case choice < 29:
		ops := []dems.Op{dems.CancelEvent, dems.CancelEvent, dems.ReleaseHold, dems.LeaveWaitlist}
		return byCustomer(ops[random.IntN(len(ops))], customer, first.Event)
	}

	ops := []dems.Op{dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist, dems.JoinWaitlist}
	command := byCustomer(ops[random.IntN(len(ops))], customer, first.Event)
	command.Party = dems.Party{Seats: first.Seats, Category: first.Category}
	if command.Op == dems.HoldSeat {
		command.Seconds = 1
	}
	return command
}

// randomUse returns a command that checks a ticket in, undoes that, or cancels it.
func randomUse(random *rand.Rand, ticket dems.Ticket) dems.Command {
	command := dems.Command{By: managerOf(ticket.Event), Party: dems.Party{Ticket: ticket.Number}}
	switch random.IntN(4) {
	case 0:
		command.Op = dems.CancelTicket
	case 1:
		command.Op, command.Event = dems.UndoCheckIn, ticket.Event
	default:
		return checkIn(ticket)
	}
	return command
}

// A ledger is an independent model that rebuilds the state from changes. One starts empty, and another starts from each
// round's export. All must match every later export, although n1 returns wrong results.
func TestExportAndFeedGiveOrders(t *testing.T) {
	run(t, func(s *scenario) {
		const seed = 32 // any seed that passes the coverage check at the end
		random := rand.New(rand.NewPCG(seed, 0))
		first, _ := ledger.New(dems.Position{}, nil)
		ledgers := []*ledger.Ledger{first}
		var seen []byte

		s.Inject("n1", cluster.WrongResults)
		for range 6 {
			for range 150 {
				s.try(s.randomSale(random))
				time.Sleep(20 * time.Millisecond) // holds expire
			}

			header, body := s.get(http.StatusOK, shop, "/v1/export")
			lines, _ := s.pages(shop, first.Position().String(), "")
			changes, export := linesOf(s.t, lines, client.ParseChange), linesOf(s.t, body, client.ParseExportLine)
			for len(changes) > 0 && changes[len(changes)-1].ID.String() != header.Get("Dems-Position") {
				changes = changes[:len(changes)-1] // it expired after the export
			}
			for _, l := range ledgers {
				s.follow(l, changes, export)
			}

			continued, err := ledger.New(first.Position(), export)
			if err != nil {
				s.t.Fatal(err)
			}
			ledgers, seen = append(ledgers, continued), append(seen, lines...)
		}

		for _, text := range []string{"dropped", "cancelTicket", "undoCheckIn", "rebooked", "waitlist", "expired"} {
			if !bytes.Contains(seen, []byte(`"`+text+`"`)) {
				s.t.Errorf("with the seed %d, no change has %s", seed, text)
			}
		}
	})
}
