package frontend

import (
	"context"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend/internal/writes"
)

// proposalFaults are the ways in which a node can mishandle a proposal, for example when it falsely claims to lead.
var proposalFaults = map[string]func(ctx context.Context, entry []byte, next proposal) (batchReply, error){
	"refuses": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: "n2"}
	},
	"names nobody": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader}
	},
	"hangs": func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
		<-ctx.Done()
		return batchReply{}, errConnectionLost
	},
	"breaks": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, errConnectionLost
	},
	"bad request": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.BadRequest}
	},
	"pretends": func(context.Context, []byte, proposal) (batchReply, error) {
		return cluster.BatchReply{Vote: cluster.Vote{Node: "n2", Index: 1 << 60}, Results: []byte("rubbish")}, nil
	},
}

// A node falsely claims to lead, in a very high term, and the only other node that responds is the real leader. The
// liar's results are right, so there is a majority, and requests succeed.
func TestFalseLeaderWithANodeDown(t *testing.T) {
	for name, fault := range proposalFaults {
		if name == "pretends" { // its results are wrong, which leaves no majority
			continue
		}
		for reachName, failure := range map[string]reach{"dead": dead, "hanging": hanging} {
			t.Run(name+", other "+reachName, func(t *testing.T) {
				withReadyFrontEnd(t, 3, func(h *harness) {
					h.fake.setReach(h.node(3), failure)
					h.fake.setLies(h.node(2), lies{propose: fault, status: claimToLead("n2")})
					waitForPolls()
					slow := 0
					for i := range 100 {
						started := time.Now()
						h.wantEvent(h.mustSucceed(addEvent(i, 5), writes.LeaderTimeout+4*writes.VoteTimeout), seatCount{capacity: 5})
						if time.Since(started) > writes.VoteTimeout {
							slow++
						}
						// 30 seconds in all, so that the front end has time to forget the liar's failure.
						time.Sleep(300 * time.Millisecond)
					}
					if slow > 3 { // only a few may be sent to the liar first
						t.Errorf("%d of 100 requests were slow", slow)
					}
				})
			})
		}
	}
}

// All nodes answer, but during an election only the liar claims to lead.
func TestFalseLeaderDuringAnElection(t *testing.T) {
	for name, fault := range proposalFaults {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.setLies(h.node(2), lies{propose: fault, status: claimToLead("n2")})
				h.fake.suspendLeadership()
				waitForPolls()
				result := h.doInBackground(addEvent(1, 5))
				const election = 700 * time.Millisecond
				time.Sleep(election)
				h.fake.elect(h.node(3))
				h.wantEvent(h.awaitSuccess(result, election+100*time.Millisecond), seatCount{capacity: 5})
				h.wantTimesExecuted(addEvent(1, 5), 1)
				h.mustSucceed(addEvent(2, 5), immediately)
			})
		})
	}
}

// A front end can open its session while a node falsely claims to lead.
func TestSessionOpensDespiteAFalseLeader(t *testing.T) {
	for name, fault := range proposalFaults {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				if name != "pretends" { // its results are wrong, so the third node is needed
					h.fake.setReach(h.node(3), dead)
				}
				h.fake.setLies(h.node(2), lies{propose: fault, status: claimToLead("n2")})
				second := h.start("fe2")
				// Attempts at the liar may time out first.
				h.wantEvent(h.mustSucceedAt(second, addEvent(1, 5), 4*time.Second), seatCount{capacity: 5})
			})
		})
	}
}

// The front end proposes the batch again after LeaderTimeout. It checks that timeout once every VoteTimeout, so the
// time limits in this file allow for a few of those.
func TestLostProposalIsSentAgain(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		lost := false
		h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			if !lost {
				lost = true
				<-ctx.Done()
				return batchReply{}, errConnectionLost
			}
			return next(ctx, entry)
		}})
		h.mustSucceed(addEvent(1, 5), writes.LeaderTimeout+4*writes.VoteTimeout)
		h.wantTimesExecuted(addEvent(1, 5), 1)
	})
}

// Every write is executed once, although the leader changes all the time. The pauses are arbitrary, and differ so that
// writes arrive both during and between elections.
func TestFrequentElections(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		ctx, stop := context.WithCancel(context.Background())
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			for i := 1; ctx.Err() == nil; i++ {
				h.fake.suspendLeadership()
				time.Sleep(7 * time.Millisecond)
				h.fake.elect(h.fake.nodes[i%5])
				time.Sleep(29 * time.Millisecond)
			}
		}()
		for i := range 100 {
			h.mustSucceed(addEvent(i, 5), time.Second)
			time.Sleep(3 * time.Millisecond)
		}
		stop()
		<-stopped
		for i := range 100 {
			h.wantTimesExecuted(addEvent(i, 5), 1)
		}
	})
}
