//go:build linux

package machine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestCommandsBesideDeadNode hands leadership to a dead follower, again and again, while 16 clients write.
func TestCommandsBesideDeadNode(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	o := c.Outages()
	leader, dead := c.Leading(), c.Follower()
	allow := c.KeepDown(dead)

	for range 3 {
		o.Measure(func() {
			got := c.Try("cluster", "transfer", dead)
			if got.Status != 1 || !strings.Contains(got.Stderr, "does not answer") {
				t.Errorf("the transfer: %v", got)
			}
			o.Settle()
		})
	}
	if now := c.LeaderNow(); now != leader {
		t.Errorf("%s leads after %s", now, leader)
	}

	allow()
	c.WaitHealthy(30 * time.Second)
	o.Expect("leadership handed to a dead node", harness.LongestPauseOfStop, harness.LongestPauseOfStop, harness.LongestPauseOfStop)
}

// TestCommandsBesideHangingDisk freezes the disk of a follower, which still answers. Writes would stop
// if it led, or if the other follower lost its vote.
func TestCommandsBesideHangingDisk(t *testing.T) {
	if !canMount() {
		t.Skip("a disk that hangs takes a file system that can be frozen, and this machine lets the test mount none")
	}
	c := harness.StartOnDisks(t, 3)
	o := c.Outages()
	leader := c.Leading()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == leader })
	hanging, needed := followers[0], followers[1]

	before := c.Sequence()
	thaw := freeze(c, hanging)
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
