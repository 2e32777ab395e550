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

// expect compares the outcomes since its last call.
func (c *crowd) expect(when string, served, rejected int) {
	c.t.Helper()
	synctest.Wait()
	if s, r := int(c.served.Swap(0)), int(c.rejected.Swap(0)); s != served || r != rejected {
		c.t.Errorf("%s: %d polls were served and %d rejected, want %d and %d", when, s, r, served, rejected)
	}
}

func TestPollsGoInRoundsWhileWritesWait(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		round := Limits[Polls].All
		share := round / waitingShare
		c.poll(2 * round)
		c.expect("without a write", 2*round, 0)

		first, second, stuck := c.write(1), c.write(1), c.write(1)
		c.poll(round + 4*share)
		c.expect("beside writes", round, 0)
		first()
		c.expect("after a response", share, 0)
		second()
		c.expect("after another response of that round", 0, 0)
		c.poll(round)
		c.expect("in the rest of the round", round-share, 0)

		time.Sleep(longestRound)
		c.expect("while no write completes", share, 0)
		stuck()
		time.Sleep(3 * idleRound)
		c.expect("after the last write", 3*share, 0)
	})
}

func TestBacklogSlowsPollsButStarvesNone(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		small, rounds := Limits[Polls].All/backlogShare, int(Limits[Polls].Patience/longestRound)
		c.write(backlog)
		c.poll(2 * rounds * small)
		c.expect("at first", 0, 0)
		time.Sleep(Limits[Polls].Patience - longestRound)
		c.expect("before the longest wait", (rounds-1)*small, 0)
		time.Sleep(longestRound)
		c.expect("after the longest wait", (rounds+1)*small, 0)
	})
}

func TestNoPollOvertakesTheQueueOfABacklog(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		complete := c.write(backlog)
		c.poll(Limits[Polls].All)
		complete()
		synctest.Wait()
		early := int(c.served.Swap(0))
		c.poll(1)
		c.expect("after the backlog", 0, 0)
		time.Sleep(longestRound)
		c.expect("some rounds later", Limits[Polls].All+1-early, 0)
		c.poll(1)
		c.expect("after the queue", 1, 0)
	})
}

func TestQueueThatOutlastsItsBacklogIsOvertaken(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		c.write(backlog - 1)
		complete := c.write(1)
		c.poll(2 * Limits[Polls].All)
		complete()
		time.Sleep(orderlyTime)
		c.expect("in three rounds", 2*Limits[Polls].All/waitingShare+Limits[Polls].All/backlogShare, 0)
		c.poll(1)
		c.expect("while the others still wait", 1, 0)
	})
}

func TestLoopingCallerDelaysOnlyItself(t *testing.T) {
	for _, who := range []Caller{{Name: "script"}, {Name: "192.0.2.1", IsAddress: true}} {
		withCrowd(t, func(c *crowd) {
			perRound, waiting := Limits[Polls].limitFor(who), Limits[WaitingPolls].limitFor(who)
			c.write(1)
			c.pollAs(c.t.Context(), who, perRound+waiting+3)
			rejectedAtOnce := 0
			if who.IsAddress {
				rejectedAtOnce = 3
			}
			c.expect(who.Name, perRound, rejectedAtOnce)
			c.poll(10)
			c.expect("other visitors", 10, 0)
			time.Sleep(longestRound)
			c.expect("in the next round", perRound, 0)
			time.Sleep(scriptPause - longestRound)
			c.expect("after the pause", perRound*int(scriptPause/longestRound-1), 3-rejectedAtOnce)
		})
	}
}

func TestQuickWritesDoNotSpeedUpAScript(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		script, perRound := Caller{Name: "script"}, Limits[Polls].One
		complete := c.write(1)
		c.pollAs(c.t.Context(), script, Limits[WaitingPolls].One)
		complete()
		c.expect("in the first round", perRound, 0)
		c.pollAs(c.t.Context(), script, 1)
		c.expect("between two writes", 0, 0)

		for range 2 * scriptInterval / time.Millisecond {
			time.Sleep(time.Millisecond)
			c.write(1)()
		}
		c.expect("in two intervals", 2*perRound, 0)

		time.Sleep(longestRound + time.Millisecond)
		c.served.Store(0)
		c.pollAs(c.t.Context(), script, 100)
		c.expect("after the writes", 100, 0)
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
		c.write(backlog - Limits[Served].One - 1)
		c.poll(1)
		c.expect("below a backlog", 1, 0)
		c.write(1)
		c.poll(1)
		c.expect("in a backlog", 0, 0)
	})
}

func TestVisitorsPassAScriptInTheQueue(t *testing.T) {
	withCrowd(t, func(c *crowd) {
		c.write(1)
		c.poll(Limits[Polls].All)
		c.pollAs(c.t.Context(), Caller{Name: "script"}, Limits[WaitingPolls].One)
		c.poll(10)
		c.expect("in the full round", Limits[Polls].All, 0)
		time.Sleep(longestRound)
		c.expect("in the next round", Limits[Polls].One+10, 0)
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
		c.expect("at the capacity", Limits[Polls].All, 1)

		abandon()
		synctest.Wait()
		c.poll(capacity)
		time.Sleep(longestRound)
		c.expect("in their places", capacity, 0)
		if left := c.gate.rounds.waiting; len(left) > 0 {
			c.t.Errorf("callers are still counted: %v", left)
		}
	})
}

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
