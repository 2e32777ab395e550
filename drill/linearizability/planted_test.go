//go:build planted

package linearizability

import (
	"testing"

	"dems/internal/planted"
)

// TestPlantedBugsOfLevel3 shows that the model does not explain a state machine with one of these bugs.
func TestPlantedBugsOfLevel3(t *testing.T) {
	for _, bug := range []planted.Bug{planted.FormerMonth, planted.AnyTitle, planted.FixedLimit} {
		t.Run(string(bug), func(t *testing.T) {
			defer planted.Plant(bug)()
			for seed := range uint64(theatreSeeds) {
				if got := Check(t.Context(), playTheatre(t, seed), Options{}); len(got.Violations) > 0 {
					return
				}
			}
			t.Errorf("the model explains all of %d histories", theatreSeeds)
		})
	}
}
