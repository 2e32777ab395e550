package election

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// sizedMachine is a state machine whose snapshots have a size and take some time.
type sizedMachine struct {
	machine
	bytes int
	takes time.Duration
	fails atomic.Bool
	taken atomic.Int64

	isDiskLow atomic.Bool // the node's disk is nearly full
}

func (s *sizedMachine) Snapshot() (raft.FSMSnapshot, error) { return s, nil }

func (s *sizedMachine) Persist(sink raft.SnapshotSink) error {
	time.Sleep(s.takes)
	if s.fails.Load() {
		return errors.New("no majority")
	}

	s.taken.Add(1)
	_, err := sink.Write(make([]byte, s.bytes))
	return errors.Join(err, sink.Close())
}

func (s *sizedMachine) Release() {}

// compactingLeader is a leader that takes a snapshot after ten entries, and keeps five.
type compactingLeader struct {
	*Member
	t   *testing.T
	log *disk
}

const entryBytes = 1000

func startCompactingLeader(t *testing.T, state *sizedMachine) *compactingLeader {
	config, log, stop := soleMemberConfig(t)
	config.IsDiskLow = state.isDiskLow.Load
	config.SnapshotBytes, config.TrailingBytes = 10*entryBytes, 5*entryBytes

	member, err := Start(config, state, log, raft.NewInmemSnapshotStore(), streams{make(chan struct{})})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop()
		member.Stop()
	})

	time.Sleep(2 * time.Second) // the election
	return &compactingLeader{member, t, log}
}

// propose commits that many entries of entryBytes each, and sleeps for pause after each of them.
func (c *compactingLeader) propose(entries int, pause time.Duration) {
	c.t.Helper()
	for range entries {
		if _, err := c.Propose(c.t.Context(), make([]byte, entryBytes)); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(pause)
	}
}

func (c *compactingLeader) first() uint64 {
	first, _ := c.log.FirstIndex()
	return first
}

func TestSnapshotsAreDueByBytes(t *testing.T) {
	for name, test := range map[string]struct {
		state       *sizedMachine
		least, most int64  // snapshots for 200 entries
		kept        uint64 // the longest that the log may get
	}{
		// A snapshot is due after every 10 entries, and leaves 5 in the log.
		"a small state": {state: &sizedMachine{}, least: 20, most: 20, kept: 10 + 5},
		// The first is due after 10 entries. Its size makes the others due after 40 each.
		"a large state": {state: &sizedMachine{bytes: 40 * stateShare * entryBytes}, least: 5, most: 5, kept: 40 + 5},
		// The pause after a slow snapshot lasts until the next is overdue, after 10*stateShare = 80 entries. Another 20
		// arrive while it is written.
		"a slow writing": {state: &sizedMachine{takes: 20 * time.Millisecond}, least: 3, most: 4, kept: 80 + 20 + 5},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCompactingLeader(t, test.state)
				for range 200 {
					c.propose(1, time.Millisecond)
					if kept := c.LastIndex() - c.first(); kept > test.kept {
						t.Fatalf("the log has %d entries", kept)
					}
				}

				if taken := test.state.taken.Load(); taken < test.least || taken > test.most {
					t.Errorf("%d snapshots", taken)
				}
			})
		})
	}
}

func TestFailedSnapshotStaysDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := new(sizedMachine)
		state.fails.Store(true)
		c := startCompactingLeader(t, state)
		c.propose(12, time.Millisecond) // a snapshot is due after 10

		state.fails.Store(false)
		time.Sleep(c.config.SnapshotInterval + time.Second)
		if taken := state.taken.Load(); taken != 1 {
			t.Errorf("%d snapshots", taken)
		}
	})
}

// The node reports snapshots_failing until a snapshot succeeds, so freeing space must lead to one without more entries.
func TestFailedSnapshotIsRetriedAfterDiskShortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := new(sizedMachine)
		state.fails.Store(true)
		state.isDiskLow.Store(true)
		c := startCompactingLeader(t, state)
		c.propose(1, time.Millisecond) // too few for a snapshot, so only the shortage makes one due
		time.Sleep(c.config.SnapshotInterval)

		state.fails.Store(false)
		state.isDiskLow.Store(false)
		time.Sleep(2 * c.config.SnapshotInterval)
		if taken := state.taken.Load(); taken != 1 {
			t.Fatalf("%d snapshots after the shortage, want 1", taken)
		}

		c.propose(1, 2*c.config.SnapshotInterval)
		if taken := state.taken.Load(); taken != 1 {
			t.Errorf("%d snapshots after another entry, want still 1", taken)
		}
	})
}

func TestLogIsKeptForARestoringFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCompactingLeader(t, new(sizedMachine))
		c.propose(10, time.Millisecond)
		expectKept := func(index uint64, want bool) { // whether the log still has the entries after index
			t.Helper()
			if kept := c.first() <= index+1; kept != want {
				t.Fatalf("the log has %d to %d, and the follower is at %d", c.first(), c.LastIndex(), index)
			}
		}
		// send simulates sending a snapshot of the current index to n2. The leader commits entries meanwhile, and the
		// transfer ends with result.
		send := func(entries int, pause time.Duration, result error) (index uint64) {
			index = c.LastIndex()
			_ = c.compaction.restoring.sendSnapshot("n2.1", index, func() error {
				c.propose(entries, pause)
				return result
			})
			return index
		}

		// Each batch of 20 entries below causes snapshots, which would normally compact the log.
		index := send(30, time.Second, nil)
		c.propose(20, time.Millisecond)
		expectKept(index, true)

		// The follower has caught up, so nothing is kept for it any more.
		last := c.LastIndex()
		c.compaction.restoring.noteEntries("n2.1", &raft.AppendEntriesRequest{PrevLogEntry: last, LeaderCommitIndex: last})
		c.propose(20, time.Millisecond)
		expectKept(last, false)

		// A follower that fails, falls silent or is hopelessly slow does not fill the disk.
		index = send(0, 0, errors.New("unreachable"))
		c.propose(20, time.Millisecond)
		expectKept(index, false)

		index = send(0, 0, nil)
		c.propose(20, heldTimeout/5) // four times heldTimeout in all
		expectKept(index, false)

		// At most heldShare times the usual 5 entries are kept.
		expectKept(send(5*heldShare+20, time.Millisecond, nil), false)
	})
}
