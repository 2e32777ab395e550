//go:build planted

package election

import (
	"errors"
	"testing"
	"testing/synctest"

	"dems/test/planted"
)

// TestPlantedEarlyCommits leaves out one condition at a time, and expects its history to go wrong.
func TestPlantedEarlyCommits(t *testing.T) {
	for _, bug := range planted.Commits {
		t.Run(string(bug), func(t *testing.T) {
			danger, found := dangers[bug]
			if !found {
				t.Fatal("no history shows the bug")
			}

			defer planted.Plant(bug)()
			synctest.Test(t, func(t *testing.T) {
				err := danger.play(newStage(t, danger.voters))
				t.Log(err)
				if !errors.Is(err, danger.without) {
					t.Errorf("want: %v", danger.without)
				}
			})
		})
	}
}
