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
