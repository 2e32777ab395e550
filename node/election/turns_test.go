package election

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

// writers counts the members that write a snapshot at the same time.
type writers struct {
	mu        sync.Mutex
	now, most int
}

func (w *writers) add(count int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now += count
	w.most = max(w.most, w.now)
}

// counted is a state machine whose snapshots count among the writers.
type counted struct {
	sized
	writers *writers
}

func (c *counted) Snapshot() (raft.FSMSnapshot, error) { return c, nil }

func (c *counted) Persist(sink raft.SnapshotSink) error {
	c.writers.add(1)
	defer c.writers.add(-1)
	return c.sized.Persist(sink)
}

// turnTaker is a Raft member with nothing but its compaction.
type turnTaker struct {
	*raft.Raft
	state *counted
	log   *raft.InmemStore
}

func (m *turnTaker) logged() uint64 {
	first, _ := m.log.FirstIndex()
	return m.LastIndex() - first
}

func nodeIDs(count int) (ids []cluster.NodeID) {
	for i := range count {
		ids = append(ids, cluster.NodeID(fmt.Sprint("n", i+1)))
	}
	return ids
}

// newSnapshotStore returns a store of files. Raft's store in memory lets a leader send a snapshot that is still being written.
func newSnapshotStore(t *testing.T) raft.SnapshotStore {
	store, err := raft.NewFileSnapshotStore(t.TempDir(), 2, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// startTurnTakers starts the first up of size members at the same moment, and returns them with their leader.
func startTurnTakers(t *testing.T, size, up int, settings Settings, w *writers) (all []*turnTaker, leader *turnTaker) {
	t.TempDir() // registers its cleanup first, so that the directories are removed after the members have stopped
	work, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() {
		stop()
		for _, m := range all {
			_ = m.Shutdown().Error() // always nil
		}
		running.Wait()
	})

	ids := nodeIDs(size)
	var transports []*raft.InmemTransport
	for _, id := range ids[:up] {
		_, transport := raft.NewInmemTransport(raft.ServerAddress(id))
		for _, other := range transports {
			transport.Connect(other.LocalAddr(), other)
			other.Connect(transport.LocalAddr(), transport)
		}
		transports = append(transports, transport)
	}

	for i, id := range ids[:up] {
		config := &Config{
			Settings: settings, Node: cluster.Incarnation{Node: id, Number: 1}, Work: work,
			Logger: slog.New(slog.DiscardHandler),
		}
		m := &turnTaker{state: &counted{sized{takes: 900 * time.Millisecond}, w}, log: raft.NewInmemStore()}
		snapshots := newSnapshotStore(t)
		if err := Bootstrap(m.log, snapshots, FirstConfiguration(ids)); err != nil {
			t.Fatal(err)
		}

		var err error
		c := newCompaction(config, new(raftHandle), m.log, snapshots)
		m.Raft, err = raft.NewRaft(config.raftConfig(), meteredMachine{m.state, c}, m.log, m.log, snapshots, transports[i])
		if err != nil {
			t.Fatal(err)
		}
		c.raft.set(m.Raft)
		running.Go(c.run)
		all = append(all, m)
	}

	for ; ; time.Sleep(time.Second) {
		if at := slices.IndexFunc(all, func(m *turnTaker) bool { return m.State() == raft.Leader }); at >= 0 {
			return all, all[at]
		}
	}
}

func TestMembersTakeTurnsWithSnapshots(t *testing.T) {
	byBytes, byEntries := DefaultSettings(), DefaultSettings()
	byBytes.SnapshotBytes, byBytes.TrailingBytes = 10*entryBytes, 5*entryBytes
	byEntries.SnapshotInterval, byEntries.SnapshotThreshold, byEntries.TrailingLogs = 5*time.Second, 10, 5

	const entries = 400
	for name, test := range map[string]struct {
		size, up int
		settings Settings
		pause    time.Duration // after each entry
		atOnce   int
		kept     uint64
	}{
		"three":              {3, 3, byBytes, 200 * time.Millisecond, 1, 90},
		"three by entries":   {3, 3, byEntries, 200 * time.Millisecond, 1, 60},
		"two of three":       {3, 2, byBytes, 200 * time.Millisecond, 1, 90},
		"five":               {5, 5, byBytes, 200 * time.Millisecond, 1, 100},
		"four of five":       {5, 4, byBytes, 200 * time.Millisecond, 1, 100},
		"seven":              {7, 7, byBytes, 200 * time.Millisecond, 2, 100},
		"too fast for turns": {5, 5, byBytes, 10 * time.Millisecond, 5, urgentShare*stateShare*10 + 100},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := new(writers)
				all, leader := startTurnTakers(t, test.size, test.up, test.settings, w)
				for range entries {
					if err := leader.Apply(make([]byte, entryBytes), 0).Error(); err != nil {
						t.Fatal(err)
					}
					time.Sleep(test.pause)

					for i, m := range all {
						if m.logged() > test.kept {
							t.Fatalf("the log of member %d has %d entries", i, m.logged())
						}
					}
				}

				w.mu.Lock()
				defer w.mu.Unlock()
				if w.most == 0 || w.most > test.atOnce {
					t.Errorf("%d members wrote a snapshot at once", w.most)
				}
			})
		})
	}
}

func TestEveryTurnLeavesAMajority(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 123, time.UTC)
	for size := 3; size <= 15; size++ {
		members := Members(FirstConfiguration(nodeIDs(size)))
		sharing := make(map[time.Duration]int)
		for _, member := range members {
			until := untilTurn(now, shortTurn, member.ID, members)
			if until < 0 || until >= maxTurns*shortTurn || now.Add(until).Nanosecond() != 0 {
				t.Errorf("%s of %d waits for %v", member.ID, size, until)
			}

			sharing[until]++
			if size-sharing[until] < quorum.Majority(size) {
				t.Errorf("%d of %d members share a turn", sharing[until], size)
			}
		}
	}
}

func TestTurnsGrowWithTheState(t *testing.T) {
	for state, want := range map[uint64]time.Duration{
		0: time.Second, 16 << 20: time.Second, 17 << 20: 2 * time.Second, 70 << 20: 8 * time.Second,
		120 << 20: 8 * time.Second, 1 << 30: 64 * time.Second,
	} {
		if got := turnLength(state, DefaultSettings().SnapshotInterval); got != want {
			t.Errorf("a turn after %d bytes lasts %v", state, got)
		}
	}
}
