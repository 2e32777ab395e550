package rest

import (
	"sync"
	"time"
)

// maxCounted is how many callers a rate serves in a second. It bounds the memory for counting.
const maxCounted = 1 << 16

// rate counts the requests of each caller in the current second. The zero value is ready to use.
type rate[Caller comparable] struct {
	mu     sync.Mutex
	since  time.Time // the beginning of the second that is counted
	counts map[Caller]int
}

// allows counts a request, and reports whether its caller is within a limit.
func (r *rate[Caller]) allows(caller Caller, limit int, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now.Sub(r.since) >= time.Second {
		r.since, r.counts = now, map[Caller]int{}
	}

	sent, isCounted := r.counts[caller]
	lacksRoom := !isCounted && len(r.counts) == maxCounted
	if sent == limit || lacksRoom {
		return false
	}
	r.counts[caller] = sent + 1
	return true
}
