package writes

import (
	"context"
	"time"

	"dems/cluster"
)

const (
	// maxFillWait is the longest time for which a batch waits for the clients of the one before.
	maxFillWait = 10 * time.Millisecond
	// maxSkipped is how many batches in a row do not wait, at most, because clients have not come back.
	maxSkipped = 64
)

// fillWait makes batches fuller. Clients that send their next request when they have an answer fall into
// two halves that take turns, and each half waits for the other's batch. If a batch waits a moment for
// those who were just answered, all share one batch. A lone client never waits.
//
// Waiting is of no use if requests come at their own pace. It is then tried ever more seldom.
type fillWait struct {
	answered int       // requests of the last batch
	waiting  int       // requests that came while it was in progress
	until    time.Time // the end of the wait for those who were answered

	skips     int  // how many more batches skip the wait
	nextSkips int  // how many will after the next useless wait
	inDoubt   bool // the last wait has not shown who came
}

// answering notes that the requests of a batch are about to be answered, while others wait. Without
// the wait, a client would lose up to the time of two batches, so it is never longer.
func (l *fillWait) answering(answered, waiting int, took time.Duration) {
	l.answered = answered
	l.waiting = waiting
	l.until = time.Now().Add(min(2*took, maxFillWait))
}

// wait waits for the clients that were just answered. It is called when a request is in the queue.
func (l *fillWait) wait(ctx context.Context, q *queue) {
	expected := min(l.answered+l.waiting, cluster.MaxBatchCommands)
	left := time.Until(l.until)
	if left <= 0 || q.length() >= expected {
		return
	}
	if l.skips > 0 {
		l.skips--
		return
	}

	missing := expected - q.waitFor(ctx, expected, left)
	l.adjustBackoff(missing <= l.answered/4)
}

// adjustBackoff sets how many batches skip the wait. hasFilled says that most of the expected requests came.
func (l *fillWait) adjustBackoff(hasFilled bool) {
	wasInDoubt := l.inDoubt
	l.inDoubt = false

	switch {
	case hasFilled && l.waiting <= l.answered/4:
		// Few requests came during the last batch, so those that came now are from the clients that were answered.
		l.nextSkips /= 2
	case hasFilled && !wasInDoubt:
		// Many requests came during the last batch, too. They were either the other half of the clients, which has
		// joined now, or they come at their own pace. The next wait shows which.
		l.inDoubt = true
	default:
		// The wait was useless.
		l.skips = l.nextSkips
		l.nextSkips = min(2*l.nextSkips+1, maxSkipped)
	}
}
