package fsm

import (
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

func (w *workload) change(b testing.TB, m *Machine, change cluster.Change) {
	w.index++
	mustApply(b, m, w.index, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.ChangeEntry, Change: change}))
}

// crowd is how many customers hold a seat or wait in the benchmarks below.
const crowd = 100_000

// crowded returns a machine that has applied commands, followed by crowd copies of the command each, every one from
// another customer.
func crowded(b *testing.B, each dems.Command, commands ...dems.Command) (*Machine, *workload) {
	m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
	w.level2 = true
	w.open(b, m, 0)

	// A city has only 10,000 short customer IDs, so the crowd needs ten new cities, XXA to XXJ.
	for number := range crowd {
		city := fmt.Sprint("XX", string(rune('A'+number/10_000)))
		if number%10_000 == 0 {
			w.change(b, m, cityChange(city, city))
		}

		each.By = user(fmt.Sprintf("%sC%04d", city, number%10_000))
		each.Customer = each.By
		commands = append(commands, each)
	}

	for len(commands) > 0 {
		count := min(len(commands), cluster.MaxBatchCommands)
		index, data := w.entry(commands[:count])
		mustApply(b, m, index, cluster.Stamp(data, cluster.Time{AtLeast: testTime, AtMost: testTime}))
		commands = commands[count:]
	}

	if holds, waits := m.Claims(); holds+waits != crowd {
		b.Fatalf("%d holds and %d waits", holds, waits)
	}
	return m, w
}

// BenchmarkDue measures the entries that handle 100,000 holds that expire at the same moment, or close a waiting list
// of that length.
func BenchmarkDue(b *testing.B) {
	// The first command is the one that the crowd sends, and the others prepare the event.
	for name, commands := range map[string][]dems.Command{
		"holds": {holdSeat("TORC0001", show, time.Minute), putEvent(show, crowd, dems.Details{})},
		"list": {
			commandBy(dems.JoinWaitlist, "TORC0001", show), putEvent(show, 1, dems.Details{Closes: testTime.Add(time.Minute)}),
			commandBy(dems.BookEvent, "TORC0001", show),
		},
	} {
		b.Run(name, func(b *testing.B) {
			var longest, all time.Duration
			entries := 0
			for b.Loop() {
				m, w := crowded(b, commands[0], commands[1:]...)
				for due, found := m.NextDue(); found; due, found = m.NextDue() {
					entry := cluster.Entry{Kind: cluster.TimeEntry, Time: cluster.Time{AtLeast: due, AtMost: due}}
					w.index++
					m.Picture() // a node takes pictures too, which makes the next write copy what it changes

					start := time.Now()
					mustApply(b, m, w.index, cluster.AppendEntry(nil, &entry))
					took := time.Since(start)
					longest = max(longest, took)
					all += took
					entries++
				}
			}
			b.ReportMetric(longest.Seconds()*1000, "longest-ms")
			b.ReportMetric(all.Seconds()*1000/float64(entries), "ms/entry")
			b.ReportMetric(float64(entries)/float64(b.N), "entries")
		})
	}
}

// BenchmarkPosition measures a schedule with a wait in the middle of a list of 100,000.
func BenchmarkPosition(b *testing.B) {
	m, _ := crowded(b, commandBy(dems.JoinWaitlist, "TORC0001", show),
		putEvent(show, 1, dems.Details{}), commandBy(dems.BookEvent, "TORC0001", show))
	// XXF is the sixth of the crowd's ten cities.
	query := cluster.Query{Kind: cluster.OperationQuery, Command: commandBy(dems.GetBookingSchedule, "XXFC0001", show)}
	for b.Loop() {
		m.Query(&query)
	}
}
