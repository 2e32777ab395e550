package admission

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

// A poll is a visitor's read. While writes are in progress, polls are admitted in rounds of Limits[Polls].All, and the
// excess queues. A round ends when a write that began in it completes, or after longestRound. A backlog is a large
// number of requests being served, and makes rounds smaller. A script is a caller with more polls waiting than one
// round admits from it. See the type rounds.

// crowd sends polls to a gate, and counts their outcomes.
type crowd struct {
	t                *testing.T
	gate             *Gate
	visitors         int
	served, rejected atomic.Int64
}

func withCrowd(t *testing.T, test func(c *crowd)) {
	synctest.Test(t, func(t *testing.T) { test(&crowd{t: t, gate: newIdleGate()}) })
}

func (c *crowd) pollAs(ctx context.Context, who Caller, count int) {
	for range count {
		go func() {
			switch err := c.gate.Poll(ctx, who); {
			case err == nil:
				c.served.Add(1)
			case dems.CodeOf(err) == dems.RateLimited:
				c.rejected.Add(1)
			}
		}()
	}
	synctest.Wait()
}

// poll sends one poll from each of count new visitors.
func (c *crowd) poll(count int) {
	for range count {
		c.visitors++
		c.pollAs(c.t.Context(), Caller{Name: strconv.Itoa(c.visitors)}, 1)
	}
}

// write starts count writes, which last until complete is called.
func (c *crowd) write(count int) (complete func()) {
	ctx, complete := context.WithCancel(c.t.Context())
	for range count {
		go func() {
			pass := c.gate.Pass(Caller{IsShop: true})
			defer pass.Close()
			_ = pass.Enter(ctx, Requests, Served)
			_ = pass.Do(ctx, []dems.Command{{Op: dems.BookEvent}}, func(context.Context) (bool, error) {
				<-ctx.Done()
				return false, nil
			})
		}()
	}
	synctest.Wait()
	return complete
}

// outcomes counts the polls that have stopped waiting.
type outcomes struct{ served, rejected int }

// expect compares the outcomes since its last call.
func (c *crowd) expect(when string, want outcomes) {
	c.t.Helper()
	synctest.Wait()
	if s, r := int(c.served.Swap(0)), int(c.rejected.Swap(0)); s != want.served || r != want.rejected {
		c.t.Errorf("%s: %d polls were served and %d rejected, want %d and %d", when, s, r, want.served, want.rejected)
	}
}

func TestPollsGoInRoundsWhileWritesWait(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		round := Limits[Polls].All
		share := round / waitingShare // how many queued polls each new round admits
		c.poll(2 * round)
		c.expect("without a write", outcomes{served: 2 * round})

		completeFirst, completeSecond, completeLast := c.write(1), c.write(1), c.write(1)
		c.poll(round + 4*share)
		c.expect("beside writes", outcomes{served: round}) // 4 shares are queued
		completeFirst()
		c.expect("after a response", outcomes{served: share}) // 3 are left
		completeSecond()
		c.expect("after another response of that round", outcomes{served: 0})
		c.poll(round)
		c.expect("in the rest of the round", outcomes{served: round - share}) // 4 again

		time.Sleep(longestRound)
		c.expect("while no write completes", outcomes{served: share}) // 3 are left
		completeLast()
		time.Sleep(3 * idleRound) // without writes, a round lasts for idleRound
		c.expect("after the last write", outcomes{served: 3 * share})
	})
}

func TestBacklogSlowsPollsButStarvesNone(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		perRound, rounds := Limits[Polls].All/backlogShare, int(Limits[Polls].Patience/longestRound)
		c.write(backlog)
		c.poll(2 * rounds * perRound) // twice as many as the rounds admit within the patience
		c.expect("at first", outcomes{served: 0})
		time.Sleep(Limits[Polls].Patience - longestRound)
		c.expect("before the longest wait", outcomes{served: (rounds - 1) * perRound})
		time.Sleep(longestRound)
		c.expect("after the longest wait", outcomes{served: (rounds + 1) * perRound}) // all the rest are overdue
	})
}

func TestNoPollOvertakesTheQueueOfABacklog(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		complete := c.write(backlog)
		c.poll(Limits[Polls].All)
		complete()
		synctest.Wait()
		early := int(c.served.Swap(0)) // admitted by the round that began when the writes completed
		c.poll(1)
		c.expect("after the backlog", outcomes{served: 0})
		time.Sleep(longestRound)
		c.expect("some rounds later", outcomes{served: Limits[Polls].All + 1 - early})
		c.poll(1)
		c.expect("after the queue", outcomes{served: 1})
	})
}

func TestQueueThatOutlastsItsBacklogIsOvertaken(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		c.write(backlog - 1)
		complete := c.write(1)
		c.poll(2 * Limits[Polls].All)
		complete()
		time.Sleep(orderlyTime)
		// The completed write starts a small round, because it still counts towards the backlog. Two ordinary rounds
		// follow within orderlyTime.
		c.expect("in three rounds", outcomes{served: 2*Limits[Polls].All/waitingShare + Limits[Polls].All/backlogShare})
		c.poll(1)
		c.expect("while the others still wait", outcomes{served: 1})
	})
}

func TestLoopingCallerDelaysOnlyItself(t *testing.T) {
	for _, who := range []Caller{{Name: "script"}, {Name: "192.0.2.1", IsAddress: true}} {
		withCrowd(t, func(c *crowd) {
			perRound, waiting := Limits[Polls].limitFor(who), Limits[WaitingPolls].limitFor(who)
			c.write(1)
			const excess = 3
			c.pollAs(c.t.Context(), who, perRound+waiting+excess)
			// A script's rejections are delayed by scriptPause. Those of an address aren't, because it may be a proxy.
			rejectedAtOnce := 0
			if who.IsAddress {
				rejectedAtOnce = excess
			}
			c.expect(who.Name, outcomes{served: perRound, rejected: rejectedAtOnce})
			c.poll(10)
			c.expect("other visitors", outcomes{served: 10})
			time.Sleep(longestRound)
			c.expect("in the next round", outcomes{served: perRound})
			time.Sleep(scriptPause - longestRound)
			c.expect("after the pause", outcomes{served: perRound * int(scriptPause/longestRound-1), rejected: excess - rejectedAtOnce})
		})
	}
}

func TestQuickWritesDoNotSpeedUpAScript(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		script, perRound := Caller{Name: "script"}, Limits[Polls].One
		complete := c.write(1)
		c.pollAs(c.t.Context(), script, Limits[WaitingPolls].One)
		complete()
		c.expect("in the first round", outcomes{served: perRound})
		c.pollAs(c.t.Context(), script, 1)
		c.expect("between two writes", outcomes{served: 0})

		// A write completes every millisecond, and ends a round. The script is still served only once per
		// scriptInterval.
		for range 2 * scriptInterval / time.Millisecond {
			time.Sleep(time.Millisecond)
			c.write(1)()
		}
		c.expect("in two intervals", outcomes{served: 2 * perRound})

		// After longestRound without a write, new polls are no longer limited.
		time.Sleep(longestRound + time.Millisecond)
		c.served.Store(0)
		c.pollAs(c.t.Context(), script, 100)
		c.expect("after the writes", outcomes{served: 100})
	})
}

func TestOneCustomersRequestsAreNoBacklog(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		for range Limits[Requests].One {
			go func() {
				pass := c.gate.Pass(Caller{Name: "script"})
				_ = pass.Enter(c.t.Context(), Requests, Served)
			}()
		}
		// Only Limits[Served].One of those requests are being served. With these writes, the total is one short of a
		// backlog.
		c.write(backlog - Limits[Served].One - 1)
		c.poll(1)
		c.expect("below a backlog", outcomes{served: 1})
		c.write(1)
		c.poll(1)
		c.expect("in a backlog", outcomes{served: 0})
	})
}

func TestVisitorsPassAScriptInTheQueue(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		c.write(1)
		c.poll(Limits[Polls].All)
		c.pollAs(c.t.Context(), Caller{Name: "script"}, Limits[WaitingPolls].One)
		c.poll(10)
		c.expect("in the full round", outcomes{served: Limits[Polls].All})
		time.Sleep(longestRound)
		c.expect("in the next round", outcomes{served: Limits[Polls].One + 10})
	})
}

func TestAbandonedPollsFreeTheirMemory(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		const capacity = 5
		c.gate.rounds.capacity = func() int { return capacity }
		c.write(1)
		c.poll(Limits[Polls].All)
		ctx, abandon := context.WithCancel(c.t.Context())
		c.pollAs(ctx, Caller{Name: "impatient"}, capacity)
		c.poll(1)
		c.expect("at the capacity", outcomes{served: Limits[Polls].All, rejected: 1})

		abandon()
		synctest.Wait()
		c.poll(capacity)
		time.Sleep(longestRound)
		c.expect("in their places", outcomes{served: capacity})
		if left := c.gate.rounds.waiting; len(left) > 0 {
			c.t.Errorf("callers are still counted: %v", left)
		}
	})
}

// A proxy needs a connection for each waiting poll, so it may fill only half of them, however much memory there is.
func TestProxiedPollsLeaveConnectionsFreeOnALargeServer(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		c.gate.rounds.capacity = func() int { return 10 * MaxConnections }
		c.write(backlog)
		for i := range MaxConnections/2 + 1 {
			_, err := c.gate.rounds.join(Caller{Name: strconv.Itoa(i), IsProxied: true})
			if (err == nil) != (i < MaxConnections/2) {
				c.t.Fatalf("poll %d got the error %v", i, err)
			}
		}
	})
}
