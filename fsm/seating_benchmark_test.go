package fsm

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"dems"
	"dems/cluster"
)

// arena returns a machine at a level, and its workload. With places, it has the plan TOR:arena with rows of 20,
// which parties of four fill even from the middle.
func arena(b *testing.B, level cluster.Level, places int) (*Machine, *workload) {
	m, w, _ := shop(b, 0)
	raise := raiseToCatalogue()
	raise.Level = level
	w.change(b, m, raise)

	if places > 0 {
		hall := &dems.Plan{ID: "TOR:arena"}
		for row := range places / 20 {
			hall.Rows = append(hall.Rows, dems.PlanRow{Section: "Stalls", Row: strconv.Itoa(row), Places: "1-20"})
		}
		w.apply(b, m, dems.Command{Op: dems.PutPlan, By: user(tillManager), Plan: hall})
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
		{"level3", cluster.Level3, 40_000, ""},
		{"counted", cluster.Level4, 40_000, ""},
		{"level4", cluster.Level4, 40_000, "TOR:arena"},
		{"places=40000", cluster.Level5, 40_000, "TOR:arena"},
		{"places=4000", cluster.Level5, 4000, "TOR:arena"},
	} {
		b.Run(hall.name, func(b *testing.B) {
			m, w := arena(b, hall.level, hall.seats)
			var events []dems.EventKey
			for i := range 4*b.N/hall.seats + 1 {
				adding := till{}.event(strconv.Itoa(i), uint32(hall.seats), dems.Details{Plan: hall.plan})
				w.apply(b, m, adding)
				events = append(events, adding.Event)
			}

			before := liveBytes()
			benchmarkCommands(b, m, w, func(i int) dems.Command {
				return sale(i, 0, dems.Item{Event: events[4*i/hall.seats], Seats: 4})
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
			var s till
			commands := []dems.Command{s.event("a", dems.MaxCapacity, dems.Details{})}
			for i := range b.N/4 + 1 {
				commands = append(commands, sale(i, 0, s.item("a*4")))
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

// BenchmarkServePlaces measures a cancellation whose two places go past a list of parties that find no gap.
func BenchmarkServePlaces(b *testing.B) {
	for _, waiting := range []int{crowd / 10, crowd - 1} {
		b.Run(fmt.Sprint("waiting=", waiting), func(b *testing.B) {
			m, w := arena(b, cluster.Level4, 2000)
			var s till
			blocked := []string{"Stalls/0/3-20"}
			for row := 1; row < 100; row++ { // each has one free place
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
		{"counted", 0, dems.Details{}},
		{"plan", 2000, dems.Details{Plan: "TOR:arena"}},
		{"blocked", 2000, dems.Details{Plan: "TOR:arena", Blocked: "Stalls/0/1-4"}},
	} {
		b.Run(season.name, func(b *testing.B) {
			for b.Loop() {
				before := liveBytes()
				m, w := arena(b, cluster.Level4, season.places)
				others := m.events.Len()
				for i := range 1000 {
					w.apply(b, m, till{}.event(strconv.Itoa(i), 2000, season.details))
				}

				b.ReportMetric((liveBytes()-before)/1024, "kept-KiB")
				if m.events.Len() != others+1000 {
					b.Fatalf("%d events", m.events.Len())
				}
			}
		})
	}
}
