package writes

import (
	"context"
	"time"

	"dems/cluster"
)

const (
	// maxLinger is the longest time for which a batch waits for the clients of the one before.
	maxLinger = 10 * time.Millisecond
	// maxRest is how many batches in a row do not wait, at most, because clients have not come back.
	maxRest = 64
)

// linger makes batches fuller. Clients that send their next request when they have an answer fall into
// two halves that take turns, and each half waits for the other's batch. If a batch waits a moment for
// those who were just answered, all share one batch. A lone client never waits.
//
// Waiting is of no use if requests come at their own pace. It is then tried ever more seldom.
type linger struct {
	answered int       // requests of the last batch
	waiting  int       // requests that came while it was in progress
	until    time.Time // the end of the wait for those who were answered

	rest     int  // batches that are still not to wait
	nextRest int  // the rest after the next wait in vain
	inDoubt  bool // the last wait has not shown who came
}

// answering notes that the requests of a batch are about to be answered, while others wait. Without
// the wait, a client would lose up to the time of two batches, so it is never longer.
func (l *linger) answering(answered, waiting int, took time.Duration) {
	l.answered, l.waiting = answered, waiting
	l.until = time.Now().Add(min(2*took, maxLinger))
}

// wait waits for the clients that were just answered. It is called when a request is in the queue.
func (l *linger) wait(ctx context.Context, q *queue) {
	expected := min(l.answered+l.waiting, cluster.MaxBatchCommands)
	left := time.Until(l.until)
	if left <= 0 || q.length() >= expected {
		return
	}
	if l.rest > 0 {
		l.rest--
		return
	}

	missing := expected - q.waitFor(ctx, expected, left)
	l.learn(missing <= l.answered/4)
}

// learn sets the rest after a wait. That the batch has filled proves nothing if many requests came during
// the batch before, too. They were either the other half, which has joined now, or come at their own pace.
func (l *linger) learn(hasFilled bool) {
	wasInDoubt := l.inDoubt
	l.inDoubt = false

	switch {
	case hasFilled && l.waiting <= l.answered/4:
		l.nextRest /= 2
	case hasFilled && !wasInDoubt:
		l.inDoubt = true
	default:
		l.rest = l.nextRest
		l.nextRest = min(2*l.nextRest+1, maxRest)
	}
}
