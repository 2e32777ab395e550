package frontend

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/wait"
)

func requestOf(commands ...dems.Command) *request {
	return &request{commands: commands, isStream: len(commands) > 1, done: make(chan answer, 1)}
}

func TestQueue(t *testing.T) {
	q := queue{filled: wait.NewSignal()}
	if q.take(5) != nil {
		t.Error("took something from an empty queue")
	}
	var waiters []*request
	for range queueLimit {
		waiter := requestOf(getEvent(1))
		waiters = append(waiters, waiter)
		if !q.add(waiter) {
			t.Fatalf("full after %d", len(waiters))
		}
	}
	if q.add(requestOf(getEvent(1))) {
		t.Error("took more than the limit")
	}
	taken := q.take(cluster.MaxBatchCommands)
	if len(taken) != cluster.MaxBatchCommands || taken[0] != waiters[0] ||
		taken[len(taken)-1] != waiters[len(taken)-1] {
		t.Error("did not take the first requests")
	}
	q.putBack(taken[100:200])
	again := q.take(101)
	if again[0] != waiters[100] || again[99] != waiters[199] || again[100] != waiters[cluster.MaxBatchCommands] {
		t.Error("requests that were put back do not come first")
	}
	gone := waiters[cluster.MaxBatchCommands+1]
	q.remove(gone)
	q.remove(gone)
	if next := q.take(1); next[0] != waiters[cluster.MaxBatchCommands+2] {
		t.Error("a removed request is still there")
	}
	ctx, cancel := context.WithCancel(context.Background())
	if !q.wait(ctx) {
		t.Error("waits although something is there")
	}
	q.take(queueLimit)
	cancel()
	if q.wait(ctx) {
		t.Error("something is there although it was taken")
	}
}

func TestQueueOverflows(t *testing.T) {
	ready(t, 3, func(h *harness) {
		old := h.w.suspendLeadership()
		time.Sleep(2 * pollInterval) // until the front end has relayDelay
		results := make([]<-chan outcome, queueLimit)
		for i := range results {
			results[i] = h.background(addEvent(i%100, 5))
		}
		synctest.Wait()
		started := time.Now()
		_, err := h.do(addEvent(1, 5))
		refused, ok := errors.AsType[*dems.Error](err)
		if !ok || refused.Code != dems.Unavailable || !strings.Contains(refused.Detail, "Too many") ||
			time.Since(started) > 0 {
			t.Errorf("got %v after %v", err, time.Since(started))
		}
		h.w.elect(old)
		for _, result := range results {
			h.await(result, time.Second)
		}
		h.must(addEvent(101, 5), 0)
	})
}

// Abandoned requests leave the queue and are never applied.
func TestCancelledRequestsLeaveTheQueue(t *testing.T) {
	ready(t, 3, func(h *harness) {
		old := h.w.suspendLeadership()
		time.Sleep(2 * pollInterval) // until the front end has relayDelay
		var cancels []context.CancelFunc
		results := make(chan error, 2*queueLimit)
		for range 2 { // together twice as many as may wait
			for i := range queueLimit {
				ctx, cancel := context.WithCancel(context.Background())
				cancels = append(cancels, cancel)
				go func() {
					_, err := h.core.Do(ctx, addEvent(i%100, 5))
					results <- err
				}()
			}
			synctest.Wait()
			for _, cancel := range cancels {
				cancel()
			}
			for range cancels {
				if err := <-results; dems.CodeOf(err) != dems.Unavailable || strings.Contains(err.Error(), "Too many") {
					t.Fatalf("got %v", err)
				}
			}
			cancels = nil
		}
		if waiting := h.core.proposer.queue.take(queueLimit); waiting != nil {
			t.Errorf("%d abandoned commands are in the queue", len(waiting))
		}
		h.w.elect(old)
		h.must(addEvent(101, 5), 50*time.Millisecond)
		for i := range 100 {
			h.wantApplied(addEvent(i, 5), 0)
		}
	})
}

// A request is abandoned while it is proposed. When it turns out that it was not applied, it is not
// proposed again.
func TestAbandonedWhileProposed(t *testing.T) {
	ready(t, 3, func(h *harness) {
		refuse := make(chan struct{})
		h.w.setLies(h.node(1), lies{propose: func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
			select {
			case <-refuse:
			case <-ctx.Done():
			}
			return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
		}})
		ctx, cancel := context.WithCancel(context.Background())
		given := make(chan error, 1)
		go func() {
			_, err := h.core.Do(ctx, addEvent(1, 5))
			given <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-given; dems.CodeOf(err) != dems.Indeterminate {
			t.Errorf("got %v", err)
		}
		close(refuse)
		h.w.setLies(h.node(1), lies{})
		h.must(addEvent(2, 5), time.Second)
		h.wantApplied(addEvent(1, 5), 0)
	})
}

// One user has thousands of requests waiting. Those of the other users are in the next batch, and
// each user's requests stay in order.
func TestUsersTakeTurns(t *testing.T) {
	q := &queue{filled: wait.NewSignal()}
	ask := func(user, count int) {
		for number := range count {
			by := dems.UserID{City: dems.City{'T', 'O', 'R'}, Role: dems.Customer, Number: uint16(user)}
			q.add(requestOf(dems.Command{By: by, Capacity: uint32(number)}))
		}
	}
	ask(1, 3000)
	ask(2, 2)
	ask(3, 300)
	last := map[uint16]int{}
	for batch, want := range []map[uint16]int{
		{1: 255, 2: 2, 3: 255}, {1: 466, 3: 45, 4: 1}, {1: 512},
	} {
		if batch == 1 {
			ask(4, 1)
		}
		got := map[uint16]int{}
		for _, r := range q.take(cluster.MaxBatchCommands) {
			user := r.commands[0].By.Number
			if number := int(r.commands[0].Capacity); number != last[user] {
				t.Fatalf("request %d of user %d comes before request %d", number, user, last[user])
			}
			last[user]++
			got[user]++
		}
		equal(t, want, got)
	}
}
