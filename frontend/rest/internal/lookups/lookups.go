// Package lookups reads what explains a refusal, at a bounded cost.
//
// While refusals are few, each gets a read of its own, which shows the cluster as of that refusal or later. In a rush
// they share a read of the last second. The package starts no goroutine but those of its timers.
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
	// costRatio gives all reads together a tenth of the time, so slow ones do not hold up a batch stream.
	costRatio = 10
	// leastCost is what a read counts as, however fast it is. With costRatio, that allows 20 reads a second.
	leastCost = 5 * time.Millisecond
	// credit is how far reads may get ahead of their share: by 200 fast ones, or by two that time out.
	credit = 10 * time.Second
)

// Lookups has the latest reads of a front end. The zero value is ready for use.
type Lookups struct {
	mu        sync.Mutex
	newest    map[any]*lookup // by key; it may be under way, or have failed
	known     map[any]*lookup // by key: the last that succeeded
	paidUntil time.Time       // when the reads so far are within their share
}

// lookup is one read.
type lookup struct {
	sequence uint64 // of the refusal after which it began

	ready chan struct{} // closed when value is set
	value any           // nil if the read has failed
}

// Get returns the value for a key, and reports whether there is one. sequence is the log index of the refusal. The key
// must be comparable, and decide both T and what read asks for. Callers share the value, and must not change it.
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

// choose returns the lookup for a refusal or nil, and whether the caller has to fill it.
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

// fill does the read of a lookup. Others may wait for it, so it does not end with the request.
func (l *Lookups) fill(ctx context.Context, key any, own *lookup, read func(context.Context) (any, error)) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	defer l.finish(key, own, time.Now())

	if value, err := read(ctx); err == nil {
		own.value = value
	}
}

// finish charges a read for its time, and makes it ready.
func (l *Lookups) finish(key any, own *lookup, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.paidUntil = l.paidUntil.Add(costRatio * max(time.Since(began)-leastCost, 0))
	if latest := time.Now().Add(2 * credit); l.paidUntil.After(latest) { // many reads may have timed out at once
		l.paidUntil = latest
	}

	if known := l.known[key]; own.value != nil && (known == nil || known.sequence <= own.sequence) {
		l.known[key] = own
	}
	close(own.ready)
	time.AfterFunc(maxAge, func() { l.forget(key, own) })
}

// forget drops a lookup, unless another has replaced it.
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
