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
	wantErrors := map[planted.Bug]string{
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

			wantError, known := wantErrors[bug]
			if err == nil || !known || !regexp.MustCompile(wantError).MatchString(err.Error()) {
				t.Fatalf("found %v, want %s", err, wantError)
			}
			t.Log(err)
		})
	}
}

// losePowerWith returns what the checks find after a cluster with a bug has lost power.
func losePowerWith(t *testing.T, bug planted.Bug) error {
	c := newPowerCluster(t, "DEMS_BUG="+string(bug))
	defer c.Close()
	if bug == planted.UnsyncedCityLog { // only the city logs of level 1 are state
		c.bootstrapAtLevel1()
	}
	for _, name := range c.Nodes {
		c.Programs[name] = harness.DemsdWith(t, planted.Edits...)
	}
	if bug != planted.UnsyncedLog { // the other bugs are checked after a snapshot
		c.Environment = append(c.Environment, frequentSnapshots...)
	}
	if c.load == nil {
		c.bootstrap()
	} else {
		harness.MustSucceed(t, c.powerOn(c.Nodes...))
	}

	if bug == planted.UnsyncedLog {
		// Freezing a disk flushes it. So the nodes have a valid log to restart from, which lacks only the later writes.
		for _, name := range c.Nodes {
			thaw := c.Freeze(name)
			thaw()
		}
		c.startLoad()
		c.cutAllPower()
	} else {
		c.cutPowerAfterSnapshots()
	}
	return c.checkRecovery()
}
