package frontend

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

func TestMajorityAnswers(t *testing.T) {
	ready(t, 3, func(h *harness) {
		reply := h.must(addEvent(1, 2), 0)
		h.wantView(reply, 2, 0)
		if reply.Result.Outcome != dems.Created || reply.Asked != 3 || reply.Agreeing < 2 {
			t.Errorf("got %+v", reply)
		}
		if reply.Sequence != uint64(h.w.length()) {
			t.Errorf("sequence %d, the log has %d entries", reply.Sequence, h.w.length())
		}
		h.must(book(1, 1), 0)
		h.must(book(2, 1), 0)
		refused, err := h.do(book(3, 1))
		if err != nil || refused.Result.Code != dems.EventFull {
			t.Errorf("a refusal is a majority's answer too: %+v, %v", refused, err)
		}
		h.wantView(h.must(getEvent(1), 0), 2, 2)
	})
}

func TestWriteWithAFaultyNode(t *testing.T) {
	for name, fault := range map[string]func(h *harness){
		"dead":    func(h *harness) { h.w.set(h.node(3), dead) },
		"hanging": func(h *harness) { h.w.set(h.node(3), hanging) },
		"cut":     func(h *harness) { h.w.set(h.node(3), cut) },
		"lagging": func(h *harness) { h.w.setLagging(h.node(3), true) },
		"wrong":   func(h *harness) { h.w.setLies(h.node(3), lies{results: alterCapacity(1)}) },
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				fault(h)
				h.wantVotes(h.must(addEvent(1, 5), 0), 2, 3)
				for i := range 50 {
					h.must(book(i%5, 1+i/5), 0)
					if i%5 == 4 {
						h.must(addEvent(2+i/5, 5), 0)
					}
				}
			})
		})
	}
}

func TestHangingVoterDelaysNoWrite(t *testing.T) {
	ready(t, 5, func(h *harness) {
		h.w.set(h.node(4), hanging)
		h.w.setLagging(h.node(5), true)
		h.wantVotes(h.must(addEvent(1, 5), 0), 3, 5)
		h.wantVotes(h.must(getEvent(1), 0), 3, 5)
	})
}

func TestWrongLeader(t *testing.T) {
	for name, lie := range map[string]lies{
		"wrong results": {results: alterCapacity(7)},
		"other bytes": {bytes: func(reply *cluster.BatchReply) {
			reply.Results = append([]byte(nil), reply.Results[1:]...)
		}},
		"no bytes":       {bytes: func(reply *cluster.BatchReply) { reply.Results = nil }},
		"too many bytes": {bytes: func(reply *cluster.BatchReply) { reply.Results = make([]byte, 1<<20) }},
		"results of zero": {bytes: func(reply *cluster.BatchReply) {
			reply.Results = cluster.AppendResults(nil, nil)
		}},
		"wrong digest":     {vote: func(vote *cluster.Vote) { vote.Results[0]++ }},
		"huge index":       {vote: func(vote *cluster.Vote) { vote.Index = 1 << 60 }},
		"no digest":        {vote: func(vote *cluster.Vote) { vote.Results = cluster.Digest{} }},
		"another's name":   {vote: func(vote *cluster.Vote) { vote.Node = "n2" }},
		"hangs":            {propose: hangAfter},
		"loses the answer": {propose: loseAnswer},
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.w.setLies(h.node(1), lie)
				for i := range 20 {
					h.wantView(h.must(addEvent(i, 5), writes.VoteTimeout), 5, 0)
					h.wantApplied(addEvent(i, 5), 1)
					h.wantView(h.must(getEvent(i), 0), 5, 0)
				}
			})
		})
	}
}

// hangAfter accepts an entry and never replies.
func hangAfter(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
	_, _ = next(ctx, entry)
	<-ctx.Done()
	return batchReply{}, errGone
}

// loseAnswer accepts an entry and then breaks the connection.
func loseAnswer(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
	_, _ = next(ctx, entry)
	return batchReply{}, errGone
}

// The leader claims twice to have applied a batch that it has not taken. The batch is proposed
// again.
func TestLeaderOnlyClaimsToHaveApplied(t *testing.T) {
	ready(t, 3, func(h *harness) {
		times := 0
		h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			if times++; times <= 2 {
				return cluster.BatchReply{Vote: cluster.Vote{Node: "n1", Index: 77}, Results: []byte{0}}, nil
			}
			return next(ctx, entry)
		}})
		h.wantView(h.must(addEvent(1, 5), 3*writes.LeaderTimeout+200*time.Millisecond), 5, 0)
		h.wantApplied(addEvent(1, 5), 1)
	})
}

// The other voters are lagging. The batch is proposed again and executed once.
func TestVotesComeLate(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLagging(h.node(2), true)
		h.w.setLagging(h.node(3), true)
		result := h.background(addEvent(1, 5))
		time.Sleep(4 * time.Second)
		h.w.setLagging(h.node(2), false)
		h.wantView(h.await(result, 4*time.Second), 5, 0)
		h.wantApplied(addEvent(1, 5), 1)
	})
}

// If the cluster is slow, the timeout grows, so that the same batch is not proposed again every second.
func TestSlowCluster(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.eachNode(func(n *fakeNode) { h.w.setLagging(n, true) })
		result := h.background(addEvent(1, 5))
		time.Sleep(8 * time.Second)
		if ordered, _ := h.applied(addEvent(1, 5)); ordered > 4 {
			t.Errorf("ordered %d times", ordered)
		}
		h.eachNode(func(n *fakeNode) { h.w.setLagging(n, false) })
		h.await(result, 8*time.Second)
		h.wantApplied(addEvent(1, 5), 1)
	})
}

func TestLeaderDies(t *testing.T) {
	const election = 3 * time.Second
	for name, test := range map[string]struct {
		dies func(h *harness, result func() <-chan outcome) <-chan outcome
	}{
		"before the request": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.w.retire(h.node(1), dead)
			return send()
		}},
		"hanging before the request": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.w.retire(h.node(1), hanging)
			return send()
		}},
		"before the commit": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.w.set(h.node(2), cut)
			h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
				<-ctx.Done()
				return batchReply{}, errGone
			}})
			result := send()
			h.w.set(h.node(2), up)
			h.w.retire(h.node(1), dead)
			return result
		}},
		"after the commit, before applying": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			for _, n := range h.w.nodes {
				h.w.setLagging(n, true)
			}
			result := send()
			h.w.retire(h.node(1), hanging)
			h.w.setLagging(h.node(2), false)
			h.w.setLagging(h.node(3), false)
			return result
		}},
		"after applying, before answering": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.w.setLies(h.node(1), lies{propose: hangAfter})
			h.w.setLagging(h.node(2), true)
			h.w.setLagging(h.node(3), true)
			result := send()
			h.w.retire(h.node(1), dead)
			h.w.setLagging(h.node(2), false)
			h.w.setLagging(h.node(3), false)
			return result
		}},
		"after answering": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.w.setLagging(h.node(2), true)
			h.w.setLagging(h.node(3), true)
			result := send()
			h.w.retire(h.node(1), dead)
			h.w.setLagging(h.node(2), false)
			h.w.setLagging(h.node(3), false)
			return result
		}},
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				result := test.dies(h, func() <-chan outcome {
					result := h.background(addEvent(1, 5))
					synctest.Wait()
					return result
				})
				time.Sleep(election)
				h.w.elect(h.node(2))
				h.wantView(h.await(result, election+100*time.Millisecond), 5, 0)
				h.wantApplied(addEvent(1, 5), 1)
				h.must(book(1, 1), 50*time.Millisecond)
			})
		})
	}
}

// The leader commits a batch and hangs, so the next leader commits it again. The votes are on both
// entries, but the results come only with those on the second one.
func TestBatchIsCommittedTwice(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLies(h.node(1), lies{noVotes: true, noResults: true,
			propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
				_, _ = next(ctx, entry)
				h.w.retire(h.node(1), hanging)
				h.w.change(func() { h.w.append(entry) })
				h.w.elect(h.node(2))
				<-ctx.Done()
				return batchReply{}, errGone
			}})
		for i := range 5 {
			h.wantView(h.must(addEvent(i, 5), writes.FirstDeadline+2*writes.VoteTimeout), 5, 0)
			h.wantApplied(addEvent(i, 5), 1)
		}
	})
}

// An entry that a leader could not commit is committed by the next leader or lost. The command is
// executed once in both cases.
func TestLeaderIsReplacedWithABatchInProgress(t *testing.T) {
	for name, keep := range map[string]bool{"kept": true, "lost": false} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.w.change(func() { h.w.keepPending = keep })
				h.w.set(h.node(2), hanging)
				h.w.set(h.node(3), dead)
				result := h.background(addEvent(1, 5))
				time.Sleep(time.Second)
				h.w.retire(h.node(1), dead)
				h.w.set(h.node(2), up)
				h.w.set(h.node(3), up)
				h.w.elect(h.node(3))
				h.wantView(h.await(result, 1200*time.Millisecond), 5, 0)
				h.wantApplied(addEvent(1, 5), 1)
			})
		})
	}
}

func TestNoLeader(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.suspendLeadership()
		var results []<-chan outcome
		for i := range 10 {
			results = append(results, h.background(addEvent(i, 5)))
		}
		for _, result := range results {
			h.awaitCode(result, dems.Unavailable)
		}
		// Commands that were reported as not applied are not applied later.
		h.w.elect(h.node(2))
		h.must(addEvent(100, 5), 50*time.Millisecond)
		for i := range 10 {
			h.wantApplied(addEvent(i, 5), 0)
		}
	})
}

// If every leader rejects a command, it was certainly not applied.
func TestEveryLeaderRefuses(t *testing.T) {
	for name, kind := range map[string]cluster.ReplicaErrorKind{
		"not leader": cluster.NotLeader, "not applied": cluster.NotApplied, "bad request": cluster.BadRequest,
	} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.w.setLies(h.node(1), lies{propose: func(context.Context, []byte, proposal) (batchReply, error) {
					return batchReply{}, &cluster.ReplicaError{Kind: kind, Leader: "n1"}
				}})
				h.fails(addEvent(1, 5), dems.Unavailable, requestDeadline)
				h.w.setLies(h.node(1), lies{})
				h.must(addEvent(2, 5), 50*time.Millisecond)
				h.wantApplied(addEvent(1, 5), 0)
			})
		})
	}
}

// The leader appends a batch of two commands, but claims that it has rejected it. One request is abandoned, so the
// batch is proposed again without it. The nodes execute the first variant, and the remaining request must get the right
// one of its two results.
func TestLeaderDeniesABatch(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.suspendLeadership()
		time.Sleep(2 * members.PollInterval)
		ctx, cancel := context.WithCancel(context.Background())
		given := make(chan error, 1)
		go func() { _, err := h.core.Do(ctx, addEvent(1, 5)); given <- err }()
		kept := h.background(addEvent(2, 5))
		synctest.Wait()
		for _, n := range h.w.nodes {
			h.w.setLies(n, lies{noVotes: true, noResults: true})
		}
		denied := make(chan struct{})
		h.w.setLies(h.node(1), lies{noVotes: true, noResults: true,
			propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
				select {
				case <-denied:
					return next(ctx, entry)
				default:
				}
				_, _ = next(ctx, entry)
				close(denied)
				return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
			}})
		h.w.elect(h.node(1))
		<-denied
		synctest.Wait()
		cancel()
		if err := <-given; dems.CodeOf(err) != dems.Unavailable { // the leader has claimed to reject it
			t.Errorf("got %v", err)
		}
		time.Sleep(2 * members.RetryPause)
		h.w.setLies(h.node(2), lies{})
		reply := h.await(kept, requestDeadline)
		equal(t, testEvent(2), reply.Result.Event.Key)
		h.wantApplied(addEvent(2, 5), 1)
	})
}

func TestOutcomeIsUnknown(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.set(h.node(2), dead)
		h.w.set(h.node(3), hanging)
		h.fails(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		h.w.set(h.node(2), up) // now both commands are committed
		h.must(addEvent(2, 5), time.Second)
		h.wantApplied(addEvent(1, 5), 1)
	})
}

func TestKeyRevealsTheOutcome(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLagging(h.node(2), true)
		h.w.setLagging(h.node(3), true)
		command := keyed(addEvent(1, 5), "k")
		h.fails(command, dems.Indeterminate, requestDeadline)
		h.w.setLagging(h.node(2), false)
		reply := h.must(command, time.Second)
		if !reply.Result.Replayed {
			t.Errorf("got %+v, want the stored result", reply)
		}
	})
}

func TestNoMajority(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLies(h.node(2), lies{results: alterCapacity(1)})
		h.w.setLies(h.node(3), lies{results: alterCapacity(2)})
		h.fails(addEvent(1, 5), dems.NoMajority, writes.VoteTimeout)
		h.w.setLies(h.node(3), lies{})
		h.must(addEvent(2, 5), 0)
	})
}

// A node votes and does not return its results. The batch is decided without them.
func TestNoMajorityWithoutResults(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.setLies(h.node(2), lies{results: alterCapacity(1), noResults: true})
		h.w.setLies(h.node(3), lies{results: alterCapacity(2)})
		h.fails(addEvent(1, 5), dems.NoMajority, writes.LeaderTimeout+2*writes.VoteTimeout)
	})
}

// Two nodes that are wrong about different commands leave a majority for every command.
func TestSplitVoteIsDecidedPerCommand(t *testing.T) {
	ready(t, 3, func(h *harness) {
		wrongAt := func(place int) func(int, *dems.Result) {
			return func(command int, result *dems.Result) {
				if command == place {
					result.Event.Capacity++
				}
			}
		}
		// The first command is proposed alone while the next three wait.
		old := h.w.suspendLeadership()
		results := []<-chan outcome{h.background(addEvent(1, 5))}
		synctest.Wait()
		for i := 2; i <= 4; i++ {
			results = append(results, h.background(addEvent(i, 5)))
			synctest.Wait()
		}
		h.w.setLies(h.node(1), lies{results: wrongAt(0)})
		h.w.setLies(h.node(2), lies{results: wrongAt(1)})
		h.w.elect(old)
		for i, result := range results {
			reply := h.await(result, time.Second)
			h.wantView(reply, 5, 0)
			if i == 0 || reply.Agreeing != 2 {
				continue
			}
			h.wantVotes(reply, 2, 3)
		}
	})
}
