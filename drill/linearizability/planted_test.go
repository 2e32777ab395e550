//go:build planted

package linearizability

import (
	"testing"

	"dems/drill/history"
	"dems/test/planted"
)

// TestPlantedBugsOfTheRules shows that the model does not explain a state machine with one of these bugs.
func TestPlantedBugsOfTheRules(t *testing.T) {
	for bug, play := range map[planted.Bug]func(*testing.T, uint64) []history.Operation{
		planted.FormerMonth: playTheatre, planted.AnyTitle: playTheatre, planted.FixedLimit: playTheatre,
		planted.OversoldCategory: playShop, planted.PartialOrder: playShop, planted.BlockedLine: playShop,
		planted.SmallestFirst: playShop, planted.SecondScan: playShop,
		planted.DoublePlace: playHall, planted.VoidCode: playHall, planted.KeptCode: playHall,
		planted.SecondReturn: playHall,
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
