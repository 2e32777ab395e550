package election

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/internal/wait"

	"github.com/hashicorp/raft"
)

// These tests compare the library with the corrections for what a leader sends. The file of each correction describes
// the library's flaw step by step.

// failFor has follower fail all requests from now on, and gives the leader an entry for it. Once duration has
// passed, it waits for the next failed attempt to replicate, and returns when Raft's pause after it has just begun.
func (b *bench) failFor(follower *puppet, duration time.Duration) {
	until, failed := time.Now().Add(duration), wait.NewSignal()
	follower.intercept(func(request any) error {
		if !isHeartbeat(request) && time.Now().After(until) {
			failed.Set()
		}
		return errDown
	})
	b.appendEntry()
	<-failed
	time.Sleep(2 * b.settings.CommitTimeout) // by then, Raft's timer has started the next attempt, which pauses first
}

// longestBackoff is a little more than Raft's longest pause between two attempts to replicate.
const longestBackoff = 11 * time.Second

func TestReturningFollowerGetsEntriesPromptly(t *testing.T) {
	correction{file: "fix_backoff.go", without: "caught up: false", with: "caught up: true"}.test(t,
		func(_ *testing.T, b *bench) string {
			_, n3 := b.lead()
			b.failFor(n3, longestBackoff)
			n3.intercept(func(any) error { return nil })
			time.Sleep(time.Second)
			return fmt.Sprint("caught up: ", n3.last.Load() == b.LastIndex())
		})
}

func TestTransferToDeadNodeDoesNotBlockWrites(t *testing.T) {
	correction{file: "fix_transfer.go", without: "writes: false", with: "writes: true"}.test(t,
		func(t *testing.T, b *bench) string {
			_, n3 := b.lead()
			b.failFor(n3, longestBackoff)

			transfer := func() error { return b.Transfer(t.Context(), "n3") }
			write := func() error { return b.Barrier(t.Context()) }
			if b.build == library {
				transfer = func() error { return b.raft.LeadershipTransferToServer("n3.1", "n3").Error() }
				write = func() error { return b.raft.Barrier(0).Error() }
			}
			for range 2 { // on the library, it is the second transfer that blocks
				if transfer() == nil {
					t.Error("a dead node has taken over")
				}
				time.Sleep(time.Second)
			}
			outcome := fmt.Sprint("writes: ", write() == nil)

			n3.intercept(func(any) error { return nil }) // lets the blocked goroutine end
			time.Sleep(longestBackoff)
			return outcome
		})
}

// TestDeposedLeaderSendsNothing has both followers reject an entry, so that Raft pauses for longer and longer. During
// a pause, the next leader replaces the entry.
func TestDeposedLeaderSendsNothing(t *testing.T) {
	correction{
		file:    "fix_deposed_leader.go",
		without: "sent an entry of a later term: true", with: "sent an entry of a later term: false",
	}.test(t, func(t *testing.T, b *bench) string {
		n2, n3 := b.lead()
		term, previous := b.Term(), b.LastIndex()

		var sentLater atomic.Bool
		until, rejected := time.Now().Add(time.Second), wait.NewSignal()
		n2.intercept(func(any) error { return errRejected })
		n3.intercept(func(request any) error {
			for _, entry := range entriesIn(request) {
				if entry.Term > request.(*raft.AppendEntriesRequest).Term {
					sentLater.Store(true)
				}
			}
			if !isHeartbeat(request) && time.Now().After(until) {
				rejected.Set()
			}
			return errRejected
		})
		b.appendEntry()
		<-rejected
		synctest.Wait()

		if !b.accepts(&raft.AppendEntriesRequest{
			RPCHeader: headerOf("n2"), Term: term + 1, PrevLogEntry: previous, PrevLogTerm: term,
			Entries: []*raft.Log{{Index: previous + 1, Term: term + 1, Type: raft.LogNoop}},
		}) {
			t.Fatal("the next leader is rejected")
		}
		time.Sleep(longestBackoff)
		return fmt.Sprint("sent an entry of a later term: ", sentLater.Load())
	})
}

func TestLeaderWithHangingDiskFallsSilent(t *testing.T) {
	correction{file: "fix_stalled_leader.go", without: "sends heartbeats: true", with: "sends heartbeats: false"}.test(t,
		func(_ *testing.T, b *bench) string {
			n2, _ := b.lead()
			hang := make(chan struct{})
			defer close(hang)
			b.disk.hangs.Store(&hang)
			b.appendEntry()
			time.Sleep(2 * b.settings.StallTimeout)

			var heard atomic.Bool
			n2.intercept(func(any) error {
				heard.Store(true)
				return nil
			})
			time.Sleep(2 * b.settings.HeartbeatTimeout)
			return fmt.Sprint("sends heartbeats: ", heard.Load())
		})
}

// closablePipelines is a transport whose last pipeline to n3 a test can close, to free a blocked sender.
type closablePipelines struct {
	raft.Transport
	last atomic.Pointer[raft.AppendPipeline]
}

func (c *closablePipelines) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	pipeline, err := c.Transport.AppendEntriesPipeline(id, to)
	if err == nil && to == "n3" {
		c.last.Store(&pipeline)
	}
	return pipeline, err
}

// TestRejectionDoesNotBlockReplication has a follower reject a request while two more entries wait. Raft's select
// then blocks the sender with a probability of at least a half, so the library passes all rounds by chance at
// most once in 2^64 runs. Both builds use the library's default of two requests in flight. With more, the select would
// have to pick the entries many times in a row.
func TestRejectionDoesNotBlockReplication(t *testing.T) {
	const rounds = 64
	correction{file: "fix_blocked_pipeline.go", without: "replication blocks", with: "replication continues"}.test(t,
		func(t *testing.T, b *bench) string {
			network := b.network.transport("n1")
			transport := &closablePipelines{Transport: network}
			if b.build == corrected {
				transport.Transport = newRaftTransport(network, neverStalled)
			}

			b.network.puppet("n2")
			n3 := b.network.puppet("n3")
			config, _, _ := soleMemberConfig(t)
			b.must(b.startLibrary(&config, transport))
			b.awaitElection()

			for range rounds {
				release := make(chan struct{})
				n3.intercept(func(request any) error {
					if len(entriesIn(request)) == 0 {
						return nil
					}
					<-release
					return errRejected
				})
				for range 3 { // the one that is rejected, and the two that wait
					b.appendEntry()
				}
				n3.intercept(func(any) error { return nil })
				close(release)

				time.Sleep(3 * b.settings.CommitTimeout)
				if n3.last.Load() == b.LastIndex() {
					continue
				}
				// It counts as blocked only if no timeout frees it either.
				if time.Sleep(2 * messageTimeout); n3.last.Load() != b.LastIndex() {
					b.must((*transport.last.Load()).Close())
					return "replication blocks"
				}
			}
			return "replication continues"
		})
}

// retainedSnapshots is how many snapshots a test's store keeps.
const retainedSnapshots = 2

// leadWithSnapshot is like lead, but the leader then takes a snapshot in dir, and keeps one entry.
func (b *bench) leadWithSnapshot(dir string) (n3 *puppet) {
	b.t.Helper()
	store, err := raft.NewFileSnapshotStore(dir, retainedSnapshots, io.Discard)
	b.must(err)
	b.snapshots, b.state, b.settings.TrailingLogs = store, &sizedMachine{bytes: 1}, 1

	_, n3 = b.lead()
	b.appendAndSnapshot()
	return n3
}

func (b *bench) appendAndSnapshot() {
	b.t.Helper()
	for range 5 { // more than the log keeps
		b.appendEntry()
	}
	b.must(b.raft.Snapshot().Error())
}

func TestDamagedSnapshotIsReplaced(t *testing.T) {
	dirs := map[build]string{library: t.TempDir(), corrected: t.TempDir()} // they outlast the nodes
	correction{file: "fix_damaged_snapshot.go", without: "caught up: false", with: "caught up: true"}.test(t,
		func(_ *testing.T, b *bench) string {
			dir := dirs[b.build]
			n3 := b.leadWithSnapshot(dir)
			newest, err := newestSnapshot(b.snapshots)
			b.must(err)
			b.must(os.WriteFile(filepath.Join(dir, SnapshotFolder, newest.ID, SnapshotStateFile), []byte("x"), 0o600))

			n3.last.Store(0) // it needs the snapshot
			b.appendEntry()
			time.Sleep(10 * time.Second) // enough to find the damage, and to take and send a new snapshot
			return fmt.Sprint("caught up: ", n3.last.Load() == b.LastIndex())
		})
}

func TestSlowRestoreNeedsOneSnapshot(t *testing.T) {
	dirs := map[build]string{library: t.TempDir(), corrected: t.TempDir()} // they outlast the nodes
	correction{file: "fix_slow_restore.go", without: "snapshots sent: 2", with: "snapshots sent: 1"}.test(t,
		func(t *testing.T, b *bench) string {
			n3 := b.leadWithSnapshot(dirs[b.build])

			var sent atomic.Int64
			restoring, restored := wait.NewSignal(), make(chan struct{})
			n3.intercept(func(request any) error {
				if _, isSnapshot := request.(*raft.InstallSnapshotRequest); isSnapshot {
					sent.Add(1)
					restoring.Set()
					<-restored
				}
				return nil
			})
			n3.last.Store(0) // it needs the snapshot
			b.appendEntry()
			<-restoring

			b.appendAndSnapshot() // the library now deletes the entries that n3 needs next
			close(restored)
			time.Sleep(time.Second)
			if n3.last.Load() != b.LastIndex() {
				t.Errorf("n3 has %d of %d entries", n3.last.Load(), b.LastIndex())
			}
			return fmt.Sprint("snapshots sent: ", sent.Load())
		})
}
