package fsm

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

var scaleCustomers = flag.Int("customers", 200_000, "customers in the larger state of BenchmarkScale, as in 5000000")

// programme is a large state with custom IDs. It has one booking for each customer, and one event for every ten
// customers. Every day has equally many events, so a larger programme covers more days.
type programme struct {
	workload
	machine   *Machine
	customers int
}

const (
	eventsOfADay     = 50
	programmeTypes   = 5
	picturedBookings = 4096 // between two pictures, as on a busy node
)

func (p *programme) events() int { return p.customers / 10 }

func (p *programme) event(i int) dems.EventKey {
	id := dems.EventID{City: p.cities[i%len(p.cities)].City, Name: "show-" + strconv.Itoa(i)}
	return dems.KeyOf(fmt.Sprint("type", i%programmeTypes), id)
}

// bookingOf returns a booking for the customer with that number. It is for an event in the customer's city whose number
// is close to event, so the monthly limit never applies.
func (p *programme) bookingOf(customer, event int) dems.Command {
	city := customer % len(p.cities)
	// Event i is in the city i % len(p.cities). So round down to a multiple of that length, and add the customer's
	// city.
	event = min(event, p.events()-len(p.cities))/len(p.cities)*len(p.cities) + city

	by := dems.UserID{City: p.cities[city].City, Role: dems.Customer, Name: strconv.Itoa(10_000_000 + customer)}
	return dems.Command{Op: dems.BookEvent, Time: workloadTime(0), By: by, Customer: by, Event: p.event(event)}
}

func newProgramme(b *testing.B, customers int) *programme {
	p := &programme{workload: *newWorkload(withoutKeys), machine: New(dems.DefaultCities()), customers: customers}
	p.level3 = true
	p.open(b, p.machine, 0)
	for i := range programmeTypes {
		p.apply(b, p.machine, addType(fmt.Sprint("type", i), ""))
	}

	inBatches := func(count int, command func(int) dems.Command) {
		var batch []dems.Command
		for i := range count {
			batch = append(batch, command(i))
			if len(batch) == cluster.MaxBatchCommands || i == count-1 {
				p.apply(b, p.machine, batch...)
				batch = batch[:0]
			}
		}
	}

	inBatches(p.events(), func(i int) dems.Command {
		details := dems.Details{Title: fmt.Sprint("Title ", i/100), Date: dayAfter(i / eventsOfADay)}
		if i%10 == 0 { // every tenth event lasts up to 60 days
			details.EndDate = dayAfter(i/eventsOfADay + i/10%60)
		}
		return putEvent(p.event(i).String(), 10_000, details)
	})
	// Multiplying by a prime scatters the customers over the events.
	inBatches(customers, func(i int) dems.Command { return p.bookingOf(i, i*7919%p.events()) })

	if count := countBookings(p.machine); count != customers {
		b.Fatalf("%d bookings and not %d", count, customers)
	}
	return p
}

// BenchmarkScale measures a state with many customers and events, and one with a tenth of them.
func BenchmarkScale(b *testing.B) {
	for _, customers := range []int{*scaleCustomers / 10, *scaleCustomers} {
		b.Run(fmt.Sprint("customers=", customers), func(b *testing.B) {
			before := liveHeap()
			p := newProgramme(b, customers)
			live := float64(liveHeap() - before)

			b.Run("page", p.benchmarkPage)
			b.Run("snapshot", func(b *testing.B) {
				for b.Loop() {
					if _, err := p.machine.Snapshot().WriteTo(io.Discard); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(live/float64(customers), "live-B/customer")
			})
			b.Run("booking", p.benchmarkBooking)
		})
	}
}

// BenchmarkTicketSearch measures searches in the states of BenchmarkScale at level 8, and then bookings without and with
// closeAtEnd. A manager searches a third of the tickets, and a shop all of them.
func BenchmarkTicketSearch(b *testing.B) {
	for _, tickets := range []int{*scaleCustomers / 10, *scaleCustomers} {
		b.Run(fmt.Sprint("tickets=", tickets), func(b *testing.B) {
			before := liveHeap()
			p := newProgramme(b, tickets)
			p.change(b, p.machine, raiseToLevel(cluster.Level8))
			p.change(b, p.machine, cluster.Change{Kind: cluster.PutOffsets, Offsets: offsetsOf(b, "America/Toronto")})
			p.change(b, p.machine, closeWhenOverChange(true))
			live := float64(liveHeap() - before)

			// Every name begins with 10, and none has a z. So the worst query, of about 200 characters, matches every name
			// in all words but its last, and never fills the result.
			for _, search := range []struct{ name, by, query string }{
				{"manager", testManager, "100 77"}, {"shop", testShop, "100 77"},
				{"worst", testManager, strings.Repeat("10 1 0 ", 28) + "z"},
			} {
				b.Run("by="+search.name, func(b *testing.B) {
					query := cluster.Query{Kind: cluster.TicketQuery, Search: new(searchFor(user(search.by), search.query))}
					for b.Loop() {
						p.machine.Query(&query)
					}
					b.ReportMetric(live/float64(tickets), "live-B/customer")
				})
			}

			b.Run("booking", p.benchmarkBooking)
			p.change(b, p.machine, closeAtEndChange(true))
			b.Run("booking with closeAtEnd", p.benchmarkBooking)
		})
	}
}

// benchmarkBooking lets random customers book random events.
func (p *programme) benchmarkBooking(b *testing.B) {
	random := rand.New(rand.NewPCG(uint64(b.N), p.index))
	var indexes []uint64
	var entries [][]byte
	for done := 0; done < b.N; done += cluster.MaxBatchCommands {
		commands := make([]dems.Command, min(cluster.MaxBatchCommands, b.N-done))
		for i := range commands {
			commands[i] = p.bookingOf(random.IntN(p.customers), random.IntN(p.events()))
		}

		index, data := p.entry(commands)
		indexes, entries = append(indexes, index), append(entries, data)
	}

	b.ReportAllocs()
	b.ResetTimer()
	for i, data := range entries {
		if i%(picturedBookings/cluster.MaxBatchCommands) == 0 {
			p.machine.Picture()
		}
		mustApply(b, p.machine, indexes[i], data)
	}
}

// benchmarkPage reads the first page of random days. Each has 50 events, and about 150 more that continue.
func (p *programme) benchmarkPage(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	picture := p.machine.Picture()
	days := p.events() / eventsOfADay
	for b.Loop() {
		day := dayAfter(days/2 + random.IntN(days/2))
		picture.Browse(&dems.Browse{From: day, Until: day, Limit: dems.DefaultPage})
	}
}
