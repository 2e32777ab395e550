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
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

func TestQueueOverflows(t *testing.T) {
	ready(t, 3, func(h *harness) {
		old := h.w.suspendLeadership()
		time.Sleep(2 * members.PollInterval) // until the polls have shown that there is no leader
		results := make([]<-chan outcome, writes.QueueLimit)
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
		time.Sleep(2 * members.PollInterval) // until the polls have shown that there is no leader
		var cancels []context.CancelFunc
		results := make(chan error, 2*writes.QueueLimit)
		for range 2 { // together twice as many as may wait
			for i := range writes.QueueLimit {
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
		if waiting := h.core.proposer.Waiting(); waiting != 0 {
			t.Errorf("%d abandoned commands are in the queue", waiting)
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
