//go:build linux

package machine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestDiskHangs freezes the leader's disk while 16 clients write: the leader gives up leadership,
// and no request fails.
func TestDiskHangs(t *testing.T) {
	harness.AloneIfMeasured(t)
	if !harness.CanMount() {
		t.Skip("a disk that hangs takes a file system that can be frozen, and this machine lets the test mount none")
	}
	c := harness.StartOnDisks(t, 3, harness.DefaultElectionTimeout)
	outages := c.Outages()
	outages.MeasureLeaderFailures(testscale.Of(1, 5), func(leader string) {
		begin := time.Now()
		thaw := c.Freeze(leader)
		c.WaitForNewLeader(leader)
		t.Logf("%s: another leads after %v", leader, harness.Rounded(time.Since(begin)))
		outages.Settle()
		thaw()
		c.WaitHealthy(30 * time.Second)
	})
	const maxFailover = 2 * time.Second // for the leader to notice the hang, and for another node to take over
	outages.FinishAndCheck("leader's disk hangs", harness.OutageLimits{
		MedianPause:  maxFailover,
		LongestPause: maxFailover,
		SlowestRead:  maxFailover,
	})
}

// TestCommandsBesideHangingDisk freezes the disk of a follower, which still responds. Writes would stop if it became
// the leader, or if the other follower were removed or replaced. So the cluster must reject or delay those commands.
func TestCommandsBesideHangingDisk(t *testing.T) {
	harness.AloneIfMeasured(t)
	if !harness.CanMount() {
		t.Skip("a disk that hangs takes a file system that can be frozen, and this machine lets the test mount none")
	}
	c := harness.StartOnDisks(t, 3, harness.DefaultElectionTimeout)
	outages := c.Outages()
	leader := c.WaitForStableLeader()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == leader })
	hanging, needed := followers[0], followers[1]

	before := c.Sequence()
	thaw := c.Freeze(hanging)
	outages.Settle()
	outages.Measure(func() {
		for _, command := range [][]string{{"transfer", hanging}, {"remove", needed, "--yes"}} {
			got := c.Try(append([]string{"cluster"}, command...)...)
			if got.Status != exitFailed || !strings.Contains(got.Stderr, hanging) {
				t.Errorf("%v: %v", command, got)
			}
		}

		c.Replace(needed)                           // accepted, but it must not begin until the disk works again
		const observation = 1500 * time.Millisecond // longer than the pause that is allowed below
		for began := time.Now(); time.Since(began) < observation; {
			outages.Settle()
		}
	})

	thaw()
	c.WaitIncident("readdition", needed, before, 30*time.Second)
	c.WaitHealthy(30 * time.Second)
	outages.Traffic.Finish()
	outages.Traffic.Verify()
	outages.Traffic.ExpectClean()
	harness.ExpectWithin(t, "commands beside a hanging disk: pause", outages.All[0].Pause, harness.LongestPauseOfStop)
}
