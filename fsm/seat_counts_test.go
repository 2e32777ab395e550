package fsm

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"dems"
)

// For a customer with more than fewEntries foreign seats in a month, the machine keeps a count of the events instead of
// counting them each time. The test changes the seats in every way, and checks that a sixth event is still rejected.
// All events start in May 2031.
func TestMonthlyLimitOfACustomerWithManySeats(t *testing.T) {
	const limit, customer = 5, "MTLC:ann"
	s := level3Scenario(t)
	s.change(monthlyLimitChange(new(limit)))
	for i := range limit + 2 {
		s.ok(s.event(fmt.Sprint("e", i), 99, dems.Details{SeatsPerCustomer: 99}))
	}
	for i := range limit {
		s.ok(s.bookOrder(fmt.Sprint(customer, "/o", i), fmt.Sprint("e", i, "*", fewEntries/2)))
	}
	june, may := dems.Details{Date: dems.Date{Year: 31, Month: 6, Day: 1}}, dems.Details{Date: dems.Date{Year: 31, Month: 5, Day: 1}}
	isAtLimit := func() { s.wantCode(dems.MonthlyLimit, s.seats(dems.BookEvent, customer, "e6")) }
	isAtLimit()

	// e0 still counts while it is only held. Then e5 replaces it.
	s.ok(s.holdOrder(customer+"/held", time.Minute, "e0*2"), s.orderCommand(dems.CancelOrder, customer+"/o0"))
	isAtLimit()
	s.ok(s.holdOrder(customer+"/held", time.Minute, "e5*2"), s.bookOrder(customer+"/held", "e5*3"))
	isAtLimit()

	// Moving e1 to June makes room for e0. Then both steps are undone.
	s.ok(s.event("e1", omitCapacity, june), s.seats(dems.HoldSeat, customer, "e0"))
	isAtLimit()
	s.ok(s.event("e1", omitCapacity, may), s.seats(dems.ReleaseHold, customer, "e0"))
	isAtLimit()

	// Removing e2 finally makes room for e6.
	s.ok(s.removal("e2", dems.CancelBookings), s.seats(dems.BookEvent, customer, "e6"))
	for _, event := range []string{"e1", "e3", "e4"} {
		s.ok(s.seats(dems.CancelEvent, customer, event))
	}
	if kept := s.machine.customers.counts.foreign.Len(); kept != 0 {
		t.Errorf("%d counts are kept for a customer with few seats", kept)
	}
}

// BenchmarkWriteBesideMuch measures writes of a customer, or on an event, that has few or many seats already. The
// time of a write should hardly depend on that.
func BenchmarkWriteBesideMuch(b *testing.B) {
	const customer = "MTLC:ann"
	var s scenario
	event := func(i int) string { return "e" + strconv.Itoa(i) }
	open := func(i int) dems.Command {
		return s.event(event(i), dems.MaxCapacity, dems.Details{SeatsPerCustomer: dems.MaxSeats})
	}

	// Each returns the commands that add existing seat number i. Tickets are bought 50 at a time.
	holdings := map[string]func(i int) []dems.Command{
		"tickets": func(i int) []dems.Command {
			if i%50 != 0 {
				return nil
			}
			return []dems.Command{open(i), s.bookOrder(fmt.Sprint(customer, "/o", i), event(i)+"*50")}
		},
		"offers": func(i int) []dems.Command {
			date := dems.Date{Year: 32 + uint8(i/500/12), Month: 1 + uint8(i/500%12), Day: 1} // 500 events a month
			return []dems.Command{
				s.event(event(i), 1, dems.Details{Date: date, OfferSeconds: 600}), s.seats(dems.BookEvent, "bob", event(i)),
				s.seats(dems.JoinWaitlist, customer, event(i)), s.seats(dems.CancelEvent, "bob", event(i)),
			}
		},
		"orders of the event": func(i int) []dems.Command {
			return []dems.Command{s.bookOrder(fmt.Sprint("guest-", i, "/o"), event(-1)+"*1")}
		},
	}
	// The measured cycle uses two events of its own, -1 and -2. It issues four tickets: two for the order, one for the
	// booking, and one for the swap.
	writes := []dems.Command{
		s.holdOrder(customer+"/cart", time.Minute, event(-1)+"*2"), s.bookOrder(customer+"/cart", event(-1)+"*2"),
		s.orderCommand(dems.CancelOrder, customer+"/cart"), s.seats(dems.HoldSeat, customer, event(-1)),
		s.seats(dems.BookEvent, customer, event(-1)), s.swap(customer, event(-1), event(-2)),
		s.seats(dems.CancelEvent, customer, event(-2)), open(-1),
	}

	for name, holding := range holdings {
		for _, seats := range []int{490, 49_000} { // at most 980 events of 50 tickets, which is within MaxMonthlyLimit
			b.Run(fmt.Sprint(name, "=", seats), func(b *testing.B) {
				m, w, _ := level3Workload(b, 0)
				m.catalogue.settings.MonthlyLimit = new(dems.MaxMonthlyLimit)
				commands := []dems.Command{open(-1), open(-2)}
				for i := range seats {
					commands = append(commands, holding(i)...)
				}
				w.apply(b, m, commands...)

				before := m.lastBooking
				benchmarkCommands(b, m, w, func(i int) dems.Command { return writes[i%len(writes)] })
				if booked := int(m.lastBooking - before); booked < b.N/len(writes)*4 {
					b.Fatalf("%d writes have booked %d seats", b.N, booked)
				}
			})
		}
	}
}
