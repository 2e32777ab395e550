package election

import (
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// makeSlowSuccessor makes follower a successor with a slow disk, on which each write takes the duration write. It needs
// one for each request with entries. When it is told to campaign, it needs three for its term and its vote, and then
// deposes the leader.
func (b *bench) makeSlowSuccessor(follower *puppet, write time.Duration) {
	follower.intercept(func(request any) error {
		if len(entriesIn(request)) > 0 {
			time.Sleep(write)
		}
		if _, isTold := request.(*raft.TimeoutNowRequest); isTold {
			time.Sleep(3 * write)
			vote := &raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte("n2")},
				Term:      b.Term() + 1, LastLogTerm: b.Term(), LastLogIndex: b.LastIndex(), LeadershipTransfer: true,
			}
			return b.peer.RequestVote("n1.1", "n1", vote, new(raft.RequestVoteResponse))
		}
		return nil
	})
}

// TestTransferWhenDisksHaveJustTurnedSlow has a leader whose recent writes were much faster than the next ones.
func TestTransferWhenDisksHaveJustTurnedSlow(t *testing.T) {
	const write = 600 * time.Millisecond
	for name, c := range map[string]struct {
		entries int           // appended just before the transfer
		before  time.Duration // how long the leader takes to write each of those
	}{
		"the successor is idle":             {entries: 0},
		"the successor is storing an entry": {entries: 1},
		"one earlier write was a bit slow":  {entries: 1, before: slowWrite},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, corrected)
				n2, _ := b.lead()
				b.makeSlowSuccessor(n2, write)
				b.disk.takes.Store(int64(c.before))
				for range c.entries {
					b.appendEntry()
					time.Sleep(c.before)
					synctest.Wait()
				}
				b.disk.takes.Store(int64(write))

				if err := b.Transfer(t.Context(), "n2"); err != nil || b.IsLeader() {
					t.Errorf("got %v, and n1 leads: %t; want a transfer", err, b.IsLeader())
				}
			})
		})
	}
}

// TestTransferToSlowSuccessor has a leader that cannot know about the slow disk, because its own is fast, so the
// transfer times out. BadRequest promises that the leader stays, even after the successor has finished writing. Once
// the successor has been told to campaign, the outcome is unknown.
func TestTransferToSlowSuccessor(t *testing.T) {
	const write = 300 * time.Millisecond
	for name, c := range map[string]struct {
		entries    int // appended just before the transfer
		want       cluster.ReplicaErrorKind
		wantLeader bool
	}{
		"it is late with an entry":     {entries: 1, want: cluster.BadRequest, wantLeader: true},
		"it is late with its campaign": {entries: 0, want: cluster.UnknownOutcome, wantLeader: false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, corrected)
				n2, _ := b.lead()
				b.makeSlowSuccessor(n2, write)
				for range c.entries {
					b.appendEntry()
				}

				err := b.Transfer(t.Context(), "n2")
				time.Sleep(2 * write)
				if kind(err) != c.want || b.IsLeader() != c.wantLeader {
					t.Errorf("got %v, and n1 leads: %t; want %v and %t", err, b.IsLeader(), c.want, c.wantLeader)
				}
			})
		})
	}
}

// Before a transfer, the leader measures its disk with a timing write. Here, that write is the first to hang.
func TestTransferDoesNotWaitForHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, corrected)
		b.lead()
		b.disk.takes.Store(int64(10 * longestWrite))

		began := time.Now()
		err := b.Transfer(t.Context(), "n2")
		if took := time.Since(began); kind(err) != cluster.NotLeader || took > longestWrite {
			t.Errorf("got %v after %v, want a NotLeader error within %v", err, took, longestWrite)
		}
		b.disk.takes.Store(0) // for the shutdown
	})
}
