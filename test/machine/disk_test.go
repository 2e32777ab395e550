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
	c := harness.StartOnDisks(t, 3)
	o := c.Outages()
	o.OfLeader(testscale.Of(1, 5), func(leader string) {
		begin := time.Now()
		thaw := c.Freeze(leader)
		c.WaitLed(leader)
		t.Logf("%s: another leads after %v", leader, harness.Rounded(time.Since(begin)))
		o.Settle()
		thaw()
		c.WaitHealthy(30 * time.Second)
	})
	const claimed = 2 * time.Second
	o.Expect("leader's disk hangs", claimed, claimed, claimed)
}

// TestCommandsBesideHangingDisk freezes the disk of a follower, which still answers. Writes would stop
// if it led, or if the other follower lost its vote.
func TestCommandsBesideHangingDisk(t *testing.T) {
	harness.AloneIfMeasured(t)
	if !harness.CanMount() {
		t.Skip("a disk that hangs takes a file system that can be frozen, and this machine lets the test mount none")
	}
	c := harness.StartOnDisks(t, 3)
	o := c.Outages()
	leader := c.Leading()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == leader })
	hanging, needed := followers[0], followers[1]

	before := c.Sequence()
	thaw := c.Freeze(hanging)
	o.Settle()
	o.Measure(func() {
		for _, command := range [][]string{{"transfer", hanging}, {"remove", needed, "--yes"}} {
			got := c.Try(append([]string{"cluster"}, command...)...)
			if got.Status != 1 || !strings.Contains(got.Stderr, hanging) {
				t.Errorf("%v: %v", command, got)
			}
		}

		c.Replace(needed) // it has to wait for the disk
		for began := time.Now(); time.Since(began) < 1500*time.Millisecond; {
			o.Settle()
		}
	})

	thaw()
	c.WaitIncident("readdition", needed, before, 30*time.Second)
	c.WaitHealthy(30 * time.Second)
	o.Traffic.Finish()
	o.Traffic.Verify()
	o.Traffic.ExpectClean()
	harness.ExpectWithin(t, "commands beside a hanging disk: pause", o.All[0].Pause, harness.LongestPauseOfStop)
}
