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
	sizedMachine
	writers *writers
}

func (c *counted) Snapshot() (raft.FSMSnapshot, error) { return c, nil }

func (c *counted) Persist(sink raft.SnapshotSink) error {
	c.writers.add(1)
	defer c.writers.add(-1)
	return c.sizedMachine.Persist(sink)
}

// turnTaker is a Raft member with nothing but its compaction.
type turnTaker struct {
	*raft.Raft
	state *counted
	log   *raft.InmemStore
}

// logged returns the length of the member's log.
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
	store, err := raft.NewFileSnapshotStore(t.TempDir(), retainedSnapshots, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// startTurnTakers configures a cluster of size members, of which it starts only as many as up, all at the same moment.
// It returns those and their leader.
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
		// A snapshot just fits into a turn, which lasts a second.
		m := &turnTaker{state: &counted{sizedMachine{takes: 900 * time.Millisecond}, w}, log: raft.NewInmemStore()}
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

// Members write their snapshots in turns, so that a majority stays fast; see snapshot_schedule.go. Waiting for a turn
// must not let the log grow without bound.
func TestMembersTakeTurnsWithSnapshots(t *testing.T) {
	byBytes, byEntries := DefaultSettings(), DefaultSettings()
	byBytes.SnapshotBytes, byBytes.TrailingBytes = 10*entryBytes, 5*entryBytes
	byEntries.SnapshotInterval, byEntries.SnapshotThreshold, byEntries.TrailingLogs = 5*time.Second, 10, 5

	const entries = 400
	for name, test := range map[string]struct {
		size, up   int // how many members there are, and how many of them run
		settings   Settings
		pause      time.Duration // after each entry
		maxWriters int           // how many may write a snapshot at the same time
		maxLog     uint64        // the longest that a log may get
	}{
		// At 5 entries a second, a log grows by 54 during two snapshots (0.9 s each) and the pause between them (9 s;
		// see pauseFactor), and by 5 for each turn of a round. With the 5 that stay, that is 74 for three members, and
		// 84 for five. By entries, the SnapshotInterval of 5 s replaces the pause, which makes 54 for three members.
		// The rest of each limit is a margin.
		"three":            {size: 3, up: 3, settings: byBytes, pause: 200 * time.Millisecond, maxWriters: 1, maxLog: 90},
		"three by entries": {size: 3, up: 3, settings: byEntries, pause: 200 * time.Millisecond, maxWriters: 1, maxLog: 60},
		"two of three":     {size: 3, up: 2, settings: byBytes, pause: 200 * time.Millisecond, maxWriters: 1, maxLog: 90},
		"five":             {size: 5, up: 5, settings: byBytes, pause: 200 * time.Millisecond, maxWriters: 1, maxLog: 100},
		"four of five":     {size: 5, up: 4, settings: byBytes, pause: 200 * time.Millisecond, maxWriters: 1, maxLog: 100},
		// There are only maxTurns (5) turns, so some members share one.
		"seven": {size: 7, up: 7, settings: byBytes, pause: 200 * time.Millisecond, maxWriters: 2, maxLog: 100},
		// A log is urgent, and doesn't wait for its turn, at urgentShare*stateShare times the 10 entries that make a
		// snapshot due. 100 more allow for the 90 that arrive during the snapshot, and the 5 that stay.
		"too fast for turns": {size: 5, up: 5, settings: byBytes, pause: 10 * time.Millisecond, maxWriters: 5, maxLog: urgentShare*stateShare*10 + 100},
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
						if m.logged() > test.maxLog {
							t.Fatalf("the log of member %d has %d entries", i, m.logged())
						}
					}
				}

				w.mu.Lock()
				defer w.mu.Unlock()
				if w.most == 0 || w.most > test.maxWriters {
					t.Errorf("%d members wrote a snapshot at once", w.most)
				}
			})
		})
	}
}

func TestEveryTurnLeavesAMajority(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 123, time.UTC) // not on a whole second, where turns begin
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

// A turn lasts a second for a snapshot of up to 16 MiB. It doubles beyond 16 MiB, beyond 32 MiB, and so on.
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
