package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"dems"
	"dems/cluster"
)

// undoLog tests savepoints within the tests against the model. It regularly rolls a machine back, and replays its
// entries.
type undoLog struct {
	of       *Machine
	saved    *Savepoint
	entries  []loggedEntry // since then
	restores int
}

const entriesPerSavepoint = 15

type loggedEntry struct {
	index uint64
	data  []byte
}

// before returns the machine that is to apply an entry. Usually that is m. After entriesPerSavepoint entries, it acts
// like a node whose entry has triggered a bug: it applies the entry to m, discards m, and rebuilds the previous state
// from the savepoint.
func (u *undoLog) before(t *testing.T, m *Machine, index uint64, data []byte) *Machine {
	t.Helper()
	if u.of == nil {
		t.Cleanup(func() {
			if u.restores == 0 && !t.Failed() {
				t.Error("no savepoint was restored")
			}
		})
	}
	if u.of != m || u.entries[len(u.entries)-1].index != m.Index() { // it is new, or has applied something else
		u.of = m
		u.saved = m.Savepoint()
		u.entries = nil
	}
	if len(u.entries) < entriesPerSavepoint {
		u.entries = append(u.entries, loggedEntry{index, data})
		return m
	}

	mustApply(t, m, index, data)
	rebuilt, err := u.saved.Restore()
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range u.entries {
		mustApply(t, rebuilt, entry.index, entry.data)
	}
	if err := rebuilt.CheckInvariants(); err != nil {
		t.Fatalf("rebuilt before %d: %v", index, err)
	}
	u.restores++
	return rebuilt
}

// A restored machine shares memory with snapshots that were taken after its savepoint. The test appends failures and
// idempotency keys, rolls back, and appends others, which must not overwrite those in the snapshots.
func TestRestoredSavepointLeavesSnapshotsAlone(t *testing.T) {
	h := level5Harness(t)
	for _, key := range []string{"a", "b", "c"} {
		h.failWithBug(keyedBooking("TORC0101", key))
	}
	saved := h.machine.Savepoint()

	written := map[*Snapshot][]byte{}
	for _, customer := range []string{"TORC0102", "TORC0103"} {
		h.failWithBugAt(1, keyedBooking(customer, "d"), keyedBooking(customer, "e"))
		h.failWithBug(keyedBooking("TORC0101", customer))
		later := h.machine.Snapshot()
		written[later] = snapshotBytes(t, later)

		var err error
		h.machine, err = saved.Restore()
		if err != nil {
			t.Fatal(err)
		}
	}

	h.want(dems.OK, keyedBooking("TORC0102", "e")) // its failure was rolled back
	for later, before := range written {
		if !bytes.Equal(snapshotBytes(t, later), before) {
			t.Errorf("the snapshot at %d has changed", later.Index())
		}
	}
}

func TestLaterWaitsLeaveASnapshotSound(t *testing.T) {
	s := &transcript{scenario: level3Scenario(t), codes: map[string]string{}}
	s.raiseTo(cluster.MaxLevel)

	var taken []*Snapshot
	for line := range strings.Lines(`manager addEvent lear capacity=1
		ann putOrder orderID=o lear*1
		bob joinWaitlist lear*1
		cat joinWaitlist lear*1
		bob leaveWaitlist lear`) {
		s.shorthandStep(strings.Fields(line))
		taken = append(taken, s.machine.Snapshot())
	}

	for i, waiting := range []uint32{0, 0, 1, 2, 1} { // after each of the five lines
		if err := taken[i].CheckInvariants(noPause); err != nil || taken[i].events.at(0).waiting() != waiting {
			t.Errorf("snapshot %d, in which %d should wait: %v", i, waiting, err)
		}
	}
}

func TestSavepointNoticesChangesInPlace(t *testing.T) {
	for name, bug := range map[string]func(*event){
		"a detail":  func(e *event) { e.capacity++ },
		"a booking": func(e *event) { e.bookings.Delete(e.bookings.Last()) },
		"a count":   func(e *event) { e.heldSeats++ },
		"the line":  func(e *event) { e.queues.add(1, wantedSeats{seats: 1}) },
	} {
		h := level5Harness(t)
		h.want(dems.OK, keyedBooking("TORC0101", "a"))
		saved := h.machine.Savepoint()

		_, e := h.machine.find(key("seminar", "TORM100519"))
		bug(e)
		if _, err := saved.Restore(); err == nil {
			t.Errorf("%s has changed unnoticed", name)
		}
	}
}

// BenchmarkSavepoint measures the return to a savepoint with a million tickets, in orders of four with keys.
func BenchmarkSavepoint(b *testing.B) {
	for name, plan := range map[string]dems.PlanID{"counted": "", "numbered": "TOR:arena"} {
		b.Run(name, func(b *testing.B) {
			m := soldArenas(b, plan)
			saved := m.Savepoint()
			b.ReportAllocs()
			for b.Loop() {
				if restored, err := saved.Restore(); err != nil || restored.tickets.events.Len() != 1_000_000 {
					b.Fatal(err)
				}
			}
		})
	}
}

// soldArenas returns a machine with a million tickets. plan is "TOR:arena", or "" for seats without numbers.
func soldArenas(b *testing.B, plan dems.PlanID) *Machine {
	const events, seats = 25, 40_000
	m, w := arena(b, cluster.Level6, seats)
	for event := range events {
		commands := []dems.Command{scenario{}.event(fmt.Sprint(event), seats, dems.Details{Plan: plan})}
		for i := event * seats / 4; i < (event+1)*seats/4; i++ {
			commands = append(commands, withKey(sale(i, bookNow, dems.Item{Event: commands[0].Event, Seats: 4}), fmt.Sprint(i)))
		}
		w.apply(b, m, commands...)
	}
	return m
}
