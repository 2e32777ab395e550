package quorum

import "time"

// recentWindow, times 1 to 2, is how long an answer counts as recent.
const recentWindow = 2500 * time.Millisecond

// Slowest is the longest recent answer time of a leader. The zero value knows no answer.
type Slowest struct {
	current, previous time.Duration // in the window that began then, and in the one before
	began             time.Time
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
