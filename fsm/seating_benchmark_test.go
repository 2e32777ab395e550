package fsm

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"dems"
	"dems/cluster"
)

// arena returns a machine at level, and its workload. Unless places is 0, it has the plan TOR:arena with that many
// seats. Its rows have 20 seats, which parties of four fill without gaps, although the first party sits in the middle.
func arena(b *testing.B, level cluster.Level, places int) (*Machine, *workload) {
	m, w, _ := level3Workload(b, 0)
	raise := raiseToLevel(level)
	w.change(b, m, raise)

	if places > 0 {
		hall := &dems.Plan{ID: "TOR:arena"}
		for row := range places / 20 {
			hall.Rows = append(hall.Rows, dems.PlanRow{Section: "Stalls", Row: strconv.Itoa(row), Places: "1-20"})
		}
		w.apply(b, m, dems.Command{Op: dems.PutPlan, By: user(testManager), Plan: hall})
	}
	return m, w
}

func liveBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkSellOut measures orders of four seats that take events from empty to sold out.
func BenchmarkSellOut(b *testing.B) {
	for _, hall := range []struct {
		name  string
		level cluster.Level
		seats int
		plan  dems.PlanID
	}{
		{name: "level3", level: cluster.Level3, seats: 40_000, plan: ""},
		{name: "counted", level: cluster.Level4, seats: 40_000, plan: ""},
		{name: "level4", level: cluster.Level4, seats: 40_000, plan: "TOR:arena"},
		{name: "places=40000", level: cluster.Level5, seats: 40_000, plan: "TOR:arena"},
		{name: "places=4000", level: cluster.Level5, seats: 4000, plan: "TOR:arena"},
	} {
		b.Run(hall.name, func(b *testing.B) {
			m, w := arena(b, hall.level, hall.seats)
			var events []dems.EventKey
			for i := range 4*b.N/hall.seats + 1 {
				adding := scenario{}.event(strconv.Itoa(i), uint32(hall.seats), dems.Details{Plan: hall.plan})
				w.apply(b, m, adding)
				events = append(events, adding.Event)
			}

			before := liveBytes()
			benchmarkCommands(b, m, w, func(i int) dems.Command {
				return sale(i, bookNow, dems.Item{Event: events[4*i/hall.seats], Seats: 4})
			})
			b.StopTimer()
			b.ReportMetric((liveBytes()-before)/float64(b.N), "kept-B/op")

			if countBookings(m) != 4*b.N {
				b.Fatalf("%d orders have %d seats", b.N, countBookings(m))
			}
		})
	}
}

// BenchmarkScan measures the first scans of tickets.
func BenchmarkScan(b *testing.B) {
	for _, level := range []cluster.Level{cluster.Level3, cluster.Level4} {
		b.Run(fmt.Sprint("level=", level), func(b *testing.B) {
			m, w := arena(b, level, 0)
			var s scenario
			commands := []dems.Command{s.event("a", dems.MaxCapacity, dems.Details{})}
			for i := range b.N/4 + 1 {
				commands = append(commands, sale(i, bookNow, s.item("a*4")))
			}
			w.apply(b, m, commands...)

			benchmarkCommands(b, m, w, func(i int) dems.Command {
				tickets := []dems.Ticket{{Number: uint64(i + 1)}}
				m.codes.fillIn(tickets)
				return s.scan("a", tickets[0].Code)
			})
			if _, e := m.find(commands[0].Event); e.checkIns.Len() != b.N {
				b.Fatalf("%d of %d came in; use a lower -benchtime", e.checkIns.Len(), b.N)
			}
		})
	}
}

// BenchmarkServePlaces measures a cancellation whose two seats go past many waiting parties of 3 to 10, which can't sit
// together anywhere. The commands alternate: customer n+1 joins the end of the list, and gets both seats when customer
// n cancels.
func BenchmarkServePlaces(b *testing.B) {
	for _, waiting := range []int{crowd / 10, crowd - 1} {
		b.Run(fmt.Sprint("waiting=", waiting), func(b *testing.B) {
			m, w := arena(b, cluster.Level4, 2000)
			var s scenario
			blocked := []string{"Stalls/0/3-20"} // leaves the only two adjacent seats
			for row := 1; row < 100; row++ {     // each has one free place
				blocked = append(blocked, fmt.Sprintf("Stalls/%d/2-20", row))
			}

			details := dems.Details{Plan: "TOR:arena", Blocked: dems.NewPlaceList(blocked...)}
			commands := []dems.Command{s.event("a", 2000, details), s.seats(dems.BookEvent, "0", "a*2")}
			for i := range waiting {
				commands = append(commands, s.seats(dems.JoinWaitlist, fmt.Sprint("party-", i), fmt.Sprint("a*", 3+i%8)))
			}
			w.apply(b, m, commands...)

			benchmarkCommands(b, m, w, func(i int) dems.Command {
				if i%2 == 0 {
					return s.seats(dems.JoinWaitlist, strconv.Itoa(i/2+1), "a*2")
				}
				return s.seats(dems.CancelEvent, strconv.Itoa(i/2), "a")
			})
			if _, waits := m.Claims(); waits < waiting || m.lastBooking != uint64(2+b.N/2*2) {
				b.Fatalf("%d wait, and %d seats were booked", waits, m.lastBooking)
			}
		})
	}
}

// BenchmarkSeason measures the memory of 1,000 events of 2,000 seats before sales, the plan included.
func BenchmarkSeason(b *testing.B) {
	for _, season := range []struct {
		name    string
		places  int
		details dems.Details
	}{
		{name: "counted", places: 0, details: dems.Details{}},
		{name: "plan", places: 2000, details: dems.Details{Plan: "TOR:arena"}},
		{name: "blocked", places: 2000, details: dems.Details{Plan: "TOR:arena", Blocked: "Stalls/0/1-4"}},
	} {
		b.Run(season.name, func(b *testing.B) {
			for b.Loop() {
				before := liveBytes()
				m, w := arena(b, cluster.Level4, season.places)
				others := m.events.Len()
				for i := range 1000 {
					w.apply(b, m, scenario{}.event(strconv.Itoa(i), 2000, season.details))
				}

				b.ReportMetric((liveBytes()-before)/1024, "kept-KiB")
				if m.events.Len() != others+1000 {
					b.Fatalf("%d events", m.events.Len())
				}
			}
		})
	}
}
