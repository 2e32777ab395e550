package quorum

import "time"

// recentWindow is the length of the periods into which Slowest groups response times. It remembers the current period
// and the previous one.
const recentWindow = 2500 * time.Millisecond

// Slowest tracks the leader's longest recent response time. Callers derive their timeouts from it, so that they don't
// mistake a busy leader for a dead one. The zero Slowest is ready to use.
type Slowest struct {
	current, previous time.Duration // the maximum in the current window, and in the one before
	began             time.Time     // the start of the current window
}

// advance begins a new window if the current one is over.
func (s *Slowest) advance(now time.Time) {
	if age := now.Sub(s.began); age >= 2*recentWindow {
		*s = Slowest{began: now}
	} else if age >= recentWindow {
		*s = Slowest{previous: s.current, began: now}
	}
}

// Add records how long an answer took.
func (s *Slowest) Add(now time.Time, took time.Duration) {
	s.advance(now)
	s.current = max(s.current, took)
}

// Recent returns how long the slowest recent answer took, 0 if there is none.
func (s *Slowest) Recent(now time.Time) time.Duration {
	s.advance(now)
	return max(s.current, s.previous)
}
