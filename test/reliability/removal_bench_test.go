//go:build linux

package reliability

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/client"
	"dems/test/internal/harness"
)

// BenchmarkRemovalStall removes an event with 100,000 tickets, while a customer books and cancels another event
// without a pause. It reports the slowest of those requests, from the removal until a second after its answer.
//
//	go test ./test/reliability -run '^$' -bench RemovalStall -benchtime 3x
func BenchmarkRemovalStall(b *testing.B) {
	const tickets = 100_000
	for _, seats := range []int{1, 4} {
		for _, policy := range []dems.BookingPolicy{dems.CancelBookings, dems.Rebook, dems.Archive} {
			b.Run(fmt.Sprintf("seats=%d/%s", seats, policy), func(b *testing.B) {
				c := newBenchCluster(b)
				other := c.addEvent("other", 1)

				var stall, removal time.Duration
				for round := 0; b.Loop(); round++ {
					remove := dems.Command{Op: dems.RemoveEvent, Bookings: policy}
					remove.Event = c.addEvent(fmt.Sprint("removed-", round), tickets)
					if policy == dems.Rebook {
						remove.To = c.addEvent(fmt.Sprint("target-", round), tickets)
					}
					c.sell(remove.Event, tickets/seats, seats)
					if policy == dems.Archive {
						c.makePast(remove.Event)
					}

					stop := c.keepBooking(other)
					began := time.Now()
					removed, err := c.api.Do(b.Context(), remove)
					removal = max(removal, time.Since(began))
					time.Sleep(time.Second) // for the nodes that were not in the majority
					stall = max(stall, stop())

					// Archiving returns a summary instead of the affected orders.
					if err != nil || len(removed.Affected) != tickets/seats && removed.Archived == nil {
						b.Fatalf("not every order was affected: %v", err)
					}
				}
				b.ReportMetric(stall.Seconds()*1000, "stall-ms")
				b.ReportMetric(removal.Seconds()*1000, "removal-ms")
			})
		}
	}
}

// benchCluster is a cluster with a manager's client, and helpers that fill it with data and measure it.
type benchCluster struct {
	b      testing.TB
	folder string // the data directory; empty if the cluster was started elsewhere
	url    string
	api    *client.Client
	city   dems.City
}

func newBenchCluster(b *testing.B) *benchCluster { return newBenchClusterWith(b, harness.Demsd()) }

func newBenchClusterWith(b *testing.B, demsd string) *benchCluster {
	folder := b.TempDir()
	url, _ := startIn(b, demsd, folder)
	c := connectBenchCluster(b, url, nil)
	c.folder = folder
	return c
}

// connectBenchCluster connects to a running cluster. token signs the tokens, and is nil if the cluster demands none.
func connectBenchCluster(b testing.TB, url string, token func(dems.UserID) (string, error)) *benchCluster {
	city := dems.City{'T', 'O', 'R'}
	manager := dems.UserID{City: city, Role: dems.Manager, Number: 1}

	api, err := client.New(client.Config{Endpoints: []string{url}, User: manager, Token: token, Timeout: slowDeadline})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { api.Close() })
	return &benchCluster{b: b, url: url, api: api, city: city}
}

func (c *benchCluster) addEvent(name string, capacity uint32) dems.EventKey {
	return c.addEventWith(name, capacity, "")
}

func (c *benchCluster) addEventWith(name string, capacity uint32, plan dems.PlanID) dems.EventKey {
	event := dems.KeyOf("seminar", dems.EventID{City: c.city, Name: name})
	details := dems.Details{Date: dems.Date{Year: 50, Month: 1, Day: 1}, SeatsPerCustomer: dems.MaxSeats, Plan: plan} // in 2050

	add := dems.Command{Op: dems.AddEvent, Event: event, Capacity: capacity, Patch: dems.NewPatch(details)}
	if _, err := c.api.Do(c.b.Context(), add); err != nil {
		c.b.Fatal(err)
	}
	return event
}

// makePast gives an event a date on which it is over.
func (c *benchCluster) makePast(event dems.EventKey) {
	past := dems.NewPatch(dems.Details{Date: dems.Date{Year: 20, Month: 1, Day: 1}})
	if _, err := c.api.Do(c.b.Context(), dems.Command{Op: dems.AddEvent, Event: event, Patch: past}); err != nil {
		c.b.Fatal(err)
	}
}

// sell books an order for each of so many customers.
func (c *benchCluster) sell(event dems.EventKey, orders, seats int) {
	put := dems.Command{Op: dems.PutOrder, Items: &[]dems.Item{{Event: event, Seats: uint32(seats)}}}
	put.OrderID = event.ID.Name

	commands := func(yield func(dems.Command) bool) {
		for i := range orders {
			put.Customer = dems.UserID{City: c.city, Role: dems.Customer, Name: fmt.Sprint("guest-", i)}
			if !yield(put) {
				return
			}
		}
	}
	for answer, err := range c.api.Batch(c.b.Context(), commands) {
		if err != nil || answer.Err != nil {
			c.b.Fatal(err, answer.Err)
		}
	}
}

// keepBooking books and cancels a seat in turns, until stop is called. That returns the longest time of a request.
func (c *benchCluster) keepBooking(event dems.EventKey) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(c.b.Context())
	customer := dems.UserID{City: c.city, Role: dems.Customer, Number: 1}
	result := make(chan time.Duration)

	go func() {
		var longest time.Duration
		for ctx.Err() == nil {
			for _, op := range []dems.Op{dems.BookEvent, dems.CancelEvent} {
				began := time.Now()
				_, err := c.api.Do(c.b.Context(), dems.Command{Op: op, Customer: customer, Event: event})
				if err != nil {
					c.b.Error(err)
					cancel()
				}
				longest = max(longest, time.Since(began))
			}
		}
		result <- longest
	}()

	return func() time.Duration {
		cancel()
		return <-result
	}
}
