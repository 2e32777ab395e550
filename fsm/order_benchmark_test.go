package fsm

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// level3Workload returns a machine at level 3 with some large events of one title, its workload, and the events.
func level3Workload(b *testing.B, events int) (*Machine, *workload, []dems.EventKey) {
	m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
	w.level3 = true
	w.open(b, m, 0)

	keys, commands := make([]dems.EventKey, events), make([]dems.Command, events)
	for i := range keys {
		details := dems.Details{Title: "Hamlet", Categories: "box=1000000,stalls=1000000"}
		commands[i] = scenario{}.event(fmt.Sprintf("hamlet-%04d", i), dems.MaxCapacity, details)
		keys[i] = commands[i].Event
	}
	w.apply(b, m, commands...)
	return m, w, keys
}

// sale returns a shop's order for the customer with that number. It holds the items for seconds, unless that is
// bookNow.
func sale(number int, seconds uint32, items ...dems.Item) dems.Command {
	return dems.Command{
		Op: dems.PutOrder, By: user(testShop), Time: workloadTime(number), Seconds: seconds, Items: &items,
		Customer: user("TORC:customer-" + strconv.Itoa(number)), Party: dems.Party{OrderID: "cart-" + strconv.Itoa(number)},
	}
}

// BenchmarkOrder measures orders of four seats over two events, each for a new customer. Beside them it
// measures the same shop booking one seat without an order.
func BenchmarkOrder(b *testing.B) {
	for _, events := range []int{2, 1000} {
		for _, kind := range []string{"booking", "booked", "held"} {
			b.Run(fmt.Sprintf("events=%d/%s", events, kind), func(b *testing.B) {
				m, w, keys := level3Workload(b, events)
				command := func(i int) dems.Command {
					first, second := keys[i*7919%events], keys[(i*7919+1)%events] // a prime scatters the orders over the events
					order := sale(i, bookNow, dems.Item{Event: first, Seats: 2, Category: "box"},
						dems.Item{Event: second, Seats: 2, Category: "stalls"})

					switch kind {
					case "held":
						order.Seconds = 600
					case "booking":
						order.Op = dems.BookEvent
						order.Event = first
						order.Items = nil
						order.Party = dems.Party{Category: "box"}
					}
					return order
				}
				benchmarkCommands(b, m, w, command)

				if m.customers.Len() != b.N {
					b.Fatalf("%d of %d succeeded; use a lower -benchtime", m.customers.Len(), b.N)
				}
			})
		}
	}
}

// benchmarkCommands measures b.N commands in full batches.
func benchmarkCommands(b *testing.B, m *Machine, w *workload, command func(int) dems.Command) {
	first := w.index + 1
	var entries [][]byte
	for done := 0; done < b.N; done += cluster.MaxBatchCommands {
		commands := make([]dems.Command, min(cluster.MaxBatchCommands, b.N-done))
		for i := range commands {
			commands[i] = command(done + i)
		}

		_, data := w.entry(commands)
		entries = append(entries, data)
	}

	b.ReportAllocs()
	b.ResetTimer()
	for i, data := range entries {
		mustApply(b, m, first+uint64(i), data)
	}
}

// BenchmarkRemoveTickets measures the entry that removes an event with 100,000 tickets. They are in orders
// of customers with custom IDs.
func BenchmarkRemoveTickets(b *testing.B) {
	for _, seats := range []int{1, 4} {
		for _, policy := range []dems.BookingPolicy{dems.Rebook, dems.CancelBookings} {
			b.Run(fmt.Sprintf("seats=%d/%s", seats, policy), func(b *testing.B) {
				var took time.Duration
				for b.Loop() {
					m, w, keys := level3Workload(b, 2)
					orders := make([]dems.Command, crowd/seats)
					for i := range orders {
						orders[i] = sale(i, bookNow, dems.Item{Event: keys[0], Seats: uint32(seats), Category: "box"})
					}
					w.apply(b, m, orders...)
					m.Picture() // a node takes pictures too, which makes the next write copy what it changes

					start := time.Now()
					w.apply(b, m, scenario{}.removal(keys[0].ID.Name, policy))
					took += time.Since(start)

					// Rebooking keeps all tickets, and cancelling keeps none.
					if left := countBookings(m); left != map[dems.BookingPolicy]int{dems.Rebook: crowd}[policy] {
						b.Fatalf("%d tickets are left", left)
					}
				}
				b.ReportMetric(took.Seconds()*1000/float64(b.N), "ms/removal")
			})
		}
	}
}

// BenchmarkServe measures a cancellation whose single seat goes past many waiting parties of 2 to 10, which don't fit.
// The commands alternate: customer n+1 joins the end of the list, and gets the seat when customer n cancels.
func BenchmarkServe(b *testing.B) {
	for _, waiting := range []int{100, crowd - 1} {
		b.Run(fmt.Sprint("waiting=", waiting), func(b *testing.B) {
			m, w, _ := level3Workload(b, 0)
			var s scenario
			commands := []dems.Command{s.event("a", 1, dems.Details{}), s.seats(dems.BookEvent, "0", "a")}
			for i := range waiting {
				commands = append(commands, s.seats(dems.JoinWaitlist, fmt.Sprint("party-", i), fmt.Sprint("a*", 2+i%9)))
			}
			w.apply(b, m, commands...)

			benchmarkCommands(b, m, w, func(i int) dems.Command {
				if i%2 == 0 {
					return s.seats(dems.JoinWaitlist, strconv.Itoa(i/2+1), "a")
				}
				return s.seats(dems.CancelEvent, strconv.Itoa(i/2), "a")
			})
			if want := uint64(1 + b.N/2); m.lastBooking != want {
				b.Fatalf("%d were booked, want %d", m.lastBooking, want)
			}
		})
	}
}
