//go:build linux

package machine

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dems/drill/report"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestComposeDrill runs demsctl drill against a cluster in containers.
func TestComposeDrill(t *testing.T) {
	t.Parallel()
	c := newComposeCluster(t)
	c.skipSyncs()
	at := slices.Index(c.environment, "DEMSD_ENABLE_FAULTS=false")
	c.environment[at] = "DEMSD_ENABLE_FAULTS=true"
	t.Cleanup(c.remove)
	c.makeImage()
	c.up()
	c.WaitEqual(harness.ReadyDeadline)
	for _, test := range []struct {
		scenario string
		rounds   int
	}{
		{scenario: "partition", rounds: testscale.Of(1, 5)}, // there are five kinds of partition
		{scenario: "shared-bug", rounds: 1},
		{scenario: "wrong-results", rounds: 2}, // the leader and a follower
	} {
		t.Run(test.scenario, func(t *testing.T) {
			forSubtest := *c
			forSubtest.T = t
			forSubtest.drill(test.scenario, test.rounds)
		})
	}
	c.makeDrill()
	c.WaitEqual(harness.ReadyDeadline)
}

// makeDrill runs make drill, which starts its own cluster. Although it gets the environment of c, it must leave the
// containers of c alone, and leave no volumes or keys behind.
func (c *composeCluster) makeDrill() {
	imageMutex.Lock()
	defer imageMutex.Unlock()
	defer c.try("docker", "rmi", c.image+"-drill")

	list := func() string {
		return c.run("docker", "volume", "ls", "--quiet", "--filter", "name=dems-drill-") + c.compose("ps", "-q")
	}
	before, temporary := list(), c.T.TempDir()
	rounds := testscale.Of(1, 20)
	output := c.run("make", "drill", "TMPDIR="+temporary,
		fmt.Sprintf("DRILL=leader-kill --rounds %d --keep %s -o json", rounds, c.T.TempDir()))
	c.expectPassed("leader-kill", rounds, output[strings.Index(output, "\n{")+1:]) // the JSON report follows make's own output

	if after := list(); after != before {
		c.T.Errorf("the volumes of drills and the cluster's containers were\n%s\nand are\n%s", before, after)
	}
	if keys, _ := filepath.Glob(filepath.Join(temporary, "*", "*.key")); keys != nil {
		c.T.Errorf("%v is left behind", keys)
	}
}

// drill runs a drill that has to pass.
func (c *composeCluster) drill(scenario string, rounds int) {
	c.T.Helper()
	output := c.run(harness.Demsctl(), "drill", scenario, "--compose", c.project, "--endpoint", c.URL, "--rounds", strconv.Itoa(rounds),
		"--keep", filepath.Join(c.DataDir, scenario), "-o", "json")
	c.expectPassed(scenario, rounds, output)
}

// expectPassed checks the report with which output begins.
func (c *composeCluster) expectPassed(scenario string, rounds int, output string) {
	c.T.Helper()
	var r report.Report
	if err := json.NewDecoder(strings.NewReader(output)).Decode(&r); err != nil {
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
