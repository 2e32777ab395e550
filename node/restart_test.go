package node_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
	"dems/test/testcluster"
	"dems/transport"

	"github.com/hashicorp/raft"
)

// snapshotsOften makes nodes take snapshots after a few entries and keep a short log.
func snapshotsOften(config *node.Config) {
	config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = 20*time.Millisecond, 16, 8
}

// losePower simulates a power failure. It truncates the city logs of a stopped node anywhere after their synced part,
// and puts garbage where unwritten blocks may be.
func losePower(t *testing.T, random *rand.Rand, dir string) {
	t.Helper()
	for _, named := range dems.DefaultCities() {
		path := filepath.Join(dir, "logs", named.City.String()+".log")
		records, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) { // nothing was rendered yet
			continue
		}
		if err != nil {
			t.Fatal(err)
		}

		durable := bytes.IndexByte(records, '\n') + 1 // only the first line is synced
		cut := durable + random.IntN(len(records)-durable+1)
		zeros := random.IntN(2) * random.IntN(4096) // none in half of the cases, and otherwise up to a disk block
		torn := append(records[:cut:cut], make([]byte, zeros)...)
		if err := os.WriteFile(path, torn, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// withEachPast runs test in virtual time, once with a new cluster, and once with one that has records from level 1.
func withEachPast(t *testing.T, change func(*node.Config), test func(*testing.T, *testcluster.Cluster)) {
	for name, isOld := range map[string]bool{"new": false, "from level 1": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Config{Change: change})
				if isOld {
					old := c.OldData(cluster.Level1)
					old.Do(addEvent("MTL", 1))
					old.Do(addEvent("TOR", 1))
					old.Write()
				}
				c.StartAll()
				test(t, c)
			})
		})
	}
}

// TestCrashesLoseNothing kills nodes between batches, a minority or all of them, and cuts what was
// not yet durable. Every acknowledged booking is there afterwards, once, and all city logs are
// equal.
func TestCrashesLoseNothing(t *testing.T) {
	t.Parallel()
	withEachPast(t, snapshotsOften, func(t *testing.T, c *testcluster.Cluster) {
		random := rand.New(rand.NewPCG(5, 6))
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10_000)))
		number := 1
		for round := range 4 {
			for range 10 + random.IntN(20) {
				number++
				if result := outcome(t, c.Propose(batch(number, book("MTL", number)))); result.Outcome != dems.Booked {
					t.Fatalf("batch %d: %+v", number, result)
				}
			}
			victims := c.IDs()
			random.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
			if round%2 == 0 {
				victims = victims[:1]
			}
			for _, id := range victims {
				c.KillNode(id)
				losePower(t, random, c.Dir(id))
			}
			for _, id := range victims {
				c.StartNode(id)
			}
			for _, id := range victims {
				c.WaitReady(id)
			}
		}
		c.WaitEqual()
		// Every batch but the first has one booking.
		records, err := c.ReadCityLog(t.Context(), "n1", dems.City{'M', 'T', 'L'})
		if booked := bytes.Count(records, []byte(`"outcome":"booked"`)); err != nil || booked != number-1 {
			t.Fatalf("%d bookings in the city log, want %d, %v", booked, number-1, err)
		}
		if result := read(t, c, "n2", 0, availability()); result.Events[0].Booked != uint32(number-1) {
			t.Fatalf("%+v, want %d bookings", result.Events, number-1)
		}
	})
}

// TestReturningNodeInstallsSnapshot has a node miss more entries than the log keeps. It gets the
// leader's snapshot, and the older records of the city logs from its peers.
func TestReturningNodeInstallsSnapshot(t *testing.T) {
	t.Parallel()
	withEachPast(t, snapshotsOften, func(t *testing.T, c *testcluster.Cluster) {
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10_000)))
		c.WaitEqual()
		away := others(c, c.WaitLeader())[0]
		c.KillNode(away)
		number := 1
		for range 100 {
			number++
			c.Propose(batch(number, bookings(number, 5)...))
		}
		const farAhead = 64 // well beyond the stopped node's few entries, plus the 8 that a log keeps
		c.Eventually("the log was compacted", func(context.Context) error {
			for _, id := range c.IDs() {
				if id == away {
					continue
				}
				if last, err := strconv.Atoi(c.Node(id).Raft().Stats()["last_snapshot_index"]); err != nil || last < farAhead {
					return fmt.Errorf("%s: snapshot at %d, %v", id, last, err)
				}
			}
			return nil
		})
		c.StartNode(away)
		c.WaitReady(away)
		for range 10 { // records go on while the history is fetched
			number++
			c.Propose(batch(number, bookings(number, 5)...))
		}
		c.WaitEqual()
		if snapshots, err := os.ReadDir(filepath.Join(c.Dir(away), "snapshots")); err != nil || len(snapshots) == 0 {
			t.Fatalf("no snapshot arrived: %v", err)
		}
		// It must also be able to start from the snapshot that it has received.
		c.KillNode(away)
		c.StartNode(away)
		c.WaitReady(away)
		c.WaitEqual()
		if members := c.Status(away).Members; len(members) != 3 {
			t.Fatalf("members %+v", members)
		}
	})
}

// TestRestartedNodeDoesNotAnswerBeforeCatchingUp cuts a node off after a restart. Its state may be
// older than its votes before the restart, so it must not answer.
func TestRestartedNodeDoesNotAnswerBeforeCatchingUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		reply := c.Propose(batch(2, book("MTL", 1)))
		c.WaitEqual()
		id := others(c, c.WaitLeader())[0]
		c.KillNode(id)
		isolate(c, id)
		restarted := c.StartNode(id)
		queries := cluster.QueryBatch{Queries: []cluster.Query{schedule(1)}}
		if _, err := restarted.Query(t.Context(), queries); kind(t, err) != cluster.NotReady {
			t.Fatal(err)
		}
		if status := c.Status(id); status.Ready || status.Fresh || status.Applied >= reply.Vote.Index || len(status.Members) != 3 {
			t.Fatalf("%+v", status)
		}
		c.Network.Heal()
		c.WaitReady(id)
		if result := read(t, c, id, 0, schedule(1)); len(result.Bookings) != 1 {
			t.Fatalf("%+v", result)
		}
	})
}

// TestLogTruncatedByNewLeader restarts a node whose log ends in entries that a new leader
// overwrites. Nothing more is proposed, so the node never applies their indexes. It has to learn
// from the leader that it has caught up.
func TestLogTruncatedByNewLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 1000)))
		waitSettled(c)
		old := fillLogOfLeaderAlone(t, c)
		longest := c.Node(old).Raft().LastIndex()
		c.KillNode(old)
		reply := c.Propose(batch(2, book("MTL", 2)))
		if reply.Vote.Index >= longest {
			t.Fatalf("index %d is not before the end %d of the old log", reply.Vote.Index, longest)
		}
		right := read(t, c, others(c, old)[0], reply.Vote.Index, availability())
		c.Network.Heal()
		c.StartNode(old)
		c.WaitReady(old)
		if result := read(t, c, old, reply.Vote.Index, availability()); result.Events[0].Booked != right.Events[0].Booked {
			t.Fatalf("%+v, and %+v elsewhere", result, right)
		}
		if applied := c.Status(old).Applied; applied >= longest {
			t.Fatalf("applied %d, which is not before %d", applied, longest)
		}
		c.WaitEqual()
	})
}

// fillLogOfLeaderAlone isolates the leader, appends at least ten entries to its log only, and
// returns its ID.
func fillLogOfLeaderAlone(t *testing.T, c *testcluster.Cluster) (old cluster.NodeID) {
	c.Eventually("the leader alone has more entries", func(context.Context) error {
		old = c.WaitLeader()
		isolate(c, old)
		ctx, cancel := context.WithCancel(t.Context())
		var proposing sync.WaitGroup
		defer proposing.Wait()
		defer cancel()
		ticker := time.NewTicker(time.Millisecond)
		defer ticker.Stop()
		before := c.Node(old).Raft().LastIndex()
		for number := 100; number < 140; number++ { // more than enough, with batch numbers that the caller doesn't use
			proposing.Go(func() {
				if _, err := c.Node(old).Propose(ctx, batch(number, book("MTL", number))); err == nil {
					t.Error("committed alone")
				}
			})
		}
		for c.Node(old).Raft().LastIndex() < before+10 {
			if c.Node(old).Raft().State() != raft.Leader { // too late, on a starved machine
				cancel()
				proposing.Wait()
				c.Network.Heal()
				return fmt.Errorf("%s has stepped down", old)
			}
			<-ticker.C
		}
		return nil
	})
	return old
}

// TestLostDataFolder empties a member's directory. The node must not join as a new one.
func TestLostDataFolder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Config{})
		c.StartNode("n1")
		waiting := c.Status("n1")
		if !waiting.Fresh || waiting.Ready || len(waiting.Members) != 0 {
			t.Fatalf("alone: %+v", waiting)
		}
		c.StartNode("n2")
		c.StartNode("n3")
		c.OpenSession(session)
		c.Propose(batch(1, addEvent("MTL", 10)))
		c.WaitEqual()
		waitRegistered(c, "n3")
		c.KillNode("n3")
		if err := os.RemoveAll(c.Dir("n3")); err != nil {
			t.Fatal(err)
		}
		lost := c.StartNode("n3")
		if err := lost.Err(); err == nil || !strings.Contains(err.Error(), "this node has been a member before") {
			t.Fatalf("%v", err)
		}
		if _, err := lost.Query(t.Context(), cluster.QueryBatch{}); kind(t, err) != cluster.NotReady {
			t.Fatal(err)
		}
		_ = c.DropNode("n3")
		c.Propose(batch(2, book("MTL", 1))) // the other two still serve
	})
}

// TestRefusedStarts opens a data directory twice, and then one whose snapshot doesn't contain a valid state.
func TestRefusedStarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 1, Change: snapshotsOften})
		c.OpenSession(session)
		for number := 1; number <= 40; number++ { // enough for a snapshot
			c.Propose(batch(number, addEvent("MTL", 10)))
		}
		second := c.NodeConfig("n1")
		second.Endpoint = &transport.Endpoint{}
		if _, err := node.Open(t.Context(), second); !errors.Is(err, storage.ErrInUse) {
			t.Fatalf("opened twice: %v", err)
		}
		c.Eventually("a snapshot", func(context.Context) error {
			if c.Node("n1").Raft().Stats()["last_snapshot_index"] == "0" {
				return errors.New("not yet")
			}
			return nil
		})
		c.StopNode("n1")
		folder := filepath.Join(c.Dir("n1"), "snapshots")
		ids, err := os.ReadDir(folder)
		if err != nil || len(ids) == 0 {
			t.Fatalf("%v %v", ids, err)
		}
		// Write a snapshot that has the right checksum, but doesn't contain a valid state.
		const retained = 2
		store, err := raft.NewFileSnapshotStore(c.Dir("n1"), retained, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		metas, err := store.List()
		if err != nil {
			t.Fatal(err)
		}
		_, inMemory := raft.NewInmemTransport("n1")
		sink, err := store.Create(raft.SnapshotVersionMax, metas[0].Index, metas[0].Term, metas[0].Configuration, metas[0].ConfigurationIndex, inMemory)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(sink, "no state")
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := c.TryStartNode("n1"); err == nil || !strings.Contains(err.Error(), "cannot be restored") {
			t.Fatal(err)
		}
		if err := os.RemoveAll(filepath.Join(folder, sink.ID())); err != nil {
			t.Fatal(err)
		}
		c.StartNode("n1") // nothing was changed by trying
		c.WaitReady("n1")
	})
}

// TestEntryThatCannotBeAppliedStopsTheNode puts an entry into the log that the node would refuse.
func TestEntryThatCannotBeAppliedStopsTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 1})
		n := c.Node("n1")
		nonsense := []byte("\x01nonsense") // with a valid version and checksum, or it would count as damaged in memory
		nonsense = binary.LittleEndian.AppendUint32(nonsense, crc32.Checksum(nonsense, crc32.MakeTable(crc32.Castagnoli)))
		_ = n.Raft().Apply(nonsense, time.Second).Error()
		if err := n.Err(); err == nil || !strings.Contains(err.Error(), "apply log entry: index") {
			t.Fatal(err)
		}
		if _, err := n.Query(t.Context(), cluster.QueryBatch{}); kind(t, err) != cluster.NotReady {
			t.Error(err)
		}
		if _, err := n.Propose(t.Context(), batch(1, book("MTL", 1))); kind(t, err) != cluster.NotApplied {
			t.Error(err)
		}
		_ = c.DropNode("n1")
		if _, err := c.TryStartNode("n1"); err == nil || !strings.Contains(err.Error(), "is corrupt at index") {
			t.Fatal(err)
		}
	})
}
