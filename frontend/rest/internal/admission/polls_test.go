package admission

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dems"
)

func TestPollsGoInRoundsWhileWritesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, group := newIdleGate(), roundSize/waitingShare
		var served atomic.Int64
		poll := func(count int) {
			for range count {
				go func() {
					if g.Poll(t.Context()) == nil {
						served.Add(1)
					}
				}()
			}
		}
		write := func() chan struct{} {
			answer, pass := make(chan struct{}), g.Pass(Caller{})
			go func() {
				_ = pass.Do(t.Context(), []dems.Command{{Op: dems.BookEvent}}, func(context.Context) (bool, error) {
					<-answer
					return false, nil
				})
			}()
			synctest.Wait()
			return answer
		}
		expect := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			if got := int(served.Swap(0)); got != want {
				t.Errorf("%s: %d polls went on, want %d", when, got, want)
			}
		}

		poll(2 * roundSize)
		expect("without a write", 2*roundSize)

		first, second, stuck := write(), write(), write()
		poll(roundSize + 4*group)
		expect("beside writes", roundSize)
		close(first)
		expect("after an answer", group)
		close(second)
		expect("after another answer of that round", 0)
		poll(roundSize)
		expect("in the rest of the round", roundSize-group)

		time.Sleep(longestRound)
		expect("while no write is answered", group)
		close(stuck)
		time.Sleep(3 * idleRound)
		expect("after the last write", 3*group)
	})
}

func TestPollsDoNotPileUpBehindAStuckWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rounds
		r.beginWrite()
		for range 100 * roundSize {
			r.join()
		}

		began := time.Now()
		<-r.join()
		if waited := time.Since(began); waited > longestWait+longestRound {
			t.Errorf("the last poll has waited for %v", waited)
		}
	})
}

// queue adds groups of polls, and returns the channel of each group. It fails if a poll does not have to wait.
func queue(t *testing.T, r *rounds, groups int) (begun []<-chan struct{}) {
	t.Helper()
	for range groups {
		var last <-chan struct{}
		for range groupSize {
			if last = r.join(); last == nil {
				t.Fatal("a poll has overtaken the queue")
			}
		}
		begun = append(begun, last)
	}
	return begun
}

func expectAdmitted(t *testing.T, when string, groups []<-chan struct{}, want int) {
	t.Helper()
	synctest.Wait()
	got := 0
	for _, begun := range groups {
		select {
		case <-begun:
			got++
		default:
		}
	}
	if got != want {
		t.Errorf("%s: %d groups are admitted, want %d", when, got, want)
	}
}

func backloggedRounds() *rounds {
	r := new(rounds)
	for range Backlog {
		r.beginWrite()
	}
	return r
}

func TestPollsWaitInOrderDuringABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := backloggedRounds()
		groups := queue(t, r, 2*groupsPerRound)
		time.Sleep(longestRound)
		expectAdmitted(t, "after one round", groups, 1)

		r.endWrite(0) // that was the backlog, but the queue is left
		time.Sleep(longestRound)
		groups = append(groups, queue(t, r, 1)...)
		expectAdmitted(t, "after two rounds", groups, 1+groupsPerRound)

		time.Sleep(longestRound)
		expectAdmitted(t, "after three rounds", groups, len(groups))
		if r.join() != nil {
			t.Error("a poll has to wait although the backlog and the queue are gone")
		}
	})
}

func TestLastingBacklogDelaysALonePollByOneRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := backloggedRounds()
		for range 3 {
			began := time.Now()
			<-r.join()
			if waited := time.Since(began); waited > longestRound {
				t.Errorf("the poll has waited for %v", waited)
			}
		}
	})
}

func TestPollsDoNotPileUpBehindABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds = int(longestStrictWait / longestRound)
		groups := queue(t, backloggedRounds(), 2*rounds)
		time.Sleep(longestStrictWait - longestRound)
		expectAdmitted(t, "before the longest wait", groups, rounds-1)
		time.Sleep(longestRound)
		expectAdmitted(t, "after the longest wait", groups, len(groups))
	})
}
