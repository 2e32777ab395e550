//go:build planted

package frontend

import (
	"testing"

	"dems/test/planted"
)

// The nodes forget the number of the batch that is delayed, so its outcome is lost with the session.
func TestPlantedOpenWindow(t *testing.T) {
	defer planted.Plant(planted.OpenWindow)()
	if inFlight, isLost := overtake(t); !isLost {
		t.Errorf("the session is kept with %d batches in flight", inFlight)
	}
}

// With one seed, the test sends hundreds of pairs of lines, and delays a fifth of the batches.
func TestPlantedEagerStream(t *testing.T) {
	defer planted.Plant(planted.EagerStream)()
	if playDistant(t, 1) == nil {
		t.Error("the lines are found in order")
	}
}
