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

// Time limits of 50 to 200 ms beyond an election allow for the polls with which the front end finds the new leader.

func TestMajorityAnswers(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		reply := h.mustSucceed(addEvent(1, 2), immediately)
		h.wantEvent(reply, seatCount{capacity: 2})
		if reply.Result.Outcome != dems.Created || reply.Asked != 3 || reply.Agreeing < 2 {
			t.Errorf("got %+v", reply)
		}
		if reply.Sequence != uint64(h.fake.logLength()) {
			t.Errorf("sequence %d, the log has %d entries", reply.Sequence, h.fake.logLength())
		}
		h.mustSucceed(book(1, 1), immediately)
		h.mustSucceed(book(2, 1), immediately)
		refused, err := h.do(book(3, 1))
		if err != nil || refused.Result.Code != dems.EventFull {
			t.Errorf("a refusal is a majority's answer too: %+v, %v", refused, err)
		}
		h.wantEvent(h.mustSucceed(getEvent(1), immediately), seatCount{capacity: 2, booked: 2})
	})
}

func TestWriteWithAFaultyNode(t *testing.T) {
	for name, fault := range map[string]func(h *harness){
		"dead":    func(h *harness) { h.fake.setReach(h.node(3), dead) },
		"hanging": func(h *harness) { h.fake.setReach(h.node(3), hanging) },
		"cut":     func(h *harness) { h.fake.setReach(h.node(3), disconnected) },
		"lagging": func(h *harness) { h.fake.setLagging(h.node(3), true) },
		"wrong":   func(h *harness) { h.fake.setLies(h.node(3), lies{results: alterCapacity(1)}) },
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				fault(h)
				h.wantVotes(h.mustSucceed(addEvent(1, 5), immediately), voteCount{agreeing: 2, asked: 3})
				// Five customers fill ten events of 5 seats, one after another.
				for i := range 50 {
					h.mustSucceed(book(i%5, 1+i/5), immediately)
					if i%5 == 4 {
						h.mustSucceed(addEvent(2+i/5, 5), immediately)
					}
				}
			})
		})
	}
}

func TestHangingVoterDelaysNoWrite(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		h.fake.setReach(h.node(4), hanging)
		h.fake.setLagging(h.node(5), true)
		h.wantVotes(h.mustSucceed(addEvent(1, 5), immediately), voteCount{agreeing: 3, asked: 5})
		h.wantVotes(h.mustSucceed(getEvent(1), immediately), voteCount{agreeing: 3, asked: 5})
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
		"hangs":            {propose: commitAndHang},
		"loses the answer": {propose: commitAndDisconnect},
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.setLies(h.node(1), lie)
				for i := range 20 {
					h.wantEvent(h.mustSucceed(addEvent(i, 5), writes.VoteTimeout), seatCount{capacity: 5})
					h.wantTimesExecuted(addEvent(i, 5), 1)
					h.wantEvent(h.mustSucceed(getEvent(i), immediately), seatCount{capacity: 5})
				}
			})
		})
	}
}

// commitAndHang accepts an entry and never replies.
func commitAndHang(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
	_, _ = next(ctx, entry)
	<-ctx.Done()
	return batchReply{}, errConnectionLost
}

// commitAndDisconnect accepts an entry and then breaks the connection.
func commitAndDisconnect(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
	_, _ = next(ctx, entry)
	return batchReply{}, errConnectionLost
}

// The leader claims twice to have applied a batch that it has not taken. The batch is proposed
// again.
func TestLeaderOnlyClaimsToHaveApplied(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		times := 0
		h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			if times++; times <= 2 {
				return cluster.BatchReply{Vote: cluster.Vote{Node: "n1", Index: 77}, Results: []byte{0}}, nil // invented
			}
			return next(ctx, entry)
		}})
		// The first attempt times out after LeaderTimeout, and the second after twice that.
		h.wantEvent(h.mustSucceed(addEvent(1, 5), 3*writes.LeaderTimeout+200*time.Millisecond), seatCount{capacity: 5})
		h.wantTimesExecuted(addEvent(1, 5), 1)
	})
}

// The other voters are lagging. The batch is proposed again and executed once.
func TestVotesComeLate(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLagging(h.node(2), true)
		h.fake.setLagging(h.node(3), true)
		result := h.doInBackground(addEvent(1, 5))
		time.Sleep(4 * time.Second) // several times LeaderTimeout
		h.fake.setLagging(h.node(2), false)
		h.wantEvent(h.awaitSuccess(result, 4*time.Second), seatCount{capacity: 5})
		h.wantTimesExecuted(addEvent(1, 5), 1)
	})
}

// If the cluster is slow, the timeout grows, so that the same batch is not proposed again every second.
func TestSlowCluster(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.eachNode(func(n *fakeNode) { h.fake.setLagging(n, true) })
		result := h.doInBackground(addEvent(1, 5))
		time.Sleep(8 * time.Second)
		if logged, _ := h.countInLog(addEvent(1, 5)); logged > 4 { // the timeout doubles: at the seconds 0, 1, 3 and 7
			t.Errorf("the batch is in the log %d times", logged)
		}
		h.eachNode(func(n *fakeNode) { h.fake.setLagging(n, false) })
		h.awaitSuccess(result, 8*time.Second)
		h.wantTimesExecuted(addEvent(1, 5), 1)
	})
}

func TestLeaderDies(t *testing.T) {
	const election = 3 * time.Second
	for name, test := range map[string]struct {
		// dies makes the leader fail before or after it calls send, which starts a write. It returns what send returns.
		dies func(h *harness, send func() <-chan outcome) <-chan outcome
	}{
		"before the request": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.fake.failLeader(h.node(1), dead)
			return send()
		}},
		"hanging before the request": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.fake.failLeader(h.node(1), hanging)
			return send()
		}},
		"before the commit": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.fake.setReach(h.node(2), disconnected) // the front end also loses its connection to the next leader for a moment
			h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
				<-ctx.Done()
				return batchReply{}, errConnectionLost
			}})
			result := send()
			h.fake.setReach(h.node(2), up)
			h.fake.failLeader(h.node(1), dead)
			return result
		}},
		"after the commit, before applying": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			for _, n := range h.fake.nodes {
				h.fake.setLagging(n, true)
			}
			result := send()
			h.fake.failLeader(h.node(1), hanging)
			h.fake.setLagging(h.node(2), false)
			h.fake.setLagging(h.node(3), false)
			return result
		}},
		"after applying, before answering": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.fake.setLies(h.node(1), lies{propose: commitAndHang})
			h.fake.setLagging(h.node(2), true)
			h.fake.setLagging(h.node(3), true)
			result := send()
			h.fake.failLeader(h.node(1), dead)
			h.fake.setLagging(h.node(2), false)
			h.fake.setLagging(h.node(3), false)
			return result
		}},
		"after answering": {func(h *harness, send func() <-chan outcome) <-chan outcome {
			h.fake.setLagging(h.node(2), true)
			h.fake.setLagging(h.node(3), true)
			result := send()
			h.fake.failLeader(h.node(1), dead)
			h.fake.setLagging(h.node(2), false)
			h.fake.setLagging(h.node(3), false)
			return result
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				result := test.dies(h, func() <-chan outcome {
					result := h.doInBackground(addEvent(1, 5))
					synctest.Wait()
					return result
				})
				time.Sleep(election)
				h.fake.elect(h.node(2))
				h.wantEvent(h.awaitSuccess(result, election+100*time.Millisecond), seatCount{capacity: 5})
				h.wantTimesExecuted(addEvent(1, 5), 1)
				h.mustSucceed(book(1, 1), 50*time.Millisecond)
			})
		})
	}
}

// The leader commits a batch and hangs, so the next leader commits it again. The votes are on both
// entries, but the results come only with those on the second one.
func TestBatchIsCommittedTwice(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(1), lies{noVotes: true, noResults: true,
			propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
				_, _ = next(ctx, entry)
				h.fake.failLeader(h.node(1), hanging)
				h.fake.change(func() { h.fake.append(entry) })
				h.fake.elect(h.node(2))
				<-ctx.Done()
				return batchReply{}, errConnectionLost
			}})
		for i := range 5 {
			h.wantEvent(h.mustSucceed(addEvent(i, 5), writes.FirstDeadline+2*writes.VoteTimeout), seatCount{capacity: 5})
			h.wantTimesExecuted(addEvent(i, 5), 1)
		}
	})
}

// An entry that a leader could not commit is committed by the next leader or lost. The command is
// executed once in both cases.
func TestLeaderIsReplacedWithABatchInProgress(t *testing.T) {
	for name, keep := range map[string]bool{"kept": true, "lost": false} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.change(func() { h.fake.keepPending = keep })
				h.fake.setReach(h.node(2), hanging)
				h.fake.setReach(h.node(3), dead)
				result := h.doInBackground(addEvent(1, 5))
				time.Sleep(time.Second)
				h.fake.failLeader(h.node(1), dead)
				h.fake.setReach(h.node(2), up)
				h.fake.setReach(h.node(3), up)
				h.fake.elect(h.node(3))
				h.wantEvent(h.awaitSuccess(result, time.Second+200*time.Millisecond), seatCount{capacity: 5})
				h.wantTimesExecuted(addEvent(1, 5), 1)
			})
		})
	}
}

func TestNoLeader(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.suspendLeadership()
		var results []<-chan outcome
		for i := range 10 {
			results = append(results, h.doInBackground(addEvent(i, 5)))
		}
		for _, result := range results {
			h.awaitCode(result, dems.Unavailable)
		}
		// Commands that were reported as not applied are not applied later.
		h.fake.elect(h.node(2))
		h.mustSucceed(addEvent(100, 5), 50*time.Millisecond)
		for i := range 10 {
			h.wantTimesExecuted(addEvent(i, 5), 0)
		}
	})
}

// If every leader rejects a command, it was certainly not applied.
func TestEveryLeaderRefuses(t *testing.T) {
	for name, kind := range map[string]cluster.ReplicaErrorKind{
		"not leader": cluster.NotLeader, "not applied": cluster.NotApplied, "bad request": cluster.BadRequest,
	} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.fake.setLies(h.node(1), lies{propose: func(context.Context, []byte, proposal) (batchReply, error) {
					return batchReply{}, &cluster.ReplicaError{Kind: kind, Leader: "n1"}
				}})
				h.mustFail(addEvent(1, 5), dems.Unavailable, requestDeadline)
				h.fake.setLies(h.node(1), lies{})
				h.mustSucceed(addEvent(2, 5), 50*time.Millisecond)
				h.wantTimesExecuted(addEvent(1, 5), 0)
			})
		})
	}
}

// The leader appends a batch of two commands, but claims that it has rejected it. One request is abandoned, so the
// batch is proposed again without it. The nodes execute the first variant, and the remaining request must get the right
// one of its two results.
func TestLeaderDeniesABatch(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.suspendLeadership() // so that both commands gather in one batch
		waitForPolls()
		ctx, cancel := context.WithCancel(context.Background())
		abandoned := make(chan error, 1)
		go func() { _, err := h.core.Do(ctx, addEvent(1, 5)); abandoned <- err }()
		kept := h.doInBackground(addEvent(2, 5))
		synctest.Wait()
		// Votes or results would show the front end that the batch was executed.
		for _, n := range h.fake.nodes {
			h.fake.setLies(n, lies{noVotes: true, noResults: true})
		}
		denied := make(chan struct{})
		h.fake.setLies(h.node(1), lies{noVotes: true, noResults: true,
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
		h.fake.elect(h.node(1))
		<-denied
		synctest.Wait()
		cancel()
		if err := <-abandoned; dems.CodeOf(err) != dems.Unavailable { // the leader has claimed to reject it
			t.Errorf("got %v", err)
		}
		time.Sleep(2 * members.RetryPause) // until the second variant has been proposed
		h.fake.setLies(h.node(2), lies{})
		reply := h.awaitSuccess(kept, requestDeadline)
		equal(t, testEvent(2), reply.Result.Event.Key)
		h.wantTimesExecuted(addEvent(2, 5), 1)
	})
}

func TestOutcomeIsUnknown(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setReach(h.node(2), dead)
		h.fake.setReach(h.node(3), hanging)
		h.mustFail(addEvent(1, 5), dems.Indeterminate, requestDeadline)
		h.fake.setReach(h.node(2), up) // now both commands are committed
		h.mustSucceed(addEvent(2, 5), time.Second)
		h.wantTimesExecuted(addEvent(1, 5), 1)
	})
}

func TestKeyRevealsTheOutcome(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLagging(h.node(2), true)
		h.fake.setLagging(h.node(3), true)
		command := withKey(addEvent(1, 5), "k")
		h.mustFail(command, dems.Indeterminate, requestDeadline)
		h.fake.setLagging(h.node(2), false)
		reply := h.mustSucceed(command, time.Second)
		if !reply.Result.Replayed {
			t.Errorf("got %+v, want the stored result", reply)
		}
	})
}

func TestNoMajority(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(2), lies{results: alterCapacity(1)})
		h.fake.setLies(h.node(3), lies{results: alterCapacity(2)})
		h.mustFail(addEvent(1, 5), dems.NoMajority, writes.VoteTimeout)
		h.fake.setLies(h.node(3), lies{})
		h.mustSucceed(addEvent(2, 5), immediately)
	})
}

// A node votes and does not return its results. The batch is decided without them.
func TestNoMajorityWithoutResults(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setLies(h.node(2), lies{results: alterCapacity(1), noResults: true})
		h.fake.setLies(h.node(3), lies{results: alterCapacity(2)})
		h.mustFail(addEvent(1, 5), dems.NoMajority, writes.LeaderTimeout+2*writes.VoteTimeout)
	})
}

// Two nodes that are wrong about different commands leave a majority for every command.
func TestSplitVoteIsDecidedPerCommand(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		wrongAt := func(position int) func(int, *dems.Result) {
			return func(command int, result *dems.Result) {
				if command == position {
					result.Event.Capacity++
				}
			}
		}
		old := h.fake.suspendLeadership() // so that the commands gather in one batch
		waitForPolls()
		var results []<-chan outcome
		for i := 1; i <= 4; i++ {
			results = append(results, h.doInBackground(addEvent(i, 5)))
			synctest.Wait()
		}
		h.fake.setLies(h.node(1), lies{results: wrongAt(0)})
		h.fake.setLies(h.node(2), lies{results: wrongAt(1)})
		h.fake.elect(old)
		for i, agreeing := range []int{2, 2, 3, 3} { // n1 is outvoted on the first command, and n2 on the second
			reply := h.awaitSuccess(results[i], time.Second)
			h.wantEvent(reply, seatCount{capacity: 5})
			h.wantVotes(reply, voteCount{agreeing: agreeing, asked: 3})
		}
	})
}
