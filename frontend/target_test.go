package frontend

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// unreachable are ways in which the front end does not reach the leader, while the nodes do.
var unreachable = map[string]reach{"cut off": cut, "silent": silent}

// relayDelay is how long it may take until a front end uses a relay. A poll of the leader has to
// fail first.
const relayDelay = members.PollInterval + members.PollTimeout + 2*writes.VoteTimeout

// Only the front end does not reach the leader. Batches are relayed without an election, until the
// front end reaches the leader again.
func TestLeaderReachesNodesOnly(t *testing.T) {
	for name, into := range unreachable {
		for _, nodes := range []int{3, 5} {
			t.Run(name, func(t *testing.T) {
				ready(t, nodes, func(h *harness) {
					h.must(addEvent(0, 5), 0)
					h.w.set(h.node(1), into)
					h.wantView(h.must(addEvent(1, 5), relayDelay), 5, 0)
					for i := range 20 {
						h.wantView(h.must(addEvent(2+i, 5), writes.VoteTimeout), 5, 0)
					}
					h.wantApplied(addEvent(1, 5), 1)
					h.wantApplied(addEvent(2, 5), 1)
					if forwarded := counterValue(t, h.core.metrics.Relayed); forwarded < 21 || forwarded > 25 {
						t.Errorf("%d batches were forwarded", forwarded)
					}
					if h.core.members.View().Leader.Name() != "n1" || h.w.term != 1 {
						t.Errorf("%s leads in term %d", h.core.members.View().Leader.Name(), h.w.term)
					}
					h.w.set(h.node(1), up)
					time.Sleep(2 * members.PollInterval)
					before := counterValue(t, h.core.metrics.Relayed)
					h.must(addEvent(30, 5), 0)
					if forwarded := counterValue(t, h.core.metrics.Relayed); forwarded != before {
						t.Error("the leader is there again, and a batch was forwarded")
					}
				})
			})
		}
	}
}

// A front end that has never reached the leader opens its session through a relay.
func TestFrontEndStartsWithoutTheLeader(t *testing.T) {
	for name, into := range unreachable {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.w.set(h.node(1), into)
				other := h.start("fe2")
				h.awaitReady(other)
				h.wantView(h.mustAt(other, addEvent(1, 5), relayDelay), 5, 0)
			})
		})
	}
}

// relayFaults are the ways in which a relay fails.
var relayFaults = map[string]proposal{
	"refuses": func(context.Context, []byte) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader, Leader: "n2"}
	},
	"is busy": func(context.Context, []byte) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
	},
	"is of an older version": func(context.Context, []byte) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.UnknownOutcome}
	},
	"hangs": func(ctx context.Context, _ []byte) (batchReply, error) {
		<-ctx.Done()
		return batchReply{}, errGone
	},
	"pretends": func(context.Context, []byte) (batchReply, error) {
		return cluster.BatchReply{Vote: cluster.Vote{Node: "n2", Incarnation: 1, Index: 1 << 60}}, nil
	},
}

// A relay fails. The front end uses another one for this batch and all later ones.
func TestRelayFails(t *testing.T) {
	for name, forward := range relayFaults {
		for unreached, into := range unreachable {
			t.Run(name+", leader "+unreached, func(t *testing.T) {
				ready(t, 5, func(h *harness) {
					h.w.setLies(h.node(2), lies{forward: forward})
					h.w.set(h.node(1), into)
					h.must(addEvent(0, 5), relayDelay+writes.LeaderTimeout)
					for i := range 10 {
						h.must(addEvent(1+i, 5), writes.VoteTimeout)
						h.wantApplied(addEvent(1+i, 5), 1)
					}
				})
			})
		}
	}
}

// A relay proposes other commands than it was given, or some before it is given any. The front end
// gives their results to no client, and uses another relay.
func TestRelayChangesBatches(t *testing.T) {
	for name, ahead := range map[string]uint64{"a batch": 0, "the next batch": 1, "a late batch": 1 << 40} {
		t.Run(name, func(t *testing.T) {
			ready(t, 5, func(h *harness) {
				h.must(addEvent(0, 5), 0)
				h.must(addEvent(1, 5), 0)
				relay := &fakeReplica{h.w, h.node(2).address}
				h.w.setLies(h.node(2), lies{forward: func(ctx context.Context, data []byte) (batchReply, error) {
					entry, err := cluster.DecodeEntry(data)
					if entry.Kind != cluster.BatchEntry || err != nil {
						return relay.forward(ctx, data)
					}
					entry.Batch.Number += ahead
					for i := range entry.Batch.Commands {
						entry.Batch.Commands[i].Event = testEvent(1)
						entry.Batch.Commands[i].Key += "other"
					}
					reply, err := relay.forward(ctx, cluster.AppendEntry(nil, &entry))
					if ahead > 0 {
						return relay.forward(ctx, data)
					}
					return reply, err
				}})
				h.w.set(h.node(1), cut)
				for customer := range 3 {
					booking := book(customer, 0)
					booking.Key = "mine"
					if reply := h.must(booking, relayDelay+writes.LeaderTimeout); reply.Result.Booking != testEvent(0) {
						t.Errorf("%+v", reply)
					}
				}
				h.wantView(h.must(getEvent(0), writes.VoteTimeout), 5, 3)
				synctest.Wait() // until the reports are sent
				if ahead > 1 {
					return // the nodes take the later batches for old ones, so the front end opens another session
				}
				if reports := h.node(3).reports; len(reports) == 0 || reports[0].Kind != cluster.WrongAnswerReport || ahead == 0 && reports[0].Node != "n2" {
					t.Errorf("%+v", reports)
				}
			})
		})
	}
}

// A relay fails while the front end opens its session.
func TestRelayFailsToRegister(t *testing.T) {
	for name, forward := range relayFaults {
		t.Run(name, func(t *testing.T) {
			ready(t, 5, func(h *harness) {
				h.w.setLies(h.node(2), lies{forward: forward})
				h.w.set(h.node(1), silent)
				other := h.start("fe2")
				time.Sleep(3 * time.Second)
				h.awaitReady(other)
				first := addEvent(0, 5)
				first.Key = "first" // without a key, its outcome may be unknown, because the session does not exist
				h.mustAt(other, first, writes.LeaderTimeout+writes.SessionTimeout)
				for i := range 10 {
					h.mustAt(other, addEvent(1+i, 5), writes.VoteTimeout)
				}
			})
		})
	}
}

// A relay falsely claims that it has relayed the registration. It relays later batches, which
// belong to no session then.
func TestRelayOpensNoSession(t *testing.T) {
	for _, takes := range []time.Duration{0, 200 * time.Millisecond} {
		ready(t, 5, func(h *harness) {
			h.w.setLies(h.node(2), lies{forward: func(ctx context.Context, entry []byte) (batchReply, error) {
				if decoded, err := cluster.DecodeEntry(entry); err == nil &&
					decoded.Kind == cluster.RegisterFrontEndEntry {
					return batchReply{}, nil
				}
				reply, err := (&fakeReplica{h.w, h.node(2).address}).forward(ctx, entry)
				time.Sleep(takes)
				return reply, err
			}})
			h.w.set(h.node(1), silent)
			other := h.start("fe2")
			time.Sleep(3 * time.Second)
			h.awaitReady(other)
			var clients sync.WaitGroup
			for client := range 4 {
				clients.Go(func() {
					for i := range 10 {
						h.mustAt(other, addEvent(client*10+i, 5), 2*takes+3*writes.VoteTimeout)
					}
				})
			}
			clients.Wait()
		})
	}
}

// A relay passes a batch on but claims that it has not, and no other node provides the results. The outcome is unknown.
func TestRelayDeniesABatch(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLies(h.node(3), lies{status: func(s *cluster.NodeStatus) { s.Leader = "" }})
		time.Sleep(2 * members.PollInterval)
		h.w.setLies(h.node(2), lies{forward: func(ctx context.Context, entry []byte) (batchReply, error) {
			_, _ = (&fakeReplica{h.w, h.node(2).address}).forward(ctx, entry)
			return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
		}, noVotes: true, noResults: true})
		h.w.set(h.node(1), silent)
		time.Sleep(relayDelay) // until the front end has stopped sending to the leader
		h.fails(addEvent(0, 5), dems.Indeterminate, requestDeadline)
		h.wantApplied(addEvent(0, 5), 1)
	})
}

// A front end that reaches the leader uses no relay, not even before its first poll has ended.
func TestNoRelayWhileTheLeaderAnswers(t *testing.T) {
	for first := range 20 {
		synctest.Test(t, func(t *testing.T) {
			h := &harness{t: t, w: newFakeCluster(t, 3)}
			defer h.stop()
			h.w.delayBy(rand.New(rand.NewPCG(uint64(first), 1)), 20*time.Millisecond)
			for _, n := range h.w.nodes {
				h.w.setLies(n, lies{forward: func(context.Context, []byte) (batchReply, error) {
					t.Errorf("%s was asked to relay an entry", n.id)
					return batchReply{}, errGone
				}})
			}
			h.core = h.start("fe1")
			h.awaitReady(h.core)
			h.must(addEvent(0, 5), time.Second)
		})
	}
}

// A node that knows no leader is not used as a relay.
func TestNodeWithoutALeaderIsNoRelay(t *testing.T) {
	ready(t, 5, func(h *harness) {
		asked := 0
		h.w.setLies(h.node(2), lies{status: func(s *cluster.NodeStatus) { s.Leader = "" },
			forward: func(context.Context, []byte) (batchReply, error) {
				asked++
				return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader}
			}})
		time.Sleep(2 * members.PollInterval)
		h.w.set(h.node(1), silent)
		h.must(addEvent(0, 5), relayDelay)
		before := counterValue(t, h.core.metrics.Suspicions)
		for i := range 20 {
			h.must(addEvent(1+i, 5), writes.VoteTimeout)
		}
		if after := counterValue(t, h.core.metrics.Suspicions); asked > 0 || after != before {
			t.Errorf("asked %d times, %d suspicions", asked, after-before)
		}
	})
}

// A relay votes for wrong results. It has one vote like every other node.
func TestRelayLies(t *testing.T) {
	ready(t, 5, func(h *harness) {
		h.w.setLies(h.node(2), lies{results: func(_ int, result *dems.Result) { result.Sequence += 1000 }})
		h.w.set(h.node(1), silent)
		h.must(addEvent(0, 5), relayDelay)
		for i := range 10 {
			reply := h.must(addEvent(1+i, 5), writes.VoteTimeout)
			if reply.Sequence >= 1000 || reply.Agreeing < 3 {
				t.Errorf("%+v", reply)
			}
		}
	})
}
