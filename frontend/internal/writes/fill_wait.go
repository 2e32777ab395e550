package writes

import (
	"context"
	"time"

	"dems/cluster"
)

const (
	// maxFillWait is the longest time for which a batch waits for the clients of the previous batch.
	maxFillWait = 10 * time.Millisecond
	// maxSkipped is the most batches in a row that skip the wait after it has proved useless.
	maxSkipped = 64
)

// fillWait delays a batch briefly, so that batches become fuller.
//
// Many clients send their next request as soon as they get a response. Such clients tend to split into two groups:
// while the batch of one group is in flight, the requests of the other wait in the queue. So every request takes the
// time of two batches. If a batch waits a moment for the clients that were just answered, both groups merge into one
// batch. A single client never waits, because its own request is the only one that is expected.
//
// Waiting is useless if requests arrive independently of the responses. It is then tried less and less often.
type fillWait struct {
	answered int       // how many requests the last batch had
	waiting  int       // how many were queued while it was in flight
	until    time.Time // the deadline of the next wait

	skips     int  // how many more batches skip the wait
	nextSkips int  // the value of skips after the next useless wait
	inDoubt   bool // the last wait filled the batch, but perhaps not with the clients that were answered
}

// answering is called just before a batch is answered. answered is the number of its requests, waiting is the number of
// those in the queue, and took is how long the batch took. Missing the next batch costs a client at most the time of
// two batches, so the wait is never longer than that.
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

	// The wait has succeeded if at least three quarters of the answered clients seem to have returned.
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
		// Many requests came during the last batch, too. Either they were from the second group of clients, which has
		// now merged with the first, or requests arrive independently of the responses. The next wait shows which.
		l.inDoubt = true
	default:
		// The wait was useless.
		l.skips = l.nextSkips
		l.nextSkips = min(2*l.nextSkips+1, maxSkipped)
	}
}
