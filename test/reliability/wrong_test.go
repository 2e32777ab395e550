//go:build linux

package reliability

import (
	"context"
	"slices"
	"testing"
	"time"

	generator "dems/drill/load"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// The claims of docs/internals/testing.md about a wrong node.
const (
	longestDetection   = 100 * time.Millisecond // from the fault to the conviction, under load
	longestReplacement = 2 * time.Second        // from the fault until it is a voter again
)

// preload gives the cluster a state of a realistic size. It uses other events and customers than the test's traffic.
func preload(c *harness.Cluster, bookings uint64) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*time.Minute)
	defer cancel()
	config := generator.Defaults
	config.Endpoints, config.Token = []string{c.URL}, c.Tokens()
	config.Duration, config.Operations = time.Minute, bookings
	config.Warmup = 0
	config.Events = 50
	config.Customers = harness.FirstWritersCustomer // the traffic's customers start at this number
	config.Keep = true                              // the bookings stay after the run
	report, err := generator.Run(ctx, config)
	if err != nil || report.Operations != bookings {
		c.T.Fatalf("preloading %d bookings: %+v, %v", bookings, report, err)
	}
}

// TestWrongNodeIsReplaced makes a follower and the leader wrong in each way while 16 clients write
// and read: no client notices, and the node is replaced.
func TestWrongNodeIsReplaced(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	preload(&c.Cluster, testscale.Of[uint64](10_000, 50_000))
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	var detections []time.Duration
	for i, test := range []struct{ kind, role string }{
		{"wrong-results", "follower"}, {"wrong-results", "leader"}, {"wrong-state", "follower"}, {"wrong-state", "leader"},
	} {
		t.Run(test.kind+" "+test.role, func(t *testing.T) {
			// Another node each time: a node that is replaced too often is quarantined.
			victim, other := c.Nodes[i%3], c.Nodes[(i+1)%3]
			c.WaitHealthy(30 * time.Second)
			if test.role == "leader" {
				c.Lead(victim)
			} else {
				c.Lead(other)
			}
			tr.WaitFor(500) // until the change of leader has no effect any more
			quietBegin := time.Now()
			tr.WaitFor(testscale.Of[int64](2000, 10_000))
			before := c.Sequence()
			quiet := tr.Between(quietBegin, time.Now())
			injected := c.Fault(victim, test.kind)
			seen := c.WaitReplaced(victim, before, 30*time.Second)
			readded := seen["readdition"]
			during := tr.Between(injected, readded)
			tr.WaitFor(testscale.Of[int64](1000, 10_000))
			found, replaced := seen["conviction"].Sub(injected), readded.Sub(injected)
			t.Logf("%s (%s): convicted after %v, removed after %v, voter again after %v", test.role, victim, harness.Rounded(found),
				harness.Rounded(seen["removal"].Sub(injected)), harness.Rounded(replaced))
			t.Logf("quiet: %v", quiet)
			t.Logf("during: %v", during)
			detections = append(detections, found)
			harness.ExpectWithin(t, "voter again", replaced, longestReplacement)
			harness.ExpectHardlySlower(t, during, quiet)
			c.ExpectOnlyReplaced(victim, before)
			tr.ExpectClean()
		})
	}
	harness.ExpectEachWithin(t, "found", detections, longestDetection)
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.WaitEqual(20 * time.Second)
	c.ExpectEqualCityLogs()
	t.Logf("%d answers, all checked against the model", tr.Done.Load())
}

// TestOneWrongAndOneDead kills one of five nodes at the moment at which another one becomes wrong.
func TestOneWrongAndOneDead(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 5)
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	tr.WaitFor(testscale.Of[int64](1000, 10_000))
	for _, kind := range []string{"wrong-results", "wrong-state"} {
		for _, role := range []string{"follower", "leader"} {
			leader := c.WaitForStableLeader()
			at := slices.Index(c.Nodes, leader)
			wrong, dead := c.Nodes[(at+1)%5], c.Nodes[(at+2)%5]
			if role == "leader" {
				dead = leader
			}
			before := c.Sequence()
			begin := time.Now()
			c.Kill(dead)
			c.Fault(wrong, kind)
			c.WaitReplaced(wrong, before, harness.StepDeadline)
			t.Logf("%s, and the %s killed: voter again after %v", kind, role, harness.Rounded(time.Since(begin)))
			c.Start(dead)
			c.WaitHealthy(harness.StepDeadline)
			tr.WaitFor(testscale.Of[int64](500, 5000))
			c.ExpectOnlyReplaced(wrong, before)
		}
	}
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.WaitEqual(20 * time.Second)
	c.ExpectEqualCityLogs()
	t.Logf("%d answers, all checked against the model", tr.Done.Load())
}
