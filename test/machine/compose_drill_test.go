//go:build linux

package machine

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"dems/drill/report"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestComposeDrill runs demsctl drill against a cluster in containers.
func TestComposeDrill(t *testing.T) {
	t.Parallel()
	c := newComposeCluster(t)
	at := slices.Index(c.environment, "DEMSD_ENABLE_FAULTS=false")
	c.environment[at] = "DEMSD_ENABLE_FAULTS=true"
	t.Cleanup(c.remove)
	c.makeImage()
	c.up()
	c.WaitEqual(harness.ReadyDeadline)
	for _, test := range []struct {
		scenario string
		rounds   int
	}{{"leader-kill", testscale.Of(1, 20)}, {"partition", testscale.Of(1, 5)}, {"shared-bug", 1}, {"wrong-results", 2}} {
		t.Run(test.scenario, func(t *testing.T) {
			within := *c
			within.T = t
			within.drill(test.scenario, test.rounds)
		})
	}
	c.WaitEqual(harness.ReadyDeadline)
}

// drill runs a drill that has to pass.
func (c *composeCluster) drill(scenario string, rounds int) {
	c.T.Helper()
	output := c.run(harness.Demsctl(), "drill", scenario, "--compose", c.project, "--endpoint", c.URL, "--rounds", strconv.Itoa(rounds),
		"--keep", filepath.Join(c.DataDir, scenario), "-o", "json")
	var r report.Report
	if err := json.Unmarshal([]byte(output), &r); err != nil {
		c.T.Fatalf("%v: %s", err, output)
	}
	if !r.Passed || len(r.Rounds) != rounds || r.Operations.Acknowledged == 0 || r.Operations.Failed+r.Operations.Unknown != 0 {
		c.T.Errorf("%s", output)
	}
	if r.Histories.Checked == 0 || r.Histories.Undecided+r.Histories.NotLinearizable != 0 {
		c.T.Errorf("%+v", r.Histories)
	}
	total := r.Total()
	c.T.Logf("%s, %d rounds in %.0f s: %d operations, %d histories; %+v", scenario, rounds, r.Seconds, r.Operations.Tried, r.Histories.Checked, total)
}
