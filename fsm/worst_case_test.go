//go:build unix

package fsm

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems"
	"dems/cluster"
)

// A node assumes that an entry hangs if it takes longer than stepLimit, plus recordLimit for each record that the machine
// expects to visit. The limits in node/internal/bugs are at least these. Valid requests must be leastMargin times faster.
const (
	stepLimit   = 10 * time.Second
	recordLimit = 200 * time.Microsecond
	leastMargin = 30
)

// A scene is a state in which some entries take as long as the product's limits allow.
type scene struct {
	name  string
	level cluster.Level // 0 stands for the highest
	build func(s *stage)
	steps []worstStep
}

// A worstStep is one entry to measure: a command, an operator's change or, if both are zero, a TimeEntry that advances
// the time by an hour.
type worstStep struct {
	name      string
	before    []dems.Command // these are not measured
	command   dems.Command
	change    cluster.Change
	minListed int // its facts and result must list this many guests or events, which shows that it has done the work
}

// stage applies entries to a machine.
type stage struct {
	b   *testing.B
	m   *Machine
	w   workload
	now time.Time
}

// prepare encodes the next entry, and returns the function that applies it.
func (s *stage) prepare(entry cluster.Entry) func() Applied {
	s.w.index++
	if s.m.Level() > cluster.Level1 {
		entry.Time = cluster.Time{AtLeast: s.now, AtMost: s.now}
	}
	index, data := s.w.index, cluster.AppendEntry(nil, &entry)
	return func() Applied { return mustApply(s.b, s.m, index, data) }
}

func (s *stage) batch(commands ...dems.Command) cluster.Entry {
	s.w.number++
	batch := cluster.Batch{Session: workloadSession, Number: s.w.number, Commands: commands}
	return cluster.Entry{Kind: cluster.BatchEntry, Batch: batch}
}

// ok applies commands that succeed.
func (s *stage) ok(commands ...dems.Command) {
	for some := range slices.Chunk(commands, cluster.MaxBatchCommands) {
		s.countListed(s.prepare(s.batch(some...))())
	}
}

// each applies command(i) for each i below count. All must succeed.
func (s *stage) each(count int, command func(i int) dems.Command) {
	commands := make([]dems.Command, count)
	for i := range commands {
		commands[i] = command(i)
	}
	s.ok(commands...)
}

// countListed checks that an entry has succeeded, and returns how many guests and events it names.
func (s *stage) countListed(applied Applied) (count int) {
	if applied.Refused != "" {
		s.b.Fatal(applied.Refused)
	}
	for _, fact := range factsOf(s.b, applied.Facts) {
		count += len(fact.Effects) + len(fact.Holders)
	}
	if applied.Kind != cluster.BatchEntry {
		return count
	}

	results, err := cluster.DecodeResults(applied.Results)
	if err != nil {
		s.b.Fatal(err)
	}
	for i, r := range results {
		if r.Code != dems.OK {
			s.b.Fatalf("command %d of entry %d: %s", i, s.w.index, r.Code)
		}
		count += len(r.Affected) + len(r.Seats) + len(r.Tickets) + len(r.Waits) + len(r.Events) + int(r.Count)
	}
	return count
}

// measure applies a step. It returns its processor time, that of the garbage collector included, and its limit.
func (s *stage) measure(step worstStep) (took, limit time.Duration) {
	s.ok(step.before...)

	var entry cluster.Entry
	records := 0
	switch {
	case step.command.Op != 0:
		entry = s.batch(step.command)
	case step.change.Kind != 0:
		entry, records = cluster.Entry{Kind: cluster.ChangeEntry, Change: step.change}, s.m.Records()
	default:
		entry = cluster.Entry{Kind: cluster.TimeEntry}
		records = s.m.Records()
		s.now = s.now.Add(time.Hour)
	}
	s.m.TraceReach(func(more int) { records += more })
	s.m.Picture() // a node takes pictures too, which makes the next write copy what it changes
	apply := s.prepare(entry)
	runtime.GC()

	before := processorTime()
	applied := apply()
	took = processorTime() - before

	if guests := s.countListed(applied); guests < step.minListed {
		s.b.Fatalf("it names %d guests, want %d", guests, step.minListed)
	}
	return took, stepLimit + time.Duration(records)*recordLimit
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for a wrong argument
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkWorstCase measures the longest steps, and how many times each fits into its limit.
func BenchmarkWorstCase(b *testing.B) {
	for _, scene := range worstScenes() {
		b.Run(scene.name, func(b *testing.B) {
			built := scene.stage(b)
			saved := built.m.Savepoint()
			for _, step := range scene.steps {
				b.Run(step.title(), func(b *testing.B) {
					var all, limit time.Duration
					for range b.N {
						s := built
						m, err := saved.Restore()
						s.b, s.m = b, m
						if err != nil {
							b.Fatal(err)
						}

						took, allowed := s.measure(step)
						all, limit = all+took, allowed
					}
					reportMargin(b, all/time.Duration(b.N), limit)
				})
			}
		})
	}
}

func (sc scene) stage(b *testing.B) stage {
	s := stage{b: b, m: New(dems.DefaultCities()), w: *newWorkload(withoutKeys), now: testTime}
	s.w.open(b, s.m, 0)
	if sc.level != cluster.Level1 {
		raise := raiseToLevel(cmp.Or(sc.level, cluster.MaxLevel))
		if slices.ContainsFunc(sc.steps, func(step worstStep) bool { return step.command.Op.Describe().Effect == dems.Reads }) {
			raise.Level = min(raise.Level, cluster.Level9) // higher levels don't execute reads in the log
		}
		s.w.change(b, s.m, raise)
	}
	sc.build(&s)
	return s
}

func (step worstStep) title() string {
	if step.command.Op == 0 {
		return step.name
	}
	return strings.TrimSpace(fmt.Sprint(step.command.Op, " ", step.name))
}

func reportMargin(b *testing.B, took, limit time.Duration) {
	margin := limit.Seconds() / max(took, time.Microsecond).Seconds()
	b.ReportMetric(float64(took), "ns/op")
	b.ReportMetric(limit.Seconds(), "limit-s")
	b.ReportMetric(margin, "margin")
	if margin < leastMargin {
		b.Errorf("%v is more than 1/%d of its limit, %v", took, leastMargin, limit)
	}
}

func TestEveryOperationHasAWorstCase(t *testing.T) {
	missing := dems.Ops()
	for _, scene := range worstScenes() {
		for _, step := range scene.steps {
			missing = slices.DeleteFunc(slices.Clone(missing), func(op dems.Op) bool { return op == step.command.Op })
		}
	}
	if len(missing) > 0 {
		t.Errorf("worstScenes has no step of %v", missing)
	}
}
