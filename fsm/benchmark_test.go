package fsm

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// workload generates log entries with bookings that all succeed. Customers book both in their home city and in others,
// and the events are spread over many months, so that nobody reaches the monthly limit.
type workload struct {
	cities  dems.Cities
	index   uint64
	number  uint64 // of the next batch
	booking int    // number of the next booking
	keys    bool   // bookings have idempotency keys
	level2  bool   // open raises the cluster to this level
	level3  bool
	own     bool // customers, events and types have custom names; it needs level 3
}

const workloadSession = 7

// The arguments of newWorkload, which say whether bookings have idempotency keys.
const withKeys, withoutKeys = true, false

func newWorkload(keys bool) *workload { return &workload{cities: dems.DefaultCities(), keys: keys} }

func (w *workload) entry(commands []dems.Command) (uint64, []byte) {
	w.index++
	w.number++
	return w.index, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.BatchEntry, Batch: cluster.Batch{
		Session: workloadSession, Number: w.number, Commands: commands,
	}})
}

// command returns booking number i. All 30,000 customers book once in each round, in scattered
// order. Each round is another month, and two of three rounds take them to another city.
func (w *workload) command(i int) dems.Command {
	const customersInCity = 10_000
	cities := len(w.cities)
	customers := customersInCity * cities
	who, round := i%customers*7919%customers, i/customers // 7919 has no factor in common with 30,000
	user := dems.UserID{City: w.cities[who%cities].City, Role: dems.Customer, Number: uint16(who / cities)}
	key := workloadEvent(w.cities, who/cities%workloadVariants, round, (who+round)%cities)
	command := dems.Command{Op: dems.BookEvent, Time: workloadTime(i), By: user, Customer: user, Event: key}
	if w.own {
		command.Customer = dems.UserID{City: user.City, Role: dems.Customer, Name: "customer-" + strconv.Itoa(who)}
		command.By, command.Event = command.Customer, ownKeyFor(key)
	}
	if w.keys {
		command.Key = "0b6c9e52-7d1f-4a58-9c3e-" + strconv.Itoa(100_000_000_000+i) // shaped like a UUID
	}
	return command
}

// ownKeyFor converts key, which has a built-in type and a short ID, to a key with a custom type and a custom ID.
func ownKeyFor(key dems.EventKey) dems.EventKey {
	return dems.KeyOf("own"+key.TypeString(), dems.EventID{City: key.ID.City, Name: "show-" + strings.ToLower(key.ID.String())})
}

// workloadTime returns the time i milliseconds after an arbitrary start.
func workloadTime(i int) time.Time { return time.UnixMilli(1_800_000_000_000 + int64(i)).UTC() }

// workloadEvent returns an event in cities[city]. round counts months from January 2000. variant, which is below
// workloadVariants, selects one of three types, one of three slots, and the day.
func workloadEvent(cities dems.Cities, variant, round, city int) dems.EventKey {
	return dems.EventKey{Type: dems.EventTypes[variant%3], ID: dems.EventID{
		City: cities[city].City, Slot: dems.Slot(variant/3%3 + 1),
		Date: dems.Date{Year: uint8(round / 12), Month: uint8(round%12 + 1), Day: uint8(variant/9 + 1)},
	}}
}

const (
	workloadRounds   = 1200 // months in a century
	workloadVariants = 90   // events in a city and month: ten days of three slots of three types
)

// open opens the session, raises m to the workload's level, and adds the events that the given number of bookings
// needs.
func (w *workload) open(b testing.TB, m *Machine, bookings int) {
	w.index++
	mustApply(b, m, w.index, cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry,
		Registration: cluster.Registration{ID: "fe1", Session: workloadSession}}))
	if w.level2 {
		w.change(b, m, raiseToLevel(cluster.Level2))
	}
	if w.level3 {
		w.change(b, m, raiseToLevel(cluster.Level3))
	}

	rounds := bookings/(10_000*len(w.cities)) + 1 // each city has 10,000 customers
	if rounds > workloadRounds {
		b.Fatalf("%d rounds are more than there are months", rounds)
	}
	var commands []dems.Command
	for round := range rounds {
		for city := range w.cities {
			for variant := range workloadVariants {
				commands = append(commands, dems.Command{
					Op: dems.AddEvent, Time: workloadTime(0), Capacity: 10_000,
					By:    dems.UserID{City: w.cities[city].City, Role: dems.Manager, Number: 1},
					Event: workloadEvent(w.cities, variant, round, city),
				})
			}
		}
	}

	if w.own {
		for _, eventType := range dems.EventTypes {
			w.apply(b, m, addType("own"+eventType.String(), ""))
		}
		for i := range commands {
			short := commands[i].Event
			commands[i].Event, commands[i].Patch = ownKeyFor(short), dems.NewPatch(dems.Details{Date: short.ID.Date})
		}
	}
	w.apply(b, m, commands...)
}

// apply applies commands in full batches.
func (w *workload) apply(b testing.TB, m *Machine, commands ...dems.Command) {
	for batch := range slices.Chunk(commands, cluster.MaxBatchCommands) {
		index, data := w.entry(batch)
		mustApply(b, m, index, data)
	}
}

// next returns an entry with the next bookings.
func (w *workload) next(batch int) (uint64, []byte) {
	commands := make([]dems.Command, batch)
	for i := range commands {
		commands[i] = w.command(w.booking)
		w.booking++
	}
	return w.entry(commands)
}

func mustApply(b testing.TB, m *Machine, index uint64, data []byte) Applied {
	b.Helper()
	applied, err := m.Apply(index, data)
	if err != nil {
		b.Fatal(err)
	}
	return applied
}

// fill calls open, and then applies the given number of bookings.
func (w *workload) fill(b testing.TB, m *Machine, bookings int) {
	w.open(b, m, bookings)
	for w.booking < bookings {
		index, data := w.next(min(cluster.MaxBatchCommands, bookings-w.booking))
		mustApply(b, m, index, data)
	}
	if count := countBookings(m); count != bookings {
		b.Fatalf("%d bookings and not %d", count, bookings)
	}
}

func countBookings(m *Machine) int {
	_, bookings := m.Counts()
	return bookings
}

func benchmarkApply(b *testing.B, batch int, w workload) {
	m := New(dems.DefaultCities())
	w.cities = m.Cities()
	w.open(b, m, b.N+batch)
	b.ReportAllocs()
	b.ResetTimer()
	b.StopTimer()
	for done := 0; done < b.N; {
		// Entries are made outside the measured time, some at once because stopping the clock is
		// slow.
		const prepared = 64
		indexes, entries := make([]uint64, 0, prepared), make([][]byte, 0, prepared)
		for range prepared {
			index, data := w.next(batch)
			indexes, entries = append(indexes, index), append(entries, data)
		}
		b.StartTimer()
		for i, data := range entries {
			if done >= b.N {
				break
			}
			mustApply(b, m, indexes[i], data)
			done += batch
		}
		b.StopTimer()
	}

	if count := countBookings(m); count < b.N {
		b.Fatalf("only %d of %d bookings succeeded", count, b.N)
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "bookings/s")
}

func BenchmarkApplyBooking(b *testing.B) {
	for _, batch := range []int{1, 64, cluster.MaxBatchCommands} {
		b.Run(fmt.Sprintf("batch=%d", batch), func(b *testing.B) { benchmarkApply(b, batch, workload{}) })
		b.Run(fmt.Sprintf("batch=%d/keys", batch), func(b *testing.B) {
			benchmarkApply(b, batch, workload{keys: true})
		})
		b.Run(fmt.Sprintf("batch=%d/level2", batch), func(b *testing.B) {
			benchmarkApply(b, batch, workload{level2: true})
		})
		b.Run(fmt.Sprintf("batch=%d/keys,level2", batch), func(b *testing.B) {
			benchmarkApply(b, batch, workload{keys: true, level2: true})
		})
		b.Run(fmt.Sprintf("batch=%d/keys,level3", batch), func(b *testing.B) {
			benchmarkApply(b, batch, workload{keys: true, level3: true})
		})
		b.Run(fmt.Sprintf("batch=%d/keys,level3,own", batch), func(b *testing.B) {
			benchmarkApply(b, batch, workload{keys: true, level3: true, own: true})
		})
	}
}

const millionBookings = 1_000_000

// BenchmarkDigest measures the digest as every entry forms it, and its recomputation from a million
// bookings.
func BenchmarkDigest(b *testing.B) {
	m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
	w.fill(b, m, millionBookings)
	b.Run("incremental", func(b *testing.B) {
		for b.Loop() {
			m.Digest()
		}
	})
	b.Run("recompute", func(b *testing.B) {
		for b.Loop() {
			if m.Recompute() != m.Digest() {
				b.Fatal("they differ")
			}
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/millionBookings, "ns/booking")
	})
	b.Run("invariants", func(b *testing.B) {
		for b.Loop() {
			if err := m.CheckInvariants(); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkSnapshot measures, with a million bookings and keys, how long Snapshot stalls Apply, how
// much slower the bookings after it are, and how long writing takes.
func BenchmarkSnapshot(b *testing.B) {
	m, w := New(dems.DefaultCities()), newWorkload(withKeys)
	w.fill(b, m, millionBookings)
	b.Run("stall", func(b *testing.B) {
		for b.Loop() {
			m.Snapshot()
		}
	})
	b.Run("check", func(b *testing.B) {
		for b.Loop() {
			if err := m.Snapshot().CheckInvariants(noPause); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("write", func(b *testing.B) {
		var size int64
		for b.Loop() {
			count, err := m.Snapshot().WriteTo(io.Discard)
			if err != nil {
				b.Fatal(err)
			}
			size = count
		}
		b.SetBytes(size)
		b.ReportMetric(float64(size)/(1<<20), "MiB")
	})
	b.Run("read-back", func(b *testing.B) {
		data := snapshotBytes(b, m.Snapshot())
		for b.Loop() {
			if _, err := ReadOutline(bytes.NewReader(data), m.Cities()); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("booking-after", func(b *testing.B) { // the first 512 bookings after each snapshot
		var elapsed time.Duration
		for range b.N {
			index, data := w.next(cluster.MaxBatchCommands)
			m.Snapshot()
			start := time.Now()
			mustApply(b, m, index, data)
			elapsed += time.Since(start)
		}
		b.ReportMetric(float64(elapsed.Nanoseconds())/float64(b.N)/cluster.MaxBatchCommands, "ns/booking")
	})
}

// BenchmarkRestore measures the restoring of a million bookings with their keys, checks included.
func BenchmarkRestore(b *testing.B) {
	m, w := New(dems.DefaultCities()), newWorkload(withKeys)
	w.fill(b, m, millionBookings)
	data := snapshotBytes(b, m.Snapshot())
	b.SetBytes(int64(len(data)))
	for b.Loop() {
		if _, err := Restore(bytes.NewReader(data), m.Cities()); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRead measures queries on a machine with a million bookings.
func BenchmarkRead(b *testing.B) {
	m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
	w.fill(b, m, millionBookings)
	manager := dems.UserID{City: w.cities[0].City, Role: dems.Manager, Number: 1}
	for name, command := range map[string]dems.Command{
		"schedule": {Op: dems.GetBookingSchedule, By: manager, Customer: dems.UserID{City: w.cities[0].City, Role: dems.Customer, Number: 5}},
		"event":    {Op: dems.GetEvent, By: manager, Event: workloadEvent(w.cities, 0, 0, 0)},
		"list":     {Op: dems.ListEventAvailability, By: manager, Event: dems.EventKey{Type: dems.Seminar}},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				m.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: command})
			}
		})
	}
}

// BenchmarkRemoval measures the removal of an event whose bookings are rebooked to later events.
func BenchmarkRemoval(b *testing.B) {
	for range b.N {
		b.StopTimer()
		m, w := New(dems.DefaultCities()), newWorkload(withoutKeys)
		w.fill(b, m, 300_000)
		key := workloadEvent(w.cities, 0, 0, 0)
		_, e := m.find(key)
		bookings := e.booked()
		index, data := w.entry([]dems.Command{{Op: dems.RemoveEvent, Bookings: dems.Rebook, Time: workloadTime(0), Event: key,
			By: dems.UserID{City: key.ID.City, Role: dems.Manager}}})
		b.StartTimer()
		mustApply(b, m, index, data)
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(bookings), "ns/booking")
	}
}

// BenchmarkMemory reports the live heap of a machine with a million bookings, without and with a
// million keys, and the resident memory of the process after filling it.
func BenchmarkMemory(b *testing.B) {
	for _, kind := range []workload{{}, {keys: true}, {keys: true, level2: true}, {level3: true, own: true}} {
		b.Run(fmt.Sprintf("keys=%t,level2=%t,own=%t", kind.keys, kind.level2, kind.own), func(b *testing.B) {
			for b.Loop() {
				before := liveHeap()
				m, w := New(dems.DefaultCities()), newWorkload(kind.keys)
				w.level2 = kind.level2
				w.level3 = kind.level3
				w.own = kind.own
				w.fill(b, m, millionBookings)
				resident := residentBytes(b)
				live := float64(liveHeap() - before)
				b.ReportMetric(live/(1<<20), "live-MiB")
				b.ReportMetric(live/millionBookings, "live-B/booking")
				b.ReportMetric(float64(resident)/(1<<20), "resident-MiB")
				runtime.KeepAlive(m)
			}
		})
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // what pools and finalizers hold is freed only by the second collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// residentBytes returns the largest resident set of this process so far, in bytes.
func residentBytes(b *testing.B) int64 {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		b.Skip("no /proc/self/status")
	}
	for line := range strings.Lines(string(status)) {
		if text, found := strings.CutPrefix(line, "VmHWM:"); found {
			kibibytes, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "kB")), 10, 64)
			if err != nil {
				b.Fatal(err)
			}
			return kibibytes << 10
		}
	}
	b.Skip("no VmHWM")
	return 0
}
