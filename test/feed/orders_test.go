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

const shop = "TORS:web"

func ordering(customer dems.UserID, id string, seconds uint32, items ...dems.Item) dems.Command {
	return dems.Command{
		Op: dems.PutOrder, By: user(shop), Customer: customer, Party: dems.Party{OrderID: id}, Seconds: seconds,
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

func scanning(ticket dems.Ticket) dems.Command {
	door := dems.UserID{City: ticket.Event.ID.City, Role: dems.Door, Name: "gate-1"}
	return dems.Command{Op: dems.CheckIn, By: door, Event: ticket.Event, Code: ticket.Code}
}

func TestWhoLearnsOfOrders(t *testing.T) {
	run(t, cluster.Level3, func(s *site) {
		here, there, ann, bob := seminar("TORM010231"), seminar("MTLM010231"), user("TORC:ann"), user("TORC:bob")
		for _, event := range []dems.EventKey{here, there} {
			s.do(describing(event, 2, dems.Details{SeatsPerCustomer: 2}))
		}
		_, end := s.pages(auditor, "0", "")
		later := "/v1/changes?after=" + end

		s.do(ordering(ann, "secret", 0, dems.Item{Event: here, Seats: 1}, dems.Item{Event: there, Seats: 2}),
			seat(dems.JoinWaitlist, bob, there), ordering(ann, "secret", 0, dems.Item{Event: here, Seats: 1}))
		s.do(scanning(s.ticketsOf(ann)[0]))

		const served = `"reason":"waitlist","seats":1,"ticket":4}`
		whole := []string{
			`"seats":2,"tickets":[{"ticket":2},{"ticket":3}]`, `"op":"joinWaitlist"`,
			`"dropped":[{"eventType":"seminar","eventID":"MTLM010231","seats":2}]`,
			`"orderID":"secret","seats":1,"ticket":1,"outcome":"checkedIn","checkedIn":"`,
		}
		s.expectLines(auditor, later, whole...)
		s.expectLines(shop, later, whole...)
		s.expectLines(shop, later+"&city=MTL", whole[:3]...)
		s.expectLines(shop, later+"&eventID=TORM010231", whole[0], whole[2], whole[3])
		s.expectLines("TORC:ann", later, whole[0], whole[2], whole[3])
		s.expectLines("TORC:bob", later, whole[1], served)
		s.expectLines("TORC:bob", later+"&city=TOR")

		for reader, other := range map[string]string{"TORC:ann": "bob", "TORC:bob": "secret"} {
			if _, body := s.get(http.StatusOK, reader, later); bytes.Contains(body, []byte(other)) {
				s.t.Errorf("%s reads %s", reader, body)
			}
		}
		s.refused(http.StatusForbidden, dems.ForbiddenRole, "TORD:gate-1", later)
		s.refused(http.StatusForbidden, dems.ForbiddenRole, "TORD:gate-1", "/v1/export")
	})
}

// randomSale returns a command about parties, orders or tickets, with few events and customers.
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

	switch choice := random.IntN(40); {
	case choice < 4:
		details := dems.Details{SeatsPerCustomer: 1 + random.Uint32N(4), OfferSeconds: random.Uint32N(2)}
		if first.Category != "" {
			details.Categories = dems.Categories(pick("box=1,stalls=4", "box=2,stalls=3", "stalls=4"))
		}
		return describing(first.Event, 3+random.Uint32N(3), details)
	case choice < 5:
		return removing(first.Event, dems.EventKey{})
	case choice < 15:
		return ordering(customer, pick("a", "b"), random.Uint32N(2), []dems.Item{first, item()}[:1+random.IntN(2)]...)
	case choice < 17:
		return dems.Command{Op: dems.CancelOrder, By: user(shop), Customer: customer, Party: dems.Party{OrderID: "a"}}
	case choice < 23:
		if tickets := f.ticketsOf(customer); len(tickets) > 0 {
			return randomUse(random, tickets[random.IntN(len(tickets))])
		}
	case choice < 25:
		command := seat(dems.SwapEvent, customer, first.Event)
		command.OldEvent, command.Category = item().Event, first.Category
		return command
	case choice < 29:
		ops := []dems.Op{dems.CancelEvent, dems.CancelEvent, dems.ReleaseHold, dems.LeaveWaitlist}
		return seat(ops[random.IntN(len(ops))], customer, first.Event)
	}

	ops := []dems.Op{dems.BookEvent, dems.HoldSeat, dems.JoinWaitlist, dems.JoinWaitlist}
	command := seat(ops[random.IntN(len(ops))], customer, first.Event)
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
		return scanning(ticket)
	}
	return command
}

// TestExportAndFeedGiveOrders has ledgers follow from the beginning and from each export, while a node lies.
func TestExportAndFeedGiveOrders(t *testing.T) {
	run(t, cluster.Level3, func(s *site) {
		const seed = 32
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
