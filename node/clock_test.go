package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

// TestClocksAreReadAgainForANewVoter has a leader with a wrong clock that has read two right peers.
func TestClocksAreReadAgainForANewVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := func(ctx context.Context, id cluster.NodeID) (time.Time, error) {
			if id == "n4" {
				time.Sleep(time.Millisecond)
			}
			return time.Now(), ctx.Err()
		}
		clocks := &voterClocks{
			self: "n1", own: func() time.Time { return time.Now().Add(time.Hour) }, read: read,
			turn: make(chan struct{}, 1),
		}

		for _, voters := range [][]cluster.NodeID{{"n1", "n2", "n3"}, {"n1", "n2", "n3", "n4"}} {
			got, err := clocks.confirm(t.Context(), voters)
			if now := time.Now(); err != nil || got.AtLeast.After(now) || got.AtMost.Sub(now) > clocksAgree {
				t.Errorf("%d voters confirm %+v at %v: %v", len(voters), got, now, err)
			}
		}
	})
}
