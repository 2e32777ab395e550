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
			if got := Check(t.Context(), playTheatre(t, 0), Options{}); len(got.Violations) != 1 {
				t.Errorf("%+v", got)
			}
		})
	}
}
