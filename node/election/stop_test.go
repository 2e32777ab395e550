package election

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// If a goroutine waits forever, synctest fails these tests with a deadlock.

// TestStopAfterFailedCompaction has a snapshot succeed, and the deletion of its entries fail. The test's cleanup must
// still be able to stop the member.
func TestStopAfterFailedCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := &sizedMachine{}
		c := startCompactingLeader(t, state)
		c.log.cannotDelete.Store(true)
		c.propose(20, time.Millisecond) // a snapshot is due after 10
		if state.taken.Load() == 0 || c.first() != 1 {
			t.Errorf("%d snapshots, and the log begins at %d", state.taken.Load(), c.first())
		}
	})
}

// silentPipeline never has an answer.
type silentPipeline struct{ raft.AppendPipeline }

func (silentPipeline) Consumer() <-chan raft.AppendFuture { return nil }
func (silentPipeline) Close() error                       { return nil }

// If Raft cannot read its log, the goroutine that sends on a pipeline ends with runtime.Goexit; see fix_failed_log.go.
// Raft's other goroutine consumes responses until it gets a rejection, so the closed pipeline has to supply one. It
// must not have a later term, which would depose the leader.
func TestFailedReadEndsPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newDrainedPipeline(silentPipeline{}, func(raft.AppendFuture) {})

		var sending sync.WaitGroup
		sending.Go(func() {
			defer p.Close()
			runtime.Goexit()
		})
		sending.Wait()

		if answer := <-p.Consumer(); answer.Response().Success || answer.Response().Term > answer.Request().Term {
			t.Errorf("the last answer is %+v", answer.Response())
		}
	})
}

// TestLeaderAfterShutdownAwaitsNobody has Raft call itself the leader although its transport is closed.
func TestLeaderAfterShutdownAwaitsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := startCompactingLeader(t, &sizedMachine{})
		closed := raft.NewNetworkTransportWithLogger(streams{make(chan struct{})}, 1, time.Second, hclog.NewNullLogger())
		if err := closed.Close(); err != nil {
			t.Fatal(err)
		}

		sending := &replication{
			raftTransport: newRaftTransport(closed, neverStalled), raft: leader.compaction.raft,
		}
		if sending.replicatesTo("n1.1", leader.Term()) {
			t.Error("it would wait for a follower for ever")
		}
	})
}

// stuck is a state machine that applies nothing until it is released.
type stuck struct {
	machine
	released chan struct{}
}

func (s stuck) Apply(entry *raft.Log) any {
	<-s.released
	return s.machine.Apply(entry)
}

// recordingPeer is a peer that notes when it is asked to take over.
type recordingPeer chan cluster.Suspicion

func (d recordingPeer) Suspect(_ context.Context, s cluster.Suspicion) (cluster.Opinion, error) {
	select {
	case d <- s:
	default:
	}
	return cluster.Opinion{}, nil
}

// The state machine hangs, so the first proposals use up MaxCalls, and all later ones are rejected. After 2 s of that
// (refusalFactor times StallTimeout), the leader must ask its peer to take over.
func TestLeaderThatRefusesEveryWriteGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, log, stop := soleMemberConfig(t)
		asked, state := make(recordingPeer, 1), stuck{released: make(chan struct{})}
		config.Peers = map[cluster.NodeID]Peer{"n2": asked}
		m, err := Start(config, state, log, raft.NewInmemSnapshotStore(), streams{make(chan struct{})})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Stop()
		defer stop()
		time.Sleep(2 * time.Second) // the election

		proposeFor := func(duration time.Duration) {
			for began := time.Now(); time.Since(began) < duration; time.Sleep(50 * time.Millisecond) {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
				_, _ = m.Propose(ctx, []byte("entry")) // Stalled shows the outcomes
				cancel()
			}
		}

		proposeFor(1500 * time.Millisecond)
		if err := m.Stalled(); err != nil || len(asked) > 0 {
			t.Errorf("it gives up early: %v", err)
		}

		proposeFor(2 * time.Second)
		own := cluster.Suspicion{Leader: "n1", Term: m.Term()}
		opinion, _ := m.Suspect(t.Context(), own)
		if err := m.Stalled(); !errors.Is(err, errRefusing) || !opinion.Agrees || len(asked) == 0 || <-asked != own {
			t.Errorf("it goes on leading: %v, %+v", err, opinion)
		}

		close(state.released)       // nobody could take over
		time.Sleep(2 * time.Second) // without more rejections, the stall ends
		if _, err := m.Propose(t.Context(), []byte("entry")); err != nil {
			t.Errorf("it does not try again: %v", err)
		}
	})
}
