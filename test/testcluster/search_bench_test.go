package testcluster

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

var searchedTickets = flag.Int("tickets", 100_000, "tickets in BenchmarkBookingsBesideSearches and BenchmarkSweep, as in 1000000")

// worstSearch makes a search do the most work. Every customer is called Anna-Muller-N, so each word matches except the
// last, and the search never stops early. No word is part of another, so none can be dropped.
const worstSearch = `{"query":"an nn na mü ül ll le er z"}`

// BenchmarkBookingsBesideSearches books and cancels a seat, in turns alone and while a manager searches all tickets by
// name. Each ticket has a customer of its own, which is the worst case. The three nodes share one machine's processors.
func BenchmarkBookingsBesideSearches(b *testing.B) {
	c := Start(b, Config{})
	address := c.FrontEnd().Listener.Addr().String()
	sellTickets(b, c, *searchedTickets)

	manager, buyer := newConnection(b, address), newConnection(b, address)
	manager.ask("PUT", "/v1/events/seminar/TORM010198", "TORM0001", `{"capacity":1}`)
	timed := func(durations *[]time.Duration, request func()) {
		began := time.Now()
		request()
		*durations = append(*durations, time.Since(began))
	}

	bookDuring := func(durations *[]time.Duration, work func()) {
		done := make(chan struct{})
		var group sync.WaitGroup
		defer group.Wait()
		group.Go(func() { work(); close(done) })
		for {
			timed(durations, func() {
				buyer.ask("POST", "/v1/customers/TORC0001/bookings", "TORC0001", `{"eventType":"seminar","eventID":"TORM010198"}`)
			})
			timed(durations, func() { buyer.ask("DELETE", "/v1/customers/TORC0001/bookings/TORM010198", "TORC0001", "") })
			select {
			case <-done:
				return
			default:
			}
		}
	}

	var searches, alone, beside []time.Duration
	for b.Loop() {
		bookDuring(&beside, func() {
			timed(&searches, func() { manager.ask("POST", "/v1/ticket-searches", "TORM0001", worstSearch) })
		})

		// The front end delays a caller's next long request by twice the time that the last one took. Wait that long, so
		// that the delay isn't measured as part of the next search, and use the first half to measure bookings alone.
		took := searches[len(searches)-1]
		bookDuring(&alone, func() { time.Sleep(took) })
		time.Sleep(took)
	}

	for name, durations := range map[string][]time.Duration{"search": searches, "alone": alone, "beside": beside} {
		slices.Sort(durations)
		b.ReportMetric(durations[len(durations)/2].Seconds()*1e3, name+"-median-ms")
		b.ReportMetric(slices.Max(durations).Seconds()*1e3, name+"-max-ms")
	}
}

// sellTickets sells tickets in Toronto, 500 for each event.
func sellTickets(b *testing.B, c *Cluster, tickets int) {
	const seats = 500
	core, city := c.Core("seller"), dems.City{'T', 'O', 'R'}
	by := dems.UserID{City: city, Role: dems.Manager, Number: 1}
	details := dems.NewPatch(dems.Details{Date: dems.Date{Year: 98, Month: 1, Day: 1}}) // 2098

	commands := make([]dems.Command, 0, 2*cluster.MaxBatchCommands)
	for i := range tickets {
		event := dems.KeyOf("seminar", dems.EventID{City: city, Name: fmt.Sprint("show-", i/seats)})
		if i%seats == 0 {
			commands = append(commands, dems.Command{Op: dems.AddEvent, Time: time.Now(), By: by, Event: event, Capacity: seats, Patch: details})
		}
		customer := dems.UserID{City: city, Role: dems.Customer, Name: fmt.Sprint("Anna-Muller-", i)}
		commands = append(commands, dems.Command{Op: dems.BookEvent, Time: time.Now(), By: by, Customer: customer, Event: event})

		// Send each full batch, and the rest at the end. DoSome may execute only some of the commands.
		for len(commands) >= cluster.MaxBatchCommands || i == tickets-1 && len(commands) > 0 {
			replies, err := core.DoSome(b.Context(), commands)
			if err != nil || slices.ContainsFunc(replies.Results, func(r dems.Result) bool { return r.Code != dems.OK }) {
				b.Fatalf("ticket %d is not sold: %v", i, err)
			}
			commands = slices.Clone(commands[len(replies.Results):])
		}
	}
}
