package frontend

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/writes"
)

// farTrip is the round trip to distant nodes. With those, a front end has a window of up to writes.FarDepth batches in
// flight, instead of one.
const farTrip = 2 * writes.FarRoundTrip

// route simulates the network between the front ends and distant nodes. It can delay proposals, so that others overtake
// them.
type route struct {
	roundTrip time.Duration // as the connections report it

	mu       sync.Mutex
	holdUp   func(ctx context.Context, batch uint64) // is called without mu; nil: none is held up
	proposed map[uint64]int                          // how often, by the number of the batch
}

// option makes a front end reach the nodes through the route.
func (r *route) option(config *Config) {
	dial := config.Dial
	config.Dial = func(address string) NodeClient { return routed{dial(address), r} }
}

func (r *route) hold(holdUp func(ctx context.Context, batch uint64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.holdUp, r.proposed = holdUp, nil
}

// batches returns how many batches were proposed since the last call of hold.
func (r *route) batches() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.proposed)
}

// holdNext holds up every proposal of the next batch until release is called.
func (r *route) holdNext() (release func()) {
	var held atomic.Uint64
	released := make(chan struct{})
	r.hold(func(ctx context.Context, batch uint64) {
		if held.CompareAndSwap(0, batch); held.Load() != batch {
			return
		}
		select {
		case <-released:
		case <-ctx.Done():
		}
	})
	return func() { close(released) }
}

type routed struct {
	NodeClient
	route *route
}

func (r routed) RoundTrip() (time.Duration, bool) { return r.route.roundTrip, true }

func (r routed) Propose(ctx context.Context, entry []byte) (batchReply, error) {
	decoded, err := cluster.DecodeEntry(entry)
	if err != nil || decoded.Kind != cluster.BatchEntry {
		return r.NodeClient.Propose(ctx, entry)
	}

	r.route.mu.Lock()
	if r.route.proposed == nil {
		r.route.proposed = map[uint64]int{}
	}
	r.route.proposed[decoded.Batch.Number]++
	holdUp := r.route.holdUp
	r.route.mu.Unlock()

	if holdUp != nil {
		holdUp(ctx, decoded.Batch.Number)
	}
	return r.NodeClient.Propose(ctx, entry)
}

// withSlowBatches runs body with a front end whose batches take farTrip, while its connections report roundTrip. The
// first event has 100 seats.
func withSlowBatches(t *testing.T, roundTrip time.Duration, body func(h *harness, r *route)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h, r := &harness{t: t, fake: newFakeCluster(t, 3)}, &route{roundTrip: roundTrip}
		defer h.stop()
		h.fake.delay = func() time.Duration { return farTrip / 2 }
		h.core = h.start("fe1", r.option)
		h.awaitReady(h.core)

		// The nodes count as far only after the front end has seen long round trips for FarAfter.
		for range 2 {
			h.mustSucceed(addEvent(1, 100), time.Second)
			time.Sleep(writes.FarAfter)
		}
		body(h, r)
	})
}

// sendWithPauses sends commands with such long pauses that each can have a batch of its own.
func (h *harness) sendWithPauses(commands ...dems.Command) (outcomes []<-chan outcome) {
	for _, command := range commands {
		outcomes = append(outcomes, h.doInBackground(command))
		time.Sleep(farTrip)
	}
	return outcomes
}

func bookings(count int) (commands []dems.Command) {
	for customer := range count {
		commands = append(commands, book(customer, 1))
	}
	return commands
}

func TestSlowBatchesOfNearNodesGoOneByOne(t *testing.T) {
	withSlowBatches(t, writes.FarRoundTrip-1, func(h *harness, r *route) {
		release := r.holdNext()
		outcomes := h.sendWithPauses(bookings(10)...)
		equal(t, 1, r.batches())

		release()
		for _, got := range outcomes {
			h.awaitSuccess(got, time.Second)
		}
	})
}

// overtakeDelayedBatch lets as many batches as possible overtake one that is delayed, and therefore proposed several
// times. It returns how many were in flight, and whether the session was lost.
func overtakeDelayedBatch(t *testing.T) (inFlight int, isSessionLost bool) {
	withSlowBatches(t, farTrip, func(h *harness, r *route) {
		session, release := h.session(), r.holdNext()
		commands := bookings(2 * cluster.MaxStoredBatches) // more batches than the nodes remember
		outcomes := h.sendWithPauses(commands...)
		time.Sleep(2 * writes.LeaderTimeout) // the delayed batch times out, and is proposed again
		inFlight = r.batches()

		release()
		var failures []error
		for _, got := range outcomes {
			if err := (<-got).err; err != nil {
				failures = append(failures, err)
			}
		}
		synctest.Wait()
		isSessionLost = h.session() != session
		if isSessionLost {
			return
		}

		equal(t, 0, len(failures))
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 100, booked: uint32(len(commands))})
	})
	return inFlight, isSessionLost
}

func TestOvertakenBatchStaysInTheWindow(t *testing.T) {
	if inFlight, isSessionLost := overtakeDelayedBatch(t); inFlight != writes.FarDepth || isSessionLost {
		t.Errorf("%d batches in flight; the session is lost: %t", inFlight, isSessionLost)
	}
}

// The leader applies the batches and its answers are lost. The next leader gets them again.
func TestBatchesInFlightOutliveTheLeader(t *testing.T) {
	withSlowBatches(t, farTrip, func(h *harness, _ *route) {
		h.fake.setLies(h.node(1), lies{propose: commitAndHang, noVotes: true, noResults: true})
		h.fake.setLagging(h.node(2), true)
		h.fake.setLagging(h.node(3), true)
		commands := bookings(writes.FarDepth)
		outcomes := h.sendWithPauses(commands...)

		h.fake.failLeader(h.node(1), dead)
		h.fake.elect(h.node(2))
		time.Sleep(writes.LeaderTimeout / 2) // the batches are proposed to n2 before any node votes
		h.fake.setLagging(h.node(2), false)
		h.fake.setLagging(h.node(3), false)

		for i, command := range commands {
			h.awaitSuccess(outcomes[i], time.Second) // a second execution would be refused
			if logged, _ := h.countInLog(command); logged < 2 {
				t.Errorf("booking %d is in the log %d times", i, logged)
			}
		}
	})
}

// A client retries a request whose batch is delayed. The retry is executed first, and the original gets the stored
// result.
func TestKeyInTwoBatchesInFlight(t *testing.T) {
	withSlowBatches(t, farTrip, func(h *harness, r *route) {
		release, command := r.holdNext(), withKey(book(1, 1), "once")
		outcomes := h.sendWithPauses(command, command)
		release()

		original, repetition := h.awaitSuccess(outcomes[0], time.Second), h.awaitSuccess(outcomes[1], time.Second)
		equal(t, []bool{true, false}, []bool{original.Result.Replayed, repetition.Result.Replayed})
		h.wantEvent(h.mustSucceed(getEvent(1), time.Second), seatCount{capacity: 100, booked: 1})
	})
}

// The batches of a lost session move to the next session in their order, although the first batch is the last to learn
// of the loss.
func TestSessionIsLostWithBatchesInFlight(t *testing.T) {
	withSlowBatches(t, farTrip, func(h *harness, r *route) {
		session, release := h.session(), make(chan struct{})
		var batches atomic.Int64
		r.hold(func(context.Context, uint64) {
			position := batches.Add(1)
			<-release
			time.Sleep(time.Duration(writes.FarDepth-position) * farTrip) // the earlier the batch, the longer its delay
		})

		keys, commands := []string{"a", "b", "c", "d", "e", "f"}, bookings(6)
		for i := range commands {
			commands[i].Key = keys[i]
		}
		outcomes := h.sendWithPauses(commands...)
		h.forgetSessions()
		close(release)

		for _, got := range outcomes {
			h.awaitSuccess(got, time.Second)
		}
		executed, _ := h.executedKeys()
		equal(t, keys, executed)
		if h.session() == session {
			t.Error("the session is the same")
		}
	})
}

// A node is wrong about all batches in flight except the second, which is delayed. In the order of the batches, that
// does not make three wrong results in a row.
func TestStrikesAreCountedInTheOrderOfTheBatches(t *testing.T) {
	withSlowBatches(t, farTrip, func(h *harness, r *route) {
		const second = 4 // its number; withSlowBatches has already sent two batches
		h.fake.setLies(h.node(3), lies{vote: func(vote *cluster.Vote) {
			if vote.Batch != second {
				stateLie(vote)
			}
		}})

		// A vote that arrives after the decision is counted immediately, out of order. So n2 is made wrong about the
		// second batch, which then cannot be decided without the vote of n3.
		h.fake.setLies(h.node(2), lies{vote: func(vote *cluster.Vote) {
			if vote.Batch == second {
				stateLie(vote)
			}
		}})
		r.hold(func(_ context.Context, batch uint64) {
			if batch == second {
				time.Sleep(writes.FarDepth * farTrip)
			}
		})

		for _, got := range h.sendWithPauses(bookings(4)...) {
			h.awaitSuccess(got, time.Second)
		}
		time.Sleep(time.Second)

		var strikes []string
		for _, report := range h.reports() {
			if report.Node == "n3" {
				strikes = append(strikes, fmt.Sprint(report.Node, " ", report.Strikes))
			}
		}
		// The first batch is a strike, the second resets the count, and the third and fourth are two strikes in a row.
		equal(t, []string{"n3 1", "n3 1", "n3 2"}, strikes)
	})
}

// A batch that overtakes another one is answered after it, however its own vote ends.
func TestOvertakingBatchIsAnsweredInItsTurn(t *testing.T) {
	const second = 4 // its number; withSlowBatches has already sent two batches
	for name, test := range map[string]struct {
		wrong []int // the nodes that are wrong about the second batch, each in another way
		want  dems.Code
	}{
		"a majority":   {[]int{3}, dems.OK},
		"a split vote": {[]int{2, 3}, dems.NoMajority},
	} {
		t.Run(name, func(t *testing.T) {
			withSlowBatches(t, farTrip, func(h *harness, r *route) {
				for _, number := range test.wrong {
					h.fake.setLies(h.node(number), lies{vote: func(vote *cluster.Vote) {
						if vote.Batch == second {
							vote.State[number]++
						}
					}})
				}

				release, commands := r.holdNext(), bookings(2)
				outcomes := h.sendWithPauses(commands...)
				time.Sleep(2 * writes.LeaderTimeout) // longer than a split vote waits for results
				h.wantTimesExecuted(commands[0], 0)
				h.wantTimesExecuted(commands[1], 1)
				if len(outcomes[1]) > 0 {
					t.Error("the second batch is answered before the first")
				}

				release()
				h.awaitSuccess(outcomes[0], requestDeadline)
				h.awaitCode(outcomes[1], test.want)
			})
		})
	}
}

// A batch finishes early when its callers give up. The next batch still has to wait for the one before that.
func TestAbandonedBatchKeepsTheOrderOfTheOthers(t *testing.T) {
	withSlowBatches(t, farTrip, func(h *harness, r *route) {
		const first, third = 3, 5 // their numbers; withSlowBatches has already sent two batches
		release := make(chan struct{})
		r.hold(func(ctx context.Context, batch uint64) {
			switch {
			case batch == first:
				<-release
			case batch < third: // the second batch never arrives
				<-ctx.Done()
			}
		})

		earlier := h.sendWithPauses(book(1, 1))[0]
		ctx, cancel := context.WithTimeout(context.Background(), farTrip)
		defer cancel()
		_, err := h.core.Do(ctx, book(2, 1))
		equal(t, dems.Indeterminate, dems.CodeOf(err))

		later := h.sendWithPauses(book(3, 1))[0]
		time.Sleep(writes.LeaderTimeout / 2) // the third batch is executed, and the first has not timed out
		h.wantTimesExecuted(book(3, 1), 1)
		if len(later) > 0 {
			t.Error("the third batch is answered before the first")
		}

		close(release)
		h.awaitSuccess(earlier, time.Second)
		h.awaitSuccess(later, time.Second)
	})
}

func TestStopAnswersAllBatchesInFlight(t *testing.T) {
	withSlowBatches(t, farTrip, func(h *harness, r *route) {
		r.hold(func(ctx context.Context, _ uint64) { <-ctx.Done() })
		outcomes := h.sendWithPauses(bookings(writes.FarDepth + 1)...)
		h.stop()

		for _, got := range outcomes[:writes.FarDepth] {
			h.awaitCode(got, dems.Indeterminate)
		}
		h.awaitCode(outcomes[writes.FarDepth], dems.Unavailable) // the window was full, so it was never proposed
	})
}
