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

// actOnSuspicions makes the fake nodes act on suspicions. If the leader has really failed, the first node that is told
// becomes the leader after a delay, which stands for the probe and the election.
func (h *harness) actOnSuspicions(takes time.Duration) {
	h.w.change(func() {
		electing := uint64(0)
		h.w.suspected = func(n *fakeNode, suspicion cluster.Suspicion) {
			idle := h.w.leader == nil || h.w.leader.reach != up || h.w.leader.lies.propose != nil
			if suspicion.Term != h.w.term || electing == h.w.term || !idle {
				return
			}
			electing = h.w.term
			time.AfterFunc(takes, func() { h.w.elect(n) })
		}
	})
}

// The goal is a median of at most 150 ms from the death of the leader to the next acknowledged
// write. Here, nodes elect a leader 20 ms after a suspicion, messages take up to 2 ms, and 8
// clients write all the time. No request fails.
func TestLeaderDiesUnderLoad(t *testing.T) {
	for name, into := range map[string]reach{"killed": dead, "stopped": hanging, "cut off": cut} {
		t.Run(name, func(t *testing.T) {
			var pauses []time.Duration
			for seed := range uint64(5) {
				synctest.Test(t, func(t *testing.T) { pauses = append(pauses, writePause(t, seed, into)) })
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
func writePause(t *testing.T, seed uint64, into reach) time.Duration {
	h := &harness{t: t, w: newFakeCluster(t, 3)}
	defer h.stop()
	h.w.delayBy(rand.New(rand.NewPCG(seed, 1)), 2*time.Millisecond)
	h.core = h.start("fe1")
	h.awaitReady(h.core)
	h.actOnSuspicions(20 * time.Millisecond)
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	var mu sync.Mutex
	var last time.Time
	var longest time.Duration
	for client := range 8 {
		clients.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				h.must(addEvent(client*25+i%25, 5), time.Second)
				mu.Lock()
				if now := time.Now(); !last.IsZero() {
					longest = max(longest, now.Sub(last))
				}
				last = time.Now()
				mu.Unlock()
			}
		})
	}
	time.Sleep(200*time.Millisecond + time.Duration(seed)*777*time.Microsecond)
	h.w.set(h.node(1), into)
	time.Sleep(300 * time.Millisecond)
	stop()
	clients.Wait()
	if suspicions := counterValue(t, h.core.metrics.Suspicions); suspicions < 1 || suspicions > 2 {
		t.Errorf("%d suspicions", suspicions)
	}
	return longest
}

// The leader accepts no entries, but responds to all other calls.
func TestLeaderIgnoresProposals(t *testing.T) {
	for _, name := range []string{"hangs", "breaks"} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				h.actOnSuspicions(20 * time.Millisecond)
				h.must(addEvent(1, 5), 0)
				h.w.setLies(h.node(1), lies{propose: claims[name]})
				h.wantView(h.must(addEvent(2, 5), writes.FirstDeadline+40*time.Millisecond), 5, 0)
				h.wantApplied(addEvent(2, 5), 1)
				h.wantView(h.must(addEvent(3, 5), 0), 5, 0)
			})
		})
	}
}

// The leader is cut off from the other nodes after it has committed a batch. It answers, but they
// do not vote.
func TestLeaderAnswersAndNobodyVotes(t *testing.T) {
	ready(t, 3, func(h *harness) {
		const takes, message = 20 * time.Millisecond, time.Millisecond
		h.w.change(func() { h.w.delay = func() time.Duration { return message } })
		h.must(addEvent(1, 5), 10*message)
		h.w.setLagging(h.node(2), true)
		h.w.setLagging(h.node(3), true)
		var once sync.Once
		h.w.change(func() {
			h.w.suspected = func(*fakeNode, cluster.Suspicion) {
				once.Do(func() {
					time.AfterFunc(takes, func() {
						h.w.elect(h.node(2))
						h.w.setLagging(h.node(2), false)
						h.w.setLagging(h.node(3), false)
					})
				})
			}
		})
		h.wantView(h.must(addEvent(2, 5), 4*writes.MinDeadline+takes+20*message), 5, 0)
		h.wantApplied(addEvent(2, 5), 1)
		h.wantView(h.must(addEvent(3, 5), 20*message), 5, 0)
	})
}

// The leader is killed, and restarts before its peers notice.
func TestLeaderRestartsAtOnce(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.actOnSuspicions(20 * time.Millisecond)
		h.must(addEvent(1, 5), 0)
		h.w.suspendLeadership()
		for number := 2; number <= 3; number++ {
			h.w.setLies(h.node(number), lies{status: func(status *cluster.NodeStatus) {
				if status.Leader == "" {
					status.Leader = "n1"
				}
			}})
		}
		h.wantView(h.must(addEvent(2, 5), 40*time.Millisecond), 5, 0)
		h.wantApplied(addEvent(2, 5), 1)
	})
}

// All other voters get a suspicion, with the term, but at most one every writes.SuspicionPause.
func TestVotersGetSuspicions(t *testing.T) {
	ready(t, 5, func(h *harness) {
		h.w.change(func() { h.w.members[4].Suffrage = cluster.Nonvoter; h.w.configuration++ })
		h.w.elect(h.node(2))
		time.Sleep(2 * members.PollInterval)
		h.must(addEvent(1, 5), 0)
		h.w.set(h.node(2), hanging)
		started := time.Now()
		result := h.background(addEvent(2, 5))
		time.Sleep(writes.FirstDeadline + 3*writes.SuspicionPause + time.Millisecond)
		h.w.retire(h.node(2), dead)
		h.w.elect(h.node(3))
		h.await(result, time.Since(started)+20*time.Millisecond)
		h.w.mu.Lock()
		defer h.w.mu.Unlock()
		for i, n := range h.w.nodes {
			var want []cluster.Suspicion
			if i != 1 && i != 4 {
				want = slices.Repeat([]cluster.Suspicion{{Leader: "n2", Term: 2}}, 4)
			}
			equal(t, want, n.suspects)
		}
	})
}

// A leader that hangs is suspected again and again, but not too often.
func TestSuspicionsAreLimited(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.w.set(h.node(1), hanging)
		var results []<-chan outcome
		for i := range 8 {
			results = append(results, h.background(addEvent(i, 5)))
			time.Sleep(3 * time.Millisecond)
		}
		time.Sleep(time.Second)
		h.w.mu.Lock()
		if suspicions := len(h.node(2).suspects); suspicions < 10 || suspicions > 20 {
			t.Errorf("%d suspicions in a second", suspicions)
		}
		h.w.mu.Unlock()
		h.w.elect(h.node(2))
		for _, result := range results {
			h.await(result, 2*time.Second)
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
	ready(t, 3, func(h *harness) {
		slow := 10 * time.Millisecond
		var delay atomic.Int64
		h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			time.Sleep(time.Duration(delay.Load()))
			return next(ctx, entry)
		}})
		for i := range 60 {
			delay.Store(int64(slow))
			h.must(addEvent(i, 5), slow)
			slow += slow / 10
			if slow > writes.MaxDeadline-time.Millisecond {
				slow = writes.MaxDeadline - time.Millisecond
			}
		}
		if suspicions := counterValue(t, h.core.metrics.Suspicions); suspicions != 0 {
			t.Errorf("%d suspicions", suspicions)
		}
	})
}

// After a suspicion, the nodes are polled often until there is another leader.
func TestPollsAreFastAfterASuspicion(t *testing.T) {
	ready(t, 3, func(h *harness) {
		asked := func(during func()) int {
			before := h.node(3).statuses.Load()
			during()
			return int(h.node(3).statuses.Load() - before)
		}
		if calm := asked(func() { time.Sleep(10 * members.PollInterval) }); calm > 12 {
			t.Errorf("%d polls in 10 seconds of calm", calm)
		}
		h.w.set(h.node(1), hanging)
		result := h.background(addEvent(1, 5))
		if worried := asked(func() { time.Sleep(500 * time.Millisecond) }); worried < 50 {
			t.Errorf("%d polls in half a second without a leader", worried)
		}
		h.w.elect(h.node(2))
		h.await(result, 600*time.Millisecond)
		if calm := asked(func() { time.Sleep(10 * members.PollInterval) }); calm > 25 {
			t.Errorf("%d polls in 10 seconds of calm afterwards", calm)
		}
	})
}

// A front end can open its session although the leader that all nodes name does not answer.
func TestSessionOpensAfterASuspicion(t *testing.T) {
	ready(t, 3, func(h *harness) {
		h.actOnSuspicions(20 * time.Millisecond)
		h.w.setLies(h.node(1), lies{propose: claims["hangs"]})
		second := h.start("fe2")
		h.wantView(h.mustAt(second, addEvent(1, 5), writes.FirstDeadline+100*time.Millisecond), 5, 0)
		if len(h.node(2).suspects) == 0 {
			t.Error("n2 got no suspicion")
		}
	})
}
