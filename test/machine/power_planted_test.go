//go:build linux && planted

package machine

import (
	"regexp"
	"testing"

	"dems/test/internal/harness"
	"dems/test/planted"
)

// TestPlantedMissingSyncs shows that the checks after a power loss fail for each sync that is left out.
func TestPlantedMissingSyncs(t *testing.T) {
	t.Parallel()
	findings := map[planted.Bug]string{
		planted.UnsyncedLog:      `acknowledged request is lost|has ended.*raft\.db`,
		planted.UnsyncedSnapshot: `snapshot.* (is damaged|are missing)`,
		planted.UnsyncedCityLog:  `city log records are lost`,
		planted.UnsyncedFile:     `has ended.*node\.json is damaged`,
	}
	for _, bug := range planted.Syncs {
		t.Run(string(bug), func(t *testing.T) {
			// The kernel may write the data of its own accord just before the cut.
			var err error
			for attempt := 0; attempt < 3 && err == nil; attempt++ {
				err = losePowerWith(t, bug)
			}

			finding, known := findings[bug]
			if err == nil || !known || !regexp.MustCompile(finding).MatchString(err.Error()) {
				t.Fatalf("found %v, want %s", err, finding)
			}
			t.Log(err)
		})
	}
}

// losePowerWith returns what the checks find after a cluster with a bug has lost power.
func losePowerWith(t *testing.T, bug planted.Bug) error {
	b := newBlackout(t, "DEMS_BUG="+string(bug))
	defer b.Close()
	for _, name := range b.Nodes {
		b.Programs[name] = harness.DemsdWith(t, planted.Edits...)
	}
	if bug != planted.UnsyncedLog {
		b.Environment = append(b.Environment, frequentSnapshots...)
	}
	if bug == planted.UnsyncedCityLog { // from level 2 on, nothing depends on these files
		b.Environment = append(b.Environment, "DEMSD_LEVEL=1")
	}
	b.found()

	if bug == planted.UnsyncedLog {
		// Freezing syncs a disk. The nodes can then start again, and only the answers show the loss.
		for _, name := range b.Nodes {
			b.Freeze(name)()
		}
		b.work()
	} else {
		b.work()
		for _, name := range b.Nodes {
			b.waitSnapshot(name, completeSnapshot)
		}
	}

	b.cutAll()
	return b.checkRecovery()
}
