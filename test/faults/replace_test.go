//go:build linux

package faults

import (
	"slices"
	"testing"
	"time"

	"dems/node/repair"
	"dems/node/storage"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// interruption is one replacement during which a process is killed. The role says which one.
type interruption struct{ step, role string }

// interruptions returns every step with every role that can be killed there or, at the short scale,
// every step once.
func interruptions() []interruption {
	roles := []string{"leader", "accused", "front end"}
	var all []interruption
	for i, step := range append(slices.Clone(repair.Steps), storage.Steps...) {
		for j, role := range roles {
			if testscale.Full || j == i%len(roles) {
				all = append(all, interruption{step, role})
			}
		}
	}
	return all
}

// TestReplacementIsInterrupted kills the leader, the accused node or the front end at every step of
// a replacement, under load: the replacement is still finished, and nothing that was acknowledged
// is lost.
func TestReplacementIsInterrupted(t *testing.T) {
	t.Parallel()
	const perCluster = 6 // two convictions for each of three nodes, which avoids a quarantine
	for chunk := range slices.Chunk(interruptions(), perCluster) {
		points := harness.Failpoints{Dir: t.TempDir()}
		c := harness.StartProcesses(t, 3, "DEMSD_FAILPOINTS="+points.Dir, harness.DefaultElectionTimeout)
		tr := harness.NewTraffic(t, 4, c.REST())
		tr.Every = max(harness.Pace, 5*time.Millisecond)
		tr.Start()
		for i, interrupted := range chunk {
			t.Run(interrupted.step+" "+interrupted.role, func(t *testing.T) {
				defer points.Disarm(t)
				accused, other := c.Nodes[i%3], c.Nodes[(i+1)%3]
				interrupt(c, t, points, interrupted, accused, other)
				tr.Wrong.ExpectNone(t, "wrong answers")
				tr.Failed.ExpectNone(t, "failed requests")
			})
			if t.Failed() {
				break
			}
		}
		tr.Finish()
		tr.Verify()
		tr.Wrong.ExpectNone(t, "wrong answers")
		tr.Failed.ExpectNone(t, "failed requests")
		c.WaitEqual(20 * time.Second)
		c.ExpectEqualCityLogs()
		if t.Failed() {
			return
		}
		c.Close()
	}
}

// interrupt makes a node wrong, kills a process at a step of the node's replacement, starts the
// process again, and waits until the replacement is finished.
func interrupt(c *harness.ProcessCluster, t *testing.T, points harness.Failpoints, i interruption, accused, other string) {
	t.Helper()
	c.WaitHealthy(harness.StepDeadline)
	if i.step == "hand-over" { // only a leader that is convicted itself hands over
		c.Lead(accused)
	} else {
		c.Lead(other)
	}
	before := c.Sequence()
	points.Arm(t, i.step) // a node that reaches the step pauses there
	begin := c.Fault(accused, "wrong-state")
	pausedNode := points.WaitReached(t, i.step)
	killed := map[string]string{"accused": accused, "front end": "fe1"}[i.role]
	if i.role == "leader" {
		killed = pausedNode
		if pausedNode == accused && i.step != "hand-over" { // the step runs on the accused node, not on the leader
			killed = c.LeaderNow()
		}
	}
	c.Kill(killed)
	points.Disarm(t)
	c.Start(killed)
	c.WaitIncident("readdition", accused, before, harness.StepDeadline)
	c.WaitHealthy(harness.StepDeadline)
	t.Logf("%s replaced although %s was killed when %s had reached %s: %v after the fault", accused, killed, pausedNode, i.step, harness.Rounded(time.Since(begin)))
	c.ExpectOnlyReplaced(accused, before)
}
