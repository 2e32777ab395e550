//go:build planted

package election

import (
	"errors"
	"testing"
	"testing/synctest"

	"dems/test/planted"
)

// TestPlantedEarlyCommits checks that the scenarios in dangers (early_commit_test.go) can fail. Each planted bug
// removes one condition of the early commit, and its scenario must then return the expected error.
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
