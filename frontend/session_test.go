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
	h.fake.change(func() {
		for i := range cluster.MaxSessions {
			h.fake.append(cluster.AppendEntry(nil, &cluster.Entry{Kind: cluster.RegisterFrontEndEntry,
				Registration: cluster.Registration{
					// The sessions of one front end are limited too, so they are spread over several.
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
	withReadyFrontEnd(t, 3, func(h *harness) {
		first := h.session()
		h.mustSucceed(addEvent(1, 5), immediately)
		for i := range 5 {
			h.forgetSessions()
			h.wantEvent(h.mustSucceed(addEvent(2+i, 5), immediately), seatCount{capacity: 5})
			h.mustSucceed(withKey(book(1, 2+i), fmt.Sprint("key", i)), immediately)
		}
		if h.session() == first {
			t.Error("the session is still the first one")
		}
	})
}

// The session is lost while a batch is proposed. Neither this batch nor the next one fails.
func TestSessionIsLostWithABatchInProgress(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		held := make(chan struct{})
		h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			select {
			case <-held:
			case <-ctx.Done():
			}
			return next(ctx, entry)
		}})
		proposed := h.doInBackground(addEvent(1, 5))
		synctest.Wait()
		h.forgetSessions()
		waiting := h.doInBackground(addEvent(2, 5))
		const delay = 500 * time.Millisecond // too short for the proposal to time out
		time.Sleep(delay)
		close(held)
		h.awaitSuccess(proposed, delay+100*time.Millisecond)
		h.awaitSuccess(waiting, delay+100*time.Millisecond)
		for i := 1; i <= 2; i++ {
			h.wantEvent(h.mustSucceed(getEvent(i), immediately), seatCount{capacity: 5})
		}
	})
}

// A batch may have been applied before the session was lost. Then only commands with keys are
// proposed again.
func TestSessionIsLostWithTheOutcomeUnknown(t *testing.T) {
	for name, applied := range map[string]bool{"applied": true, "not applied": false} {
		t.Run(name, func(t *testing.T) {
			withReadyFrontEnd(t, 3, func(h *harness) {
				var lose atomic.Bool
				lose.Store(true)
				lie := lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
					if !isBatch(t, entry) || !lose.CompareAndSwap(true, false) {
						return next(ctx, entry)
					}
					if applied { // and the nodes forget the results
						_, _ = next(ctx, entry)
						h.fake.change(func() {
							for _, n := range h.fake.nodes {
								clear(n.reported)
							}
						})
					}
					h.forgetSessions()
					return batchReply{}, errConnectionLost
				}}
				// Votes would tell the front end the outcome.
				lie.noVotes = true
				h.fake.setLies(h.node(1), lie)
				h.fake.setLies(h.node(2), lies{noVotes: true})
				h.fake.setLies(h.node(3), lies{noVotes: true})
				// Both requests return well before their deadline, so it is not a timeout that decides them.
				h.mustFail(addEvent(1, 5), dems.Indeterminate, requestDeadline-time.Second)
				lose.Store(true)
				reply := h.mustSucceed(withKey(addEvent(2, 5), "k"), requestDeadline-time.Second)
				if reply.Result.Replayed != applied {
					t.Errorf("got %+v, want it replayed: %v", reply, applied)
				}
			})
		})
	}
}

// A command that may have been applied in a lost session is never reported as not applied.
func TestCommandOfALostSessionIsIndeterminate(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		lose := true
		h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, entry []byte, next proposal) (batchReply, error) {
			switch {
			case lose && isBatch(t, entry):
				lose = false
				h.forgetSessions()
				return batchReply{}, errConnectionLost
			case !isBatch(t, entry): // no other session can be opened
				h.fake.suspendLeadership()
			}
			return next(ctx, entry)
		}})
		h.mustFail(withKey(addEvent(1, 5), "k"), dems.Indeterminate, requestDeadline)
	})
}

func TestOpeningTheSession(t *testing.T) {
	for name, test := range map[string]struct {
		fault  func(w *fakeCluster)
		repair func(h *harness)
	}{
		"no leader at first": {
			fault: func(w *fakeCluster) { w.leader = nil }, repair: func(h *harness) { h.fake.elect(h.node(3)) },
		},
		"the leader hangs": {
			fault: func(w *fakeCluster) {
				w.nodes[0].lies.propose = commitAndHang
			},
			repair: func(h *harness) { h.fake.elect(h.node(3)) },
		},
		"the leader dies": {
			fault:  func(w *fakeCluster) { w.nodes[0].reach = dead },
			repair: func(h *harness) { h.fake.elect(h.node(3)) },
		},
		"no majority at first": {
			fault:  func(w *fakeCluster) { w.nodes[1].reach, w.nodes[2].reach = dead, dead },
			repair: func(h *harness) { h.fake.setReach(h.node(3), up) },
		},
		"nobody at first": {
			fault: func(w *fakeCluster) {
				for _, n := range w.nodes {
					n.reach = dead
				}
			},
			repair: func(h *harness) { h.fake.setReach(h.node(1), up); h.fake.setReach(h.node(3), up) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &harness{t: t, fake: newFakeCluster(t, 3)}
				defer h.stop()
				test.fault(h.fake)
				h.core = h.start("fe1")
				result := h.doInBackground(addEvent(1, 5))
				const outage = 2300 * time.Millisecond // just over writes.SessionTimeout, so that the first attempt has failed
				time.Sleep(outage)
				test.repair(h)
				h.wantEvent(h.awaitSuccess(result, outage+members.PollInterval), seatCount{capacity: 5})
			})
		})
	}
}

// A batch is answered before the next one is proposed, although proposals fail and are repeated.
func TestOneBatchIsInProgress(t *testing.T) {
	for seed := range uint64(20) {
		withReadyFrontEnd(t, 3, func(h *harness) {
			random := rand.New(rand.NewPCG(seed, 1))
			var mu sync.Mutex
			proposed := map[uint64]int{} // the proposals in progress, by batch number
			h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, raw []byte, next proposal) (batchReply, error) {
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
				if fail == 0 { // one reply in five is lost
					return batchReply{}, errConnectionLost
				}
				return reply, err
			}})
			var results []<-chan outcome
			for i := range 60 {
				results = append(results, h.doInBackground(addEvent(i, 5)))
				time.Sleep(time.Millisecond)
			}
			for i, result := range results {
				h.awaitSuccess(result, requestDeadline)
				h.wantTimesExecuted(addEvent(i, 5), 1)
			}
		})
	}
}
