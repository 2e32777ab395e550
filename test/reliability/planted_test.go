//go:build linux

package reliability

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"dems/cluster"
	"dems/drill/report"
	"dems/test/internal/harness"
	"dems/test/planted"
)

// drillUntilItFails repeats a drill that passes, a few times. A short drill meets some bugs only two
// or three times, so it can also miss them: that depends on its seed and on the order of its requests.
func drillUntilItFails(c *harness.DevCluster, scenario string, more ...string) (got harness.Outcome, r *report.Report) {
	c.T.Helper()
	const (
		mostDrills = 4
		deadline   = 5 * time.Minute // a drill allows itself minutes to search and explain wrong histories
	)
	for range mostDrills {
		got, r = c.DrillWithin(deadline, scenario, more...)
		if r == nil || !r.Passed {
			break
		}
		c.T.Logf("the drill with seed %d has found nothing", r.Seed)
	}
	return got, r
}

// TestDrillFindsPlantedBugs runs drills on clusters with a planted bug: each drill finds it and
// names the right invariant. This shows that the checks can fail.
func TestDrillFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	program := harness.DemsdWith(t, planted.Edits...)
	for _, test := range []struct {
		bug      planted.Bug
		scenario string
		rounds   int
		broken   string // the invariant that it violates
	}{
		// The second round cuts the leader off from the other nodes, but not from the front end: it
		// goes on answering with the state that it has.
		{bug: planted.StaleRead, scenario: "partition", rounds: 2, broken: "wrong answers"},
		// A wrong answer gets through only if the wrong node votes first, so this needs several rounds.
		{bug: planted.DoubleVote, scenario: "wrong-results", rounds: 6, broken: "wrong answers"},
		{bug: planted.LostRecord, scenario: "leader-kill", rounds: 1, broken: "double-applied"},
		{bug: planted.MonthlyLimit, scenario: "slow-network", rounds: 2, broken: "wrong answers"},
		{bug: planted.EarlyExpiry, scenario: "slow-network", rounds: 1, broken: "changes against the rules"},
	} {
		t.Run(string(test.bug), func(t *testing.T) {
			c := harness.StartDevWith(t, program, 3, t.TempDir(), "DEMS_BUG="+string(test.bug))
			got, r := drillUntilItFails(c, test.scenario, "--rounds", strconv.Itoa(test.rounds))
			if got.Status != 1 || r == nil || r.Passed { // a drill that does not pass exits with 1
				t.Fatalf("the drill did not find the bug: %v", got)
			}
			at := slices.IndexFunc(r.Invariants, func(i report.Invariant) bool { return i.Name == test.broken })
			if at < 0 || r.Invariants[at].Broken == 0 || len(r.Invariants[at].Examples) == 0 {
				t.Errorf("%s was not found broken: %q", test.broken, r.Objections())
			}
			t.Logf("%q; the search took %.1f s", r.Objections(), r.Histories.Seconds)
		})
	}
}

// TestWrongVersionIsVotedOut upgrades one node to a version that counts monthly limits incorrectly.
// Clients notice nothing. The node is replaced repeatedly, because every incarnation is wrong,
// until it is quarantined; its results never enter the state. Then the upgrade is reverted.
func TestWrongVersionIsVotedOut(t *testing.T) {
	t.Parallel()
	wrong := harness.DemsdWith(t, planted.Edits...)
	c := harness.StartProcesses(t, 3, "DEMS_BUG="+string(planted.MonthlyLimit)) // only the edited binary reads this
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	tr.WaitFor(1000)
	victim := c.Leader()
	before := c.Sequence()
	c.Programs = map[string]string{victim: wrong}
	c.Restart(victim)
	c.WaitIncident("quarantine", victim, before, 2*time.Minute)
	c.ExpectOnlyReplaced(victim, before)
	tr.WaitFor(500)
	delete(c.Programs, victim)
	c.Restart(victim)
	c.Replace(victim)
	c.WaitHealthy(harness.ReadyDeadline)
	tr.WaitFor(500)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.ExpectOnlyReplaced(victim, before)
	for _, n := range c.WaitEqual(30 * time.Second).Nodes {
		want := uint64(1)
		if n.ID == victim {
			want += cluster.MaxReplacementsPerHour + 1 // the automatic replacements, and the manual one
		}
		if n.Incarnation != want {
			t.Errorf("%s has incarnation %d, want %d", n.ID, n.Incarnation, want)
		}
	}
	t.Logf("%d answers; the wrong version was replaced %d times and then kept out", tr.Done.Load(), cluster.MaxReplacementsPerHour)
}
