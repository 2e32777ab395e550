//go:build planted

package linearizability

import (
	"testing"

	"dems/drill/history"
	"dems/internal/planted"
)

// TestPlantedBugsOfLevel3 shows that the model does not explain a state machine with one of these bugs.
func TestPlantedBugsOfLevel3(t *testing.T) {
	for bug, play := range map[planted.Bug]func(*testing.T, uint64) []history.Operation{
		planted.FormerMonth: playTheatre, planted.AnyTitle: playTheatre, planted.FixedLimit: playTheatre,
		planted.OversoldCategory: playShop, planted.PartialOrder: playShop, planted.BlockedLine: playShop,
		planted.SmallestFirst: playShop, planted.SecondScan: playShop,
	} {
		t.Run(string(bug), func(t *testing.T) {
			defer planted.Plant(bug)()
			for seed := range uint64(theatreSeeds) {
				if got := Check(t.Context(), play(t, seed), Options{}); len(got.Violations) > 0 {
					return
				}
			}
			t.Errorf("the model explains all of %d histories", theatreSeeds)
		})
	}
}
