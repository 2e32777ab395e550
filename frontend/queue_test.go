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
	"dems/frontend/internal/writes"
)

// The queued commands add or update the events 0 to 99 over and over.
// Event 101 is used to show that writes work again afterwards.

func TestQueueOverflows(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		old := h.fake.suspendLeadership()
		waitForPolls() // until the polls have shown that there is no leader
		results := make([]<-chan outcome, writes.QueueLimit)
		for i := range results {
			results[i] = h.doInBackground(addEvent(i%100, 5))
		}
		synctest.Wait()
		started := time.Now()
		_, err := h.do(addEvent(1, 5))
		refused, ok := errors.AsType[*dems.Error](err)
		if !ok || refused.Code != dems.Unavailable || !strings.Contains(refused.Detail, "Too many") ||
			time.Since(started) > 0 {
			t.Errorf("got %v after %v", err, time.Since(started))
		}
		h.fake.elect(old)
		for _, result := range results {
			h.awaitSuccess(result, time.Second)
		}
		h.mustSucceed(addEvent(101, 5), immediately)
	})
}

// Abandoned requests leave the queue and are never applied.
func TestCancelledRequestsLeaveTheQueue(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		old := h.fake.suspendLeadership()
		waitForPolls() // until the polls have shown that there is no leader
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
		h.fake.elect(old)
		h.mustSucceed(addEvent(101, 5), 50*time.Millisecond) // the next poll finds the leader
		for i := range 100 {
			h.wantTimesExecuted(addEvent(i, 5), 0)
		}
	})
}

// A request is abandoned while it is proposed. When it turns out that it was not applied, it is not
// proposed again.
func TestAbandonedWhileProposed(t *testing.T) {
	withReadyFrontEnd(t, 3, func(h *harness) {
		refuse := make(chan struct{})
		h.fake.setLies(h.node(1), lies{propose: func(ctx context.Context, _ []byte, _ proposal) (batchReply, error) {
			select {
			case <-refuse:
			case <-ctx.Done():
			}
			return batchReply{}, &cluster.ReplicaError{Kind: cluster.NotApplied}
		}})
		ctx, cancel := context.WithCancel(context.Background())
		abandoned := make(chan error, 1)
		go func() {
			_, err := h.core.Do(ctx, addEvent(1, 5))
			abandoned <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-abandoned; dems.CodeOf(err) != dems.Indeterminate {
			t.Errorf("got %v", err)
		}
		close(refuse)
		h.fake.setLies(h.node(1), lies{})
		h.mustSucceed(addEvent(2, 5), time.Second)
		h.wantTimesExecuted(addEvent(1, 5), 0)
	})
}
