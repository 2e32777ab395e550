package frontend

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
)

// forgetSessions opens as many sessions as the nodes remember, so that they forget all others.
func (h *harness) forgetSessions() {
	h.w.change(func() {
		for i := range cluster.MaxSessions {
			h.w.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry,
				Registration: cluster.Registration{
					ID: fmt.Sprint("other", i/cluster.MaxSessionsOfFrontEnd), Time: time.UnixMilli(0), Session: uint64(i + 1),
				}}))
		}
	})
}

// isBatch reports whether an entry is a batch of commands.
func isBatch(t *testing.T, data []byte) bool {
	entry, err := cluster.DecodeEntry(data)
	if err != nil {
		t.Fatal(err)
	}
	return entry.Kind == cluster.BatchEntry
}

func (h *harness) session() uint64 {
	return h.core.proposer.Session()
}

func TestSessionIsLost(t *testing.T) {
	ready(t, 3, func(h *harness) {
		first := h.session()
		h.must(addEvent(1, 5), 0)
		for i := range 5 {
			h.forgetSessions()
			h.wantView(h.must(addEvent(2+i, 5), 0), 5, 0)
			h.must(keyed(book(1, 2+i), fmt.Sprint("key", i)), 0)
		}
		if h.session() == first {
			t.Error("the session is still the first one")
		}
	})
}

// The session is lost while a batch is proposed. Neither this batch nor the next one fails.
func TestSessionIsLostWithABatchInProgress(t *testing.T) {
	ready(t, 3, func(h *harness) {
		held := make(chan struct{})
		h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			select {
			case <-held:
			case <-ctx.Done():
			}
			return next(ctx, entry)
		}})
		proposed := h.background(addEvent(1, 5))
		synctest.Wait()
		h.forgetSessions()
		waiting := h.background(addEvent(2, 5))
		time.Sleep(500 * time.Millisecond)
		close(held)
		h.await(proposed, 600*time.Millisecond)
		h.await(waiting, 600*time.Millisecond)
		for i := 1; i <= 2; i++ {
			h.wantView(h.must(getEvent(i), 0), 5, 0)
		}
	})
}

// A batch may have been applied before the session was lost. Then only commands with keys are
// proposed again.
func TestSessionIsLostWithTheOutcomeUnknown(t *testing.T) {
	for name, applied := range map[string]bool{"applied": true, "not applied": false} {
		t.Run(name, func(t *testing.T) {
			ready(t, 3, func(h *harness) {
				var lose atomic.Bool
				lose.Store(true)
				lie := lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
					if !isBatch(t, entry) || !lose.CompareAndSwap(true, false) {
						return next(ctx, entry)
					}
					if applied { // and the nodes forget the results
						_, _ = next(ctx, entry)
						h.w.change(func() {
							for _, n := range h.w.nodes {
								clear(n.reported)
							}
						})
					}
					h.forgetSessions()
					return batchReply{}, errGone
				}}
				lie.noVotes = true
				h.w.setLies(h.node(1), lie)
				h.w.setLies(h.node(2), lies{noVotes: true})
				h.w.setLies(h.node(3), lies{noVotes: true})
				h.fails(addEvent(1, 5), dems.Indeterminate, requestDeadline-time.Second)
				lose.Store(true)
				reply := h.must(keyed(addEvent(2, 5), "k"), requestDeadline-time.Second)
				if reply.Result.Replayed != applied {
					t.Errorf("got %+v, want it replayed: %v", reply, applied)
				}
			})
		})
	}
}

// A command that may have been applied in a lost session is never reported as not applied.
func TestCommandOfALostSessionIsIndeterminate(t *testing.T) {
	ready(t, 3, func(h *harness) {
		lose := true
		h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			switch {
			case lose && isBatch(t, entry):
				lose = false
				h.forgetSessions()
				return batchReply{}, errGone
			case !isBatch(t, entry): // no other session can be opened
				h.w.suspendLeadership()
			}
			return next(ctx, entry)
		}})
		h.fails(keyed(addEvent(1, 5), "k"), dems.Indeterminate, requestDeadline)
	})
}

func TestOpeningTheSession(t *testing.T) {
	for name, test := range map[string]struct {
		before func(w *fakeCluster)
		after  func(h *harness)
	}{
		"no leader at first": {
			func(w *fakeCluster) { w.leader = nil },
			func(h *harness) { h.w.elect(h.node(3)) },
		},
		"the leader hangs": {
			func(w *fakeCluster) {
				w.nodes[0].lies.propose = hangAfter
			},
			func(h *harness) { h.w.elect(h.node(3)) },
		},
		"the leader dies": {
			func(w *fakeCluster) { w.nodes[0].reach = dead },
			func(h *harness) { h.w.elect(h.node(3)) },
		},
		"no majority at first": {
			func(w *fakeCluster) { w.nodes[1].reach, w.nodes[2].reach = dead, dead },
			func(h *harness) { h.w.set(h.node(3), up) },
		},
		"nobody at first": {
			func(w *fakeCluster) {
				for _, n := range w.nodes {
					n.reach = dead
				}
			},
			func(h *harness) { h.w.set(h.node(1), up); h.w.set(h.node(3), up) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &harness{t: t, w: newFakeCluster(t, 3)}
				defer h.stop()
				test.before(h.w)
				h.core = h.start("fe1")
				result := h.background(addEvent(1, 5))
				const away = 2300 * time.Millisecond // while an attempt has no answer
				time.Sleep(away)
				test.after(h)
				h.wantView(h.await(result, away+members.PollInterval), 5, 0)
			})
		})
	}
}

// A batch is answered before the next one is proposed, although proposals fail and are repeated.
func TestOneBatchIsInProgress(t *testing.T) {
	for seed := range uint64(20) {
		ready(t, 3, func(h *harness) {
			random := rand.New(rand.NewPCG(seed, 1))
			var mu sync.Mutex
			proposed := map[uint64]int{}
			h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, raw []byte, next proposal) (batchReply, error) {
				entry, err := cluster.DecodeEntry(raw)
				if err != nil {
					t.Error(err)
				}
				mu.Lock()
				proposed[entry.Batch.Number]++
				if len(proposed) > 1 {
					t.Errorf("several batches are in progress: %v", proposed)
				}
				pause, fail := time.Duration(random.IntN(50))*time.Millisecond, random.IntN(5)
				mu.Unlock()
				time.Sleep(pause)
				reply, err := next(ctx, raw)
				mu.Lock()
				if proposed[entry.Batch.Number]--; proposed[entry.Batch.Number] == 0 {
					delete(proposed, entry.Batch.Number)
				}
				mu.Unlock()
				if fail == 0 {
					return batchReply{}, errGone
				}
				return reply, err
			}})
			var results []<-chan outcome
			for i := range 60 {
				results = append(results, h.background(addEvent(i, 5)))
				time.Sleep(time.Millisecond)
			}
			for i, result := range results {
				h.await(result, requestDeadline)
				h.wantApplied(addEvent(i, 5), 1)
			}
		})
	}
}
