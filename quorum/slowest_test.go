package quorum

import (
	"testing"
	"time"
)

// Slowest remembers the leader's slowest answer of the current window of time, and of the previous one.
func TestSlowest(t *testing.T) {
	start := time.Unix(1e9, 0)
	var s Slowest
	for _, step := range []struct{ after, took, want time.Duration }{ // after: since start; took 0: no answer
		{after: 0, took: 0, want: 0},
		{after: 0, took: 2, want: 2},
		{after: 1, took: 1, want: 2},
		{after: recentWindow, took: 1, want: 2},
		{after: 2 * recentWindow, took: 0, want: 1}, // the slow answer is forgotten
		{after: 4 * recentWindow, took: 0, want: 0}, // and in the end all of them
	} {
		now := start.Add(step.after)
		if step.took > 0 {
			s.Add(now, step.took)
		}
		if got := s.Recent(now); got != step.want {
			t.Errorf("after %v: %v, want %v", step.after, got, step.want)
		}
	}
}
