package feed

import (
	"testing"
	"time"
)

// A refresh asks the nodes for new changes. If several callers have shared one, a pause lets more of them gather for
// the next: gatherStep for each caller after the first, up to longestGather.
func TestOnlySharedRefreshesAreFollowedByAPause(t *testing.T) {
	for callers, want := range map[int64]time.Duration{0: 0, 1: 0, 2: gatherStep, 3: 2 * gatherStep, 8000: longestGather} {
		if got := gatherTime(callers); got != want {
			t.Errorf("%d callers: %v, want %v", callers, got, want)
		}
	}
}
