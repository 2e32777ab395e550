package signin

import (
	"hash/maphash"
	"sync"
	"time"
)

// A limiter has room for limiterGroups × groupSize names, in 512 KiB.
const (
	limiterGroups = 4096
	groupSize     = 8
)

// limiter is a token bucket for each name, in a fixed amount of memory. It keeps only hashes of the names.
//
// When a group is full, a new name replaces the one that has used the least of its allowance. So a flood of names
// neither blocks anybody else, as shared buckets would, nor frees a name that has reached its limit.
type limiter struct {
	burst    int           // how many uses are allowed at once
	interval time.Duration // how long it takes to regain one
	seed     maphash.Seed
	start    time.Time

	mu     sync.Mutex
	groups [][groupSize]bucket // nil until the first use
}

type bucket struct {
	hash   uint64
	fullAt time.Duration // when the whole burst is available again, counted from limiter.start
}

func newLimiter(burst int, interval time.Duration) *limiter {
	return &limiter{burst: burst, interval: interval, seed: maphash.MakeSeed(), start: time.Now()}
}

// take counts a use by name, and reports whether it is allowed. A rejected use doesn't count.
func (l *limiter) take(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	b := l.bucketLocked(name)
	if !l.hasRoom(b) {
		return false
	}
	b.fullAt = max(b.fullAt, time.Since(l.start)) + l.interval
	return true
}

// allows is like take, but counts nothing.
func (l *limiter) allows(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hasRoom(l.bucketLocked(name))
}

func (l *limiter) hasRoom(b *bucket) bool {
	return b.fullAt-time.Since(l.start) <= time.Duration(l.burst-1)*l.interval
}

// refund undoes a take that was allowed.
func (l *limiter) refund(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bucketLocked(name).fullAt -= l.interval
}

func (l *limiter) bucketLocked(name string) *bucket {
	if l.groups == nil {
		l.groups = make([][groupSize]bucket, limiterGroups)
	}

	hash := maphash.String(l.seed, name)
	group := &l.groups[hash%limiterGroups]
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
