//go:build planted

package frontend

import (
	"testing"

	"dems/test/planted"
)

// The planted bug OpenWindow removes the limit on batches in flight. So many then overtake a delayed batch that the
// nodes no longer accept its number, and the front end loses its session. This shows that
// TestOvertakenBatchStaysInTheWindow would find the bug.
func TestPlantedOpenWindow(t *testing.T) {
	defer planted.Plant(planted.OpenWindow)()
	if inFlight, isSessionLost := overtakeDelayedBatch(t); !isSessionLost {
		t.Errorf("the session is kept with %d batches in flight", inFlight)
	}
}

// The planted bug EagerStream proposes a command of a batch stream before the previous one is answered. This shows that
// TestOrderWithBatchesInFlight would find the bug. One seed is enough, because it sends hundreds of commands, and
// delays a fifth of the batches.
func TestPlantedEagerStream(t *testing.T) {
	defer planted.Plant(planted.EagerStream)()
	const seed = 1
	if disorder := simulateDistantStreams(t, seed); disorder == nil {
		t.Error("the lines are found in order")
	}
}
