package frontend

import (
	"context"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// claims are the things that a node can do with an entry when it falsely claims to lead.
var claims = map[string]func(ctx context.Context, entry []byte, next proposal) (batchReply, error){
	"refuses": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: "n2"}
	},
	"names nobody": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader}
	},
	"hangs": func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
		<-ctx.Done()
		return batchReply{}, errGone
	},
	"breaks": func(context.Context, []byte, proposal) (batchReply, error) {
		return batchReply{}, errGone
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
	for name, claim := range claims {
		if name == "pretends" { // its results are wrong, which leaves no majority
			continue
		}
		for gone, into := range map[string]reach{"dead": dead, "hanging": hanging} {
			t.Run(name+", other "+gone, func(t *testing.T) {
				ready(t, 3, func(h *harness) {
					h.w.set(h.node(3), into)
					h.w.setLies(h.node(2), lies{propose: claim, status: claimToLead("n2")})
					time.Sleep(2 * members.PollInterval)
					slow := 0
					for i := range 100 {
						started := time.Now()
						h.wantView(h.must(addEvent(i, 5), writes.LeaderTimeout+4*writes.VoteTimeout), 5, 0)
						if time.Since(started) > writes.VoteTimeout {
							slow++
						}
						time.Sleep(300 * time.Millisecond)
					}
					if slow > 3 {
						t.Errorf("%d of 100 requests were slow", slow)
					}
				})
			})
		}
	}
}

// All nodes answer, but during an election only the liar claims to lead.
func TestFalseLeaderDuringAnElection(t *testing.T) {
	for name, claim := range claims {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.w.setLies(h.node(2), lies{propose: claim, status: claimToLead("n2")})
				h.w.suspendLeadership()
				time.Sleep(2 * members.PollInterval)
				result := h.background(addEvent(1, 5))
				time.Sleep(700 * time.Millisecond)
				h.w.elect(h.node(3))
				h.wantView(h.await(result, 800*time.Millisecond), 5, 0)
				h.wantApplied(addEvent(1, 5), 1)
				h.must(addEvent(2, 5), 0)
			})
		})
	}
}

// A front end can open its session while a node falsely claims to lead.
func TestSessionOpensDespiteAFalseLeader(t *testing.T) {
	for name, claim := range claims {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				if name != "pretends" { // its results are wrong, so the third node is needed
					h.w.set(h.node(3), dead)
				}
				h.w.setLies(h.node(2), lies{propose: claim, status: claimToLead("n2")})
				second := h.start("fe2")
				h.wantView(h.mustAt(second, addEvent(1, 5), 4*time.Second), 5, 0)
			})
		})
	}
}

func TestLostProposalIsSentAgain(t *testing.T) {
	ready(t, 3, func(h *harness) {
		lost := false
		h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			if !lost {
				lost = true
				<-ctx.Done()
				return batchReply{}, errGone
			}
			return next(ctx, entry)
		}})
		h.must(addEvent(1, 5), writes.LeaderTimeout+4*writes.VoteTimeout)
		h.wantApplied(addEvent(1, 5), 1)
	})
}

func TestFrequentElections(t *testing.T) {
	ready(t, 5, func(h *harness) {
		ctx, stop := context.WithCancel(context.Background())
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			for i := 1; ctx.Err() == nil; i++ {
				h.w.suspendLeadership()
				time.Sleep(7 * time.Millisecond)
				h.w.elect(h.w.nodes[i%5])
				time.Sleep(29 * time.Millisecond)
			}
		}()
		for i := range 100 {
			h.must(addEvent(i, 5), time.Second)
			time.Sleep(3 * time.Millisecond)
		}
		stop()
		<-stopped
		for i := range 100 {
			h.wantApplied(addEvent(i, 5), 1)
		}
	})
}
