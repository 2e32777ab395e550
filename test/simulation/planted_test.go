//go:build planted

package simulation

import (
	"regexp"
	"testing"

	"dems/internal/planted"
)

// findings are, for each bug, the seed and the kind of run that find it, and the report of the
// checks.
var findings = map[planted.Bug]struct {
	Options
	message string
}{
	planted.StaleRead:      {Options{Seed: 2}, `which does not hold at`},
	planted.DoubleVote:     {Options{Seed: 0, Nodes: 3, Wrong: 2}, `which is not what the entry gave`},
	planted.LostRecord:     {Options{Seed: 4}, `has another result at \d+ than before|has applied another entry`},
	planted.MonthlyLimit:   {Options{Seed: 2}, `was never made wrong and has state`},
	planted.LateIsWrong:    {Options{Seed: 0}, `was never made wrong and is convicted`},
	planted.Gullible:       {Options{Seed: 2}, `was never made wrong and is convicted`},
	planted.Blind:          {Options{Seed: 2}, `after all faults were over: n\d has state`},
	planted.Hasty:          {Options{Seed: 2}, `is emptied while it is a member`},
	planted.Impatient:      {Options{Seed: 0, Nodes: 5, Wrong: 2}, `nodes are being replaced at once`},
	planted.OldIncarnation: {Options{Seed: 2}, `is emptied twice`},
	// If the other nodes cannot outvote the node, another one waits for a correct snapshot for
	// ever.
	planted.Unproven:    {Options{Seed: 4}, `was never made wrong and has state|ready false`},
	planted.Stranded:    {Options{Seed: 3}, `fe2 does not answer`},
	planted.Unforgiving: {Options{Seed: 0, Nodes: 3, Wrong: 2}, `after all faults were over: n\d\.\d is convicted`},

	planted.MajorityFounding: {Options{Seed: 0}, `deletes the last copy|has applied another entry|has founded a cluster`},
	planted.SnapshotGap:      {Options{Seed: 0}, `were called healthy|not all nodes are healthy|after all faults were over`},
}

// TestPlantedBugs plants one bug at a time and expects the simulation to find it. It begins with
// the seed that is known to find it or, with more seeds than usual, with the first one.
func TestPlantedBugs(t *testing.T) {
	for _, bug := range planted.Bugs() {
		t.Run(string(bug), func(t *testing.T) {
			defer planted.Plant(bug)()
			finding, most := findings[bug], 20
			if *seeds > 100 {
				finding.Seed, most = 0, 100
			}
			expected := regexp.MustCompile(finding.message)
			for range most {
				if err := Run(t, finding.Options).Err; err != nil {
					t.Logf("seed %d: %v", finding.Seed, err)
					if !expected.MatchString(err.Error()) {
						t.Errorf("this does not match %s", expected)
					}
					return
				}
				finding.Seed++
			}
			t.Errorf("%d seeds, and nothing was found", most)
		})
	}
}
