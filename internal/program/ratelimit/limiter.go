// Package ratelimit limits how often each of any number of callers may do something, in a fixed amount of memory. It keeps
// no names, and starts no goroutine.
package ratelimit

import (
	"hash/maphash"
	"sync"
	"time"
)

// A Limiter has room for groupCount × groupSize names, in 512 KiB.
const (
	groupCount = 4096
	groupSize  = 8
)

const day = 24 * time.Hour

// Limiter is a token bucket for each name. It is safe for concurrent use. A nil Limiter allows everything.
//
// When a group is full, a new name replaces the one that has used the least of its allowance. So a flood of names
// neither blocks anybody else, as shared buckets would, nor frees a name that has reached its limit.
type Limiter struct {
	burst    int           // how many uses are allowed at once
	interval time.Duration // how long it takes to regain one
	seed     maphash.Seed
	start    time.Time

	mu     sync.Mutex
	groups [][groupSize]bucket // nil until the first use
}

type bucket struct {
	hash   uint64
	fullAt time.Duration // when the whole burst is available again, counted from Limiter.start
}

// New returns a Limiter that allows each name burst uses at once, and then one per interval.
func New(burst int, interval time.Duration) *Limiter {
	return &Limiter{burst: burst, interval: interval, seed: maphash.MakeSeed(), start: time.Now()}
}

// PerDay returns a Limiter that allows each name count uses at once, which it regains over a day.
func PerDay(count int) *Limiter { return New(count, day/time.Duration(count)) }

// Take counts a use by name, and reports whether it is allowed. A rejected use doesn't count.
func (l *Limiter) Take(name string) bool { return l.take(name, 1) == 0 }

// Refund undoes a Take that was allowed.
func (l *Limiter) Refund(name string) { l.add(name, -1) }

// Allows is like Take, but counts nothing.
func (l *Limiter) Allows(name string) bool { return l.Wait(name) == 0 }

// Wait returns how long name has to wait for its next use.
func (l *Limiter) Wait(name string) time.Duration { return l.waitFor(name, 1) }

// Charge counts a use that has already happened. If it exceeds the limit, the next one has to wait longer.
func (l *Limiter) Charge(name string) { l.add(name, 1) }

// Drain is like Take, but a rejected use takes what is left. So a Limiter that is drained for every request never has more
// room than an equal one that counts only some of them.
func (l *Limiter) Drain(name string) (isAllowed bool) {
	isAllowed = true
	l.update(name, func(used time.Duration) time.Duration {
		isAllowed = l.excess(used, 1) == 0
		return min(used+l.interval, l.capacity())
	})
	return isAllowed
}

// take counts uses if they are allowed, and otherwise returns how long name has to wait.
func (l *Limiter) take(name string, uses int) (wait time.Duration) {
	l.update(name, func(used time.Duration) time.Duration {
		if wait = l.excess(used, uses); wait > 0 {
			return used
		}
		return used + time.Duration(uses)*l.interval
	})
	return wait
}

func (l *Limiter) waitFor(name string, uses int) (wait time.Duration) {
	l.update(name, func(used time.Duration) time.Duration {
		wait = l.excess(used, uses)
		return used
	})
	return wait
}

func (l *Limiter) add(name string, uses int) {
	l.update(name, func(used time.Duration) time.Duration { return used + time.Duration(uses)*l.interval })
}

func (l *Limiter) capacity() time.Duration { return time.Duration(l.burst) * l.interval }

func (l *Limiter) excess(used time.Duration, uses int) time.Duration {
	return max(used+time.Duration(uses)*l.interval-l.capacity(), 0)
}

// update passes change the time that name needs to regain its whole burst, and stores the result as the new one.
func (l *Limiter) update(name string, change func(used time.Duration) time.Duration) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()

	now := time.Since(l.start)
	b := l.bucketLocked(name)
	b.fullAt = now + change(max(b.fullAt-now, 0))
}

func (l *Limiter) bucketLocked(name string) *bucket {
	if l.groups == nil {
		l.groups = make([][groupSize]bucket, groupCount)
	}

	hash := maphash.String(l.seed, name)
	group := &l.groups[hash%groupCount]
	leastUsed := &group[0]
	for i := range group {
		if group[i].hash == hash {
			return &group[i]
		}
		if group[i].fullAt < leastUsed.fullAt {
			leastUsed = &group[i]
		}
	}
	*leastUsed = bucket{hash: hash}
	return leastUsed
}
