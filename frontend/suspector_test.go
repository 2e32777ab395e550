package frontend

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// A suspicion is a front end's message to the other voters that the leader does not respond in time. They then check the
// leader themselves, and elect another one.

// electionTime is how long the fake nodes take from a suspicion to a new leader.
const electionTime = 20 * time.Millisecond

// actOnSuspicions makes the fake nodes act on suspicions. If the leader has really failed, the first node that is told
// becomes the leader after a delay, which stands for the probe and the election.
func (h *harness) actOnSuspicions(takes time.Duration) {
	h.fake.change(func() {
		electing := uint64(0) // the term whose leader is already being replaced
		h.fake.suspected = func(n *fakeNode, suspicion cluster.Suspicion) {
			hasFailed := h.fake.leader == nil || h.fake.leader.reach != up || h.fake.leader.lies.propose != nil
			if suspicion.Term != h.fake.term || electing == h.fake.term || !hasFailed {
				return
			}
			electing = h.fake.term
			time.AfterFunc(takes, func() { h.fake.elect(n) })
		}
	})
}

// The goal for a real cluster is a median of at most 150 ms from the death of the leader to the next acknowledged
// write. Fake nodes need no time to work, so here the median has to be within 100 ms, and every pause within 150.
// Messages take up to 2 ms, and 8 clients write all the time. No request fails.
func TestLeaderDiesUnderLoad(t *testing.T) {
	for name, failure := range map[string]reach{"killed": dead, "stopped": hanging, "cut off": disconnected} {
		t.Run(name, func(t *testing.T) {
			var pauses []time.Duration
			for seed := range uint64(5) {
				synctest.Test(t, func(t *testing.T) { pauses = append(pauses, writePause(t, seed, failure)) })
			}
			slices.Sort(pauses)
			t.Logf("pauses: %v", pauses)
			if median, most := pauses[len(pauses)/2], pauses[len(pauses)-1]; median > 100*time.Millisecond ||
				most > 150*time.Millisecond {
				t.Errorf("the pause is %v at the median and %v at the most", median, most)
			}
		})
	}
}

// writePause returns the longest time without an acknowledged write around the leader's death.
func writePause(t *testing.T, seed uint64, failure reach) time.Duration {
	h := &harness{t: t, fake: newFakeCluster(t, 3)}
	defer h.stop()
	h.fake.delayBy(rand.New(rand.NewPCG(seed, 1)), 2*time.Millisecond)
	h.core = h.start("fe1")
	h.awaitReady(h.core)
	h.actOnSuspicions(electionTime)
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	var mu sync.Mutex
	var last time.Time
	var longest time.Duration
	for client := range 8 {
		clients.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				h.mustSucceed(addEvent(client*25+i%25, 5), time.Second) // each client has 25 events of its own
				mu.Lock()
				if now := time.Now(); !last.IsZero() {
					longest = max(longest, now.Sub(last))
				}
				last = time.Now()
				mu.Unlock()
			}
		})
	}
	time.Sleep(200*time.Millisecond + time.Duration(seed)*777*time.Microsecond) // each seed hits a batch at another stage
	h.fake.setReach(h.node(1), failure)
	time.Sleep(300 * time.Millisecond) // twice the longest pause that is allowed
	stop()
	clients.Wait()
	if suspicions := counterValue(t, h.core.metrics.Suspicions); suspicions < 1 || suspicions > 2 { // it may be repeated once
		t.Errorf("%d suspicions", suspicions)
	}
	return longest
}

// The leader accepts no entries, but responds to all other calls.
func TestLeaderIgnoresProposals(t *testing.T) {
	for _, name := range []string{"hangs", "breaks"} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				h.actOnSuspicions(electionTime)
				h.mustSucceed(addEvent(1, 5), immediately)
				h.fake.setLies(h.node(1), lies{propose: proposalFaults[name]})
				h.wantEvent(h.mustSucceed(addEvent(2, 5), writes.FirstDeadline+2*electionTime), seatCount{capacity: 5})
				h.wantTimesExecuted(addEvent(2, 5), 1)
				h.wantEvent(h.mustSucceed(addEvent(3, 5), immediately), seatCount{capacity: 5})
			})
		})
	}
}

// The leader is cut off from the other nodes after it has committed a batch. It answers, but they
// do not vote.
func TestLeaderAnswersAndNobodyVotes(t *testing.T) {
	withoutFrontEnd(t, func(h *harness) {
		const message = time.Millisecond // how long each takes; the time limits allow for a generous number of them
		h.fake.delay = func() time.Duration { return message }
		h.core = h.start("fe1")
		h.awaitReady(h.core)
		h.mustSucceed(addEvent(1, 5), 10*message)
		h.fake.setLagging(h.node(2), true)
		h.fake.setLagging(h.node(3), true)
		var once sync.Once
		h.fake.change(func() {
			h.fake.suspected = func(*fakeNode, cluster.Suspicion) {
				once.Do(func() {
					time.AfterFunc(electionTime, func() {
						h.fake.elect(h.node(2))
						h.fake.setLagging(h.node(2), false)
						h.fake.setLagging(h.node(3), false)
					})
				})
			}
		})
		// The front end waits four times as long for votes as for the leader's reply, before it suspects the leader.
		h.wantEvent(h.mustSucceed(addEvent(2, 5), 4*writes.MinDeadline+electionTime+20*message), seatCount{capacity: 5})
		h.wantTimesExecuted(addEvent(2, 5), 1)
		h.wantEvent(h.mustSucceed(addEvent(3, 5), 20*message), seatCount{capacity: 5})
	})
}

// The leader is killed, and restarts before its peers notice.
func TestLeaderRestartsAtOnce(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.actOnSuspicions(electionTime)
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.suspendLeadership()
		for number := 2; number <= 3; number++ {
			h.fake.setLies(h.node(number), lies{status: func(status *cluster.NodeStatus) {
				if status.Leader == "" {
					status.Leader = "n1"
				}
			}})
		}
		h.wantEvent(h.mustSucceed(addEvent(2, 5), 2*electionTime), seatCount{capacity: 5})
		h.wantTimesExecuted(addEvent(2, 5), 1)
	})
}

// All other voters get a suspicion, with the term, but at most one every writes.SuspicionPause.
func TestVotersGetSuspicions(t *testing.T) {
	withReadyFrontEnd(t, 5, func(h *harness) {
		h.fake.change(func() { h.fake.members[4].Suffrage = cluster.Nonvoter; h.fake.reconfigure() })
		h.fake.elect(h.node(2))
		waitForPolls()
		h.mustSucceed(addEvent(1, 5), immediately)
		h.fake.setReach(h.node(2), hanging)
		started := time.Now()
		result := h.doInBackground(addEvent(2, 5))
		// Time for four suspicions: the first after FirstDeadline, and another after each pause.
		time.Sleep(writes.FirstDeadline + 3*writes.SuspicionPause + time.Millisecond)
		h.fake.failLeader(h.node(2), dead)
		h.fake.elect(h.node(3))
		h.awaitSuccess(result, time.Since(started)+20*time.Millisecond)
		h.fake.mu.Lock()
		defer h.fake.mu.Unlock()
		for i, n := range h.fake.nodes {
			var want []cluster.Suspicion
			if i != 1 && i != 4 { // neither the leader n2 nor the nonvoter n5
				want = slices.Repeat([]cluster.Suspicion{{Leader: "n2", Term: 2}}, 4)
			}
			equal(t, want, n.suspects)
		}
	})
}

// A leader that hangs is suspected again and again, but not too often.
func TestSuspicionsAreLimited(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.fake.setReach(h.node(1), hanging)
		var results []<-chan outcome
		for i := range 8 {
			results = append(results, h.doInBackground(addEvent(i, 5)))
			time.Sleep(3 * time.Millisecond)
		}
		time.Sleep(time.Second)
		h.fake.mu.Lock()
		if suspicions := len(h.node(2).suspects); suspicions < 10 || suspicions > 20 { // SuspicionPause allows 20 a second
			t.Errorf("%d suspicions in a second", suspicions)
		}
		h.fake.mu.Unlock()
		h.fake.elect(h.node(2))
		for _, result := range results {
			h.awaitSuccess(result, 2*time.Second)
		}
		before := len(h.node(3).suspects)
		time.Sleep(time.Second)
		if now := len(h.node(3).suspects); now != before {
			t.Errorf("%d suspicions after the election", now-before)
		}
	})
}

// A leader that answers is never suspected, slow as it may be, once its slowness is known.
func TestSlowLeaderIsNotSuspected(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		replyTime := 10 * time.Millisecond
		var delay atomic.Int64
		h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			time.Sleep(time.Duration(delay.Load()))
			return next(ctx, entry)
		}})
		// The leader gets 10% slower with each write, and its deadline is twice its slowest recent reply, up to
		// MaxDeadline.
		for i := range 60 {
			delay.Store(int64(replyTime))
			h.mustSucceed(addEvent(i, 5), replyTime)
			replyTime += replyTime / 10
			if replyTime > writes.MaxDeadline-time.Millisecond {
				replyTime = writes.MaxDeadline - time.Millisecond
			}
		}
		if suspicions := counterValue(t, h.core.metrics.Suspicions); suspicions != 0 {
			t.Errorf("%d suspicions", suspicions)
		}
	})
}

// After a suspicion, the nodes are polled often until there is another leader.
func TestPollsAreFastAfterASuspicion(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		pollsDuring := func(during func()) int {
			before := h.node(3).statuses.Load()
			during()
			return int(h.node(3).statuses.Load() - before)
		}
		if polls := pollsDuring(func() { time.Sleep(10 * members.PollInterval) }); polls > 12 { // 10, with a margin
			t.Errorf("%d polls in 10 seconds with a leader", polls)
		}
		h.fake.setReach(h.node(1), hanging)
		result := h.doInBackground(addEvent(1, 5))
		if polls := pollsDuring(func() { time.Sleep(500 * time.Millisecond) }); polls < 50 { // PollPause allows 100
			t.Errorf("%d polls in half a second without a leader", polls)
		}
		h.fake.elect(h.node(2))
		h.awaitSuccess(result, 600*time.Millisecond)
		if polls := pollsDuring(func() { time.Sleep(10 * members.PollInterval) }); polls > 25 { // 10, and the last fast ones
			t.Errorf("%d polls in 10 seconds with a leader afterwards", polls)
		}
	})
}

// A front end can open its session although the leader that all nodes name does not answer.
func TestSessionOpensAfterASuspicion(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		h.actOnSuspicions(electionTime)
		h.fake.setLies(h.node(1), lies{propose: proposalFaults["hangs"]})
		second := h.start("fe2")
		h.wantEvent(h.mustSucceedAt(second, addEvent(1, 5), writes.FirstDeadline+100*time.Millisecond), seatCount{capacity: 5})
		if len(h.node(2).suspects) == 0 {
			t.Error("n2 got no suspicion")
		}
	})
}
