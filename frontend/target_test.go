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

// In these tests, a relay is a follower that forwards proposals to the leader n1, which the front end cannot reach. The
// front end tries n2 first.

// unreachable are ways in which the front end does not reach the leader, while the nodes do.
var unreachable = map[string]reach{"cut off": disconnected, "silent": silent}

// relayDelay is how long it may take until a front end uses a relay. A poll of the leader has to
// fail first.
const relayDelay = members.PollInterval + members.PollTimeout + 2*writes.VoteTimeout

// Only the front end does not reach the leader. Batches are relayed without an election, until the
// front end reaches the leader again.
func TestLeaderReachesNodesOnly(t *testing.T) {
	for name, failure := range unreachable {
		for _, nodes := range []int{3, 5} {
			t.Run(name, func(t *testing.T) {
				withReadyFrontEnd(t, nodes, func(h *harness) {
					h.mustSucceed(addEvent(0, 5), immediately)
					h.fake.setReach(h.node(1), failure)
					h.wantEvent(h.mustSucceed(addEvent(1, 5), relayDelay), seatCount{capacity: 5})
					for i := range 20 {
						h.wantEvent(h.mustSucceed(addEvent(2+i, 5), writes.VoteTimeout), seatCount{capacity: 5})
					}
					h.wantTimesExecuted(addEvent(1, 5), 1)
					h.wantTimesExecuted(addEvent(2, 5), 1)
					// There were 1 + 20 writes since the leader was cut off, and a few may have been proposed twice.
					if forwarded := counterValue(t, h.core.metrics.Relayed); forwarded < 21 || forwarded > 25 {
						t.Errorf("%d batches were forwarded", forwarded)
					}
					if h.core.members.View().Leader.Name() != "n1" || h.fake.term != 1 {
						t.Errorf("%s leads in term %d", h.core.members.View().Leader.Name(), h.fake.term)
					}
					h.fake.setReach(h.node(1), up)
					waitForPolls()
					before := counterValue(t, h.core.metrics.Relayed)
					h.mustSucceed(addEvent(30, 5), immediately)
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
	for name, failure := range unreachable {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.setReach(h.node(1), failure)
				other := h.start("fe2")
				h.awaitReady(other)
				h.wantEvent(h.mustSucceedAt(other, addEvent(1, 5), relayDelay), seatCount{capacity: 5})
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
	"reports an unknown outcome": func(context.Context, []byte) (batchReply, error) {
		return batchReply{}, &cluster.ReplicaError{Kind: cluster.UnknownOutcome}
	},
	"hangs": func(ctx context.Context, _ []byte) (batchReply, error) {
		<-ctx.Done()
		return batchReply{}, errConnectionLost
	},
	"pretends": func(context.Context, []byte) (batchReply, error) {
		return cluster.BatchReply{Vote: cluster.Vote{Node: "n2", Incarnation: 1, Index: 1 << 60}}, nil
	},
}

// A relay fails. The front end uses another one for this batch and all later ones.
func TestRelayFails(t *testing.T) {
	for name, forward := range relayFaults {
		for unreached, failure := range unreachable {
			t.Run(name+", leader "+unreached, func(t *testing.T) {
				withReadyFrontEnd(t, 5, func(h *harness) {
					h.fake.setLies(h.node(2), lies{forward: forward})
					h.fake.setReach(h.node(1), failure)
					h.mustSucceed(addEvent(0, 5), relayDelay+writes.LeaderTimeout)
					for i := range 10 {
						h.mustSucceed(addEvent(1+i, 5), writes.VoteTimeout)
						h.wantTimesExecuted(addEvent(1+i, 5), 1)
					}
				})
			})
		}
	}
}

// A relay proposes other commands than it was given, or some before it is given any. The front end
// gives their results to no client, and uses another relay.
func TestRelayChangesBatches(t *testing.T) {
	// ahead is by how much the forged batch's number exceeds that of the real one.
	for name, ahead := range map[string]uint64{"a batch": 0, "the next batch": 1, "a late batch": 1 << 40} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 5, func(h *harness) {
				h.mustSucceed(addEvent(0, 5), immediately)
				h.mustSucceed(addEvent(1, 5), immediately)
				relay := &fakeReplica{cluster: h.fake, address: h.node(2).address}
				h.fake.setLies(h.node(2), lies{forward: func(ctx context.Context, data []byte) (batchReply, error) {
					entry, err := cluster.DecodeEntry(data)
					if entry.Kind != cluster.BatchEntry || err != nil {
						return relay.forward(ctx, data)
					}
					// The forged batch books event 1 instead of event 0. If it has another number, the real one
					// follows.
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
				h.fake.setReach(h.node(1), disconnected)
				for customer := range 3 {
					booking := book(customer, 0)
					booking.Key = "mine"
					if reply := h.mustSucceed(booking, relayDelay+writes.LeaderTimeout); reply.Result.Booking != testEvent(0) {
						t.Errorf("%+v", reply)
					}
				}
				h.wantEvent(h.mustSucceed(getEvent(0), writes.VoteTimeout), seatCount{capacity: 5, booked: 3})
				synctest.Wait() // until the reports are sent
				if ahead > 1 {
					return // the nodes take the later batches for old ones, so the front end opens another session
				}
				// The forgery is reported. If it has replaced the very batch that n2 was given, the report is about n2.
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
			withReadyFrontEnd(t, 5, func(h *harness) {
				h.fake.setLies(h.node(2), lies{forward: forward})
				h.fake.setReach(h.node(1), silent)
				other := h.start("fe2")
				time.Sleep(3 * time.Second) // longer than SessionTimeout, so fe2 can get past a failed attempt
				h.awaitReady(other)
				first := addEvent(0, 5)
				first.Key = "first" // without a key, its outcome may be unknown, because the session does not exist
				h.mustSucceedAt(other, first, writes.LeaderTimeout+writes.SessionTimeout)
				for i := range 10 {
					h.mustSucceedAt(other, addEvent(1+i, 5), writes.VoteTimeout)
				}
			})
		})
	}
}

// A relay falsely claims that it has relayed the registration. It relays later batches, which
// belong to no session then.
func TestRelayOpensNoSession(t *testing.T) {
	for _, forwardTime := range []time.Duration{0, 200 * time.Millisecond} {
		withReadyFrontEnd(t, 5, func(h *harness) {
			h.fake.setLies(h.node(2), lies{forward: func(ctx context.Context, entry []byte) (batchReply, error) {
				if decoded, err := cluster.DecodeEntry(entry); err == nil &&
					decoded.Kind == cluster.RegisterFrontEndEntry {
					return batchReply{}, nil
				}
				reply, err := (&fakeReplica{cluster: h.fake, address: h.node(2).address}).forward(ctx, entry)
				time.Sleep(forwardTime)
				return reply, err
			}})
			h.fake.setReach(h.node(1), silent)
			other := h.start("fe2")
			time.Sleep(3 * time.Second) // longer than SessionTimeout, so fe2 can get past a failed attempt
			h.awaitReady(other)
			var clients sync.WaitGroup
			for client := range 4 {
				clients.Go(func() {
					for i := range 10 {
						// A write may wait for the batch before it, and then for its own. Each client has 10 events.
						h.mustSucceedAt(other, addEvent(client*10+i, 5), 2*forwardTime+3*writes.VoteTimeout)
					}
				})
			}
			clients.Wait()
		})
	}
}

// A relay passes a batch on but claims that it has not, and no other node provides the results. The outcome is unknown.
func TestRelayDeniesABatch(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		// n3 claims to know no leader, which leaves n2 as the only relay.
		h.fake.setLies(h.node(3), lies{status: func(s *cluster.NodeStatus) { s.Leader = "" }})
		waitForPolls()
		h.fake.setLies(h.node(2), lies{forward: func(ctx context.Context, entry []byte) (batchReply, error) {
			_, _ = (&fakeReplica{cluster: h.fake, address: h.node(2).address}).forward(ctx, entry)
			return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
		}, noVotes: true, noResults: true})
		h.fake.setReach(h.node(1), silent)
		time.Sleep(relayDelay) // until the front end has stopped sending to the leader
		h.mustFail(addEvent(0, 5), dems.Indeterminate, requestDeadline)
		h.wantTimesExecuted(addEvent(0, 5), 1)
	})
}

// A front end that reaches the leader uses no relay, not even before its first poll has ended.
func TestNoRelayWhileTheLeaderAnswers(t *testing.T) {
	for seed := range 20 {
		synctest.Test(t, func(t *testing.T) {
			h := &harness{t: t, fake: newFakeCluster(t, 3)}
			defer h.stop()
			h.fake.delayBy(rand.New(rand.NewPCG(uint64(seed), 1)), 20*time.Millisecond)
			for _, n := range h.fake.nodes {
				h.fake.setLies(n, lies{forward: func(context.Context, []byte) (batchReply, error) {
					t.Errorf("%s was asked to relay an entry", n.id)
					return batchReply{}, errConnectionLost
				}})
			}
			h.core = h.start("fe1")
			h.awaitReady(h.core)
			h.mustSucceed(addEvent(0, 5), time.Second)
		})
	}
}

// A node that knows no leader is not used as a relay.
func TestNodeWithoutALeaderIsNoRelay(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		asked := 0
		h.fake.setLies(h.node(2), lies{status: func(s *cluster.NodeStatus) { s.Leader = "" },
			forward: func(context.Context, []byte) (batchReply, error) {
				asked++
				return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotLeader}
			}})
		waitForPolls()
		h.fake.setReach(h.node(1), silent)
		h.mustSucceed(addEvent(0, 5), relayDelay)
		before := counterValue(t, h.core.metrics.Suspicions)
		for i := range 20 {
			h.mustSucceed(addEvent(1+i, 5), writes.VoteTimeout)
		}
		if after := counterValue(t, h.core.metrics.Suspicions); asked > 0 || after != before {
			t.Errorf("asked %d times, %d suspicions", asked, after-before)
		}
	})
}

// A relay votes for wrong results. It has one vote like every other node.
func TestRelayLies(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		h.fake.setLies(h.node(2), lies{results: func(_ int, result *dems.Result) { result.Sequence += 1000 }})
		h.fake.setReach(h.node(1), silent)
		h.mustSucceed(addEvent(0, 5), relayDelay)
		for i := range 10 {
			reply := h.mustSucceed(addEvent(1+i, 5), writes.VoteTimeout)
			if reply.Sequence >= 1000 || reply.Agreeing < 3 {
				t.Errorf("%+v", reply)
			}
		}
	})
}
