package health_test

import (
	"testing"
	"time"

	"dems/node"
)

// n3 starts with its data directory from before it was replaced. The cluster must leave it to the operator to replace
// it again, because the current directory may still exist somewhere.
func TestFolderFromBeforeAReplacement(t *testing.T) {
	tests := map[string]struct {
		change       func(*node.Config)
		replacements int
	}{
		"one replacement":  {replacements: 1},
		"two replacements": {replacements: 2},
		"a short log":      {replacements: 1, change: shortLog},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			simulate(t, test.change, func(h *harness) {
				h.start()
				putBack := h.snapshotDisks("n3")
				for range test.replacements {
					h.replace("n3")
					h.awaitStates(allHealthy)
				}
				h.book(lostBookings) // only n3 loses these
				h.kill("n3")
				putBack()
				h.StartNode("n3")

				h.wantProblemShown("n3", "no_vote", "demsctl cluster replace n3")
				time.Sleep(time.Minute) // ample time for an automatic replacement
				h.awaitStates("healthy, healthy, down no_vote")

				h.replace("n3")
				h.awaitStates(allHealthy)
				h.wantServed()
			})
		})
	}
}

func TestPresentFolderReturnsAfterAnEarlierOne(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.start()
		putBackEarlier := h.snapshotDisks("n3")
		h.replace("n3")
		h.awaitStates(allHealthy)
		putBackPresent := h.snapshotDisks("n3")

		h.kill("n3")
		putBackEarlier()
		h.StartNode("n3")
		h.wantProblemShown("n3", "no_vote", "Start it with its current directory")

		h.kill("n3")
		putBackPresent()
		h.StartNode("n3")
		h.awaitStates(allHealthy)
		h.wantServed()
	})
}
