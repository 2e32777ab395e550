// Package lookups caches and rate-limits the extra reads that the front end makes to explain a rejection, for example
// to quote the limit that a request has exceeded.
//
// While rejections are rare, each gets its own read, which shows the cluster as of that rejection or later. During a
// rush, they share the result of a read from the last second. The package starts timers, but no other goroutines.
package lookups

import (
	"context"
	"sync"
	"time"
)

const (
	// timeout is how long a read may delay a refusal.
	timeout = 500 * time.Millisecond
	// maxAge is how long the value of a read is kept.
	maxAge = time.Second
	// costRatio limits all reads together to a tenth of the time: each read advances Lookups.paidUntil by costRatio
	// times its duration. Slow reads therefore can't hold up a batch stream that has many rejections.
	costRatio = 10
	// leastCost is the minimum duration that a read is charged. With costRatio, it allows 20 reads a second.
	leastCost = 5 * time.Millisecond
	// credit is how far Lookups.paidUntil may be in the future before no new reads are started. It allows a burst of
	// 200 fast reads, or two that time out.
	credit = 10 * time.Second
)

// Lookups caches the latest reads of a front end. The zero value is ready to use.
type Lookups struct {
	mu        sync.Mutex
	newest    map[any]*lookup // the last read started for each key, which may be in progress or have failed
	known     map[any]*lookup // the last successful read for each key
	paidUntil time.Time       // when the cost of all reads so far will have been paid off; see costRatio
}

// lookup is one read.
type lookup struct {
	sequence uint64 // the log index of the rejection that started the read

	ready chan struct{} // closed when value is set
	value any           // nil if the read has failed
}

// Get returns the value for key, either from the cache or by calling read, and reports whether it has one. sequence is
// the log index of the rejection that is being explained. A value that was read for an earlier rejection is used only
// if the budget for reads is exhausted.
//
// key must be comparable, and calls with equal keys must have the same T and an equivalent read. Callers share the
// value, and must not modify it.
func Get[T any](
	ctx context.Context, l *Lookups, key any, sequence uint64, read func(context.Context) (T, error),
) (value T, found bool) {
	chosen, isNew := l.choose(key, sequence)
	if chosen == nil {
		return value, false
	}
	if isNew {
		l.fill(ctx, key, chosen, func(ctx context.Context) (any, error) { return read(ctx) })
	}

	select {
	case <-chosen.ready:
		value, found = chosen.value.(T)
	case <-ctx.Done():
	}
	return value, found
}

// choose returns the lookup to use for key and sequence. If isNew is true, the caller must fill it. It returns nil if
// the budget is exhausted and there is no lookup to share.
func (l *Lookups) choose(key any, sequence uint64) (chosen *lookup, isNew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	now, newest := time.Now(), l.newest[key]
	isSpent := l.paidUntil.Sub(now) >= credit
	switch known := l.known[key]; {
	case known != nil && (isSpent || sequence <= known.sequence):
		return known, false
	case isSpent, newest != nil && sequence <= newest.sequence:
		return newest, false
	}

	if l.newest == nil {
		l.newest, l.known = map[any]*lookup{}, map[any]*lookup{}
	}
	if l.paidUntil.Before(now) {
		l.paidUntil = now
	}
	l.paidUntil = l.paidUntil.Add(costRatio * leastCost)
	l.newest[key] = &lookup{sequence: sequence, ready: make(chan struct{})}
	return l.newest[key], true
}

// fill calls read, and stores the result in own. Other requests may be waiting for it, so it ignores the cancellation
// of ctx.
func (l *Lookups) fill(ctx context.Context, key any, own *lookup, read func(context.Context) (any, error)) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	defer l.finish(key, own, time.Now())

	if value, err := read(ctx); err == nil {
		own.value = value
	}
}

// finish charges the part of the read's duration that choose hasn't charged in advance, and wakes the waiting requests.
func (l *Lookups) finish(key any, own *lookup, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.paidUntil = l.paidUntil.Add(costRatio * max(time.Since(began)-leastCost, 0))
	if latest := time.Now().Add(2 * credit); l.paidUntil.After(latest) { // cap the debt, in case many concurrent reads have timed out
		l.paidUntil = latest
	}

	if known := l.known[key]; own.value != nil && (known == nil || known.sequence <= own.sequence) {
		l.known[key] = own
	}
	close(own.ready)
	time.AfterFunc(maxAge, func() { l.forget(key, own) })
}

// forget removes old from the cache, unless a newer lookup has replaced it.
func (l *Lookups) forget(key any, old *lookup) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.newest[key] == old {
		delete(l.newest, key)
	}
	if l.known[key] == old {
		delete(l.known, key)
	}
}
