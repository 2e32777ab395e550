package election

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// sized is a state machine whose snapshots have a size and take some time.
type sized struct {
	machine
	bytes int
	takes time.Duration
	fails atomic.Bool
	taken atomic.Int64
}

func (s *sized) Snapshot() (raft.FSMSnapshot, error) { return s, nil }

func (s *sized) Persist(sink raft.SnapshotSink) error {
	time.Sleep(s.takes)
	if s.fails.Load() {
		return errors.New("no majority")
	}

	s.taken.Add(1)
	_, err := sink.Write(make([]byte, s.bytes))
	return errors.Join(err, sink.Close())
}

func (s *sized) Release() {}

// compacted is a leader that takes a snapshot after ten entries, and keeps five.
type compacted struct {
	*Member
	t   *testing.T
	log *disk
}

const entryBytes = 1000

func startCompacted(t *testing.T, state *sized) *compacted {
	config, log, stop := alone(t)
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
	return &compacted{member, t, log}
}

func (c *compacted) propose(entries int, pause time.Duration) {
	c.t.Helper()
	for range entries {
		if _, err := c.Propose(c.t.Context(), make([]byte, entryBytes)); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(pause)
	}
}

func (c *compacted) first() uint64 {
	first, _ := c.log.FirstIndex()
	return first
}

func TestSnapshotsAreDueByBytes(t *testing.T) {
	for name, test := range map[string]struct {
		state       *sized
		least, most int64 // snapshots for 200 entries
		kept        uint64
	}{
		"a small state":  {&sized{}, 20, 20, 15},
		"a large state":  {&sized{bytes: 40 * stateShare * entryBytes}, 5, 5, 45},
		"a slow writing": {&sized{takes: 20 * time.Millisecond}, 3, 4, 105},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startCompacted(t, test.state)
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
		state := new(sized)
		state.fails.Store(true)
		c := startCompacted(t, state)
		c.propose(12, time.Millisecond)

		state.fails.Store(false)
		time.Sleep(c.config.SnapshotInterval + time.Second)
		if taken := state.taken.Load(); taken != 1 {
			t.Errorf("%d snapshots", taken)
		}
	})
}

func TestLogIsKeptForARestoringFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCompacted(t, new(sized))
		c.propose(10, time.Millisecond)
		expectKept := func(index uint64, want bool) {
			t.Helper()
			if kept := c.first() <= index+1; kept != want {
				t.Fatalf("the log has %d to %d, and the follower is at %d", c.first(), c.LastIndex(), index)
			}
		}
		send := func(entries int, pause time.Duration, result error) (index uint64) {
			index = c.LastIndex()
			_ = c.compaction.restoring.sendSnapshot("n2.1", index, func() error {
				c.propose(entries, pause)
				return result
			})
			return index
		}

		index := send(30, time.Second, nil)
		c.propose(20, time.Millisecond)
		expectKept(index, true)

		last := c.LastIndex()
		c.compaction.restoring.noteEntries("n2.1", &raft.AppendEntriesRequest{PrevLogEntry: last, LeaderCommitIndex: last})
		c.propose(20, time.Millisecond)
		expectKept(last, false)

		// A follower that fails, falls silent or is hopelessly slow does not fill the disk.
		index = send(0, 0, errors.New("unreachable"))
		c.propose(20, time.Millisecond)
		expectKept(index, false)

		index = send(0, 0, nil)
		c.propose(20, heldTimeout/5)
		expectKept(index, false)

		expectKept(send(5*heldShare+20, time.Millisecond, nil), false)
	})
}
