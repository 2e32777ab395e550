//go:build linux

package test

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestCommandsBesideDeadNode hands leadership to a dead follower, again and again, while 16 clients write.
func TestCommandsBesideDeadNode(t *testing.T) {
	c := startDev(t, t.TempDir())
	o := c.outages()
	leader, dead := c.leading(), c.follower()
	allow := c.keepDown(dead)

	for range 3 {
		o.measure(func() {
			got := c.try("cluster", "transfer", dead)
			if got.status != 1 || !strings.Contains(got.stderr, "does not answer") {
				t.Errorf("the transfer: %v", got)
			}
			o.settle()
		})
	}
	if now := c.leaderNow(); now != leader {
		t.Errorf("%s leads after %s", now, leader)
	}

	allow()
	c.waitHealthy(30 * time.Second)
	o.expect("leadership handed to a dead node", longestPauseOfStop, longestPauseOfStop, longestPauseOfStop)
}

// TestCommandsBesideHangingDisk freezes the disk of a follower, which still answers. Writes would stop
// if it led, or if the other follower lost its vote.
func TestCommandsBesideHangingDisk(t *testing.T) {
	if !canMount() {
		t.Skip("a disk that hangs takes a file system that can be frozen, and this machine lets the test mount none")
	}
	c := startOnDisks(t, 3)
	o := c.outages()
	leader := c.leading()
	followers := slices.DeleteFunc(slices.Clone(c.nodes), func(name string) bool { return name == leader })
	hanging, needed := followers[0], followers[1]

	before := c.sequence()
	thaw := c.freeze(hanging)
	o.settle()
	o.measure(func() {
		for _, command := range [][]string{{"transfer", hanging}, {"remove", needed, "--yes"}} {
			got := c.try(append([]string{"cluster"}, command...)...)
			if got.status != 1 || !strings.Contains(got.stderr, hanging) {
				t.Errorf("%v: %v", command, got)
			}
		}

		c.replace(needed) // it has to wait for the disk
		for began := time.Now(); time.Since(began) < 1500*time.Millisecond; {
			o.settle()
		}
	})

	thaw()
	c.waitIncident("readdition", needed, before, 30*time.Second)
	c.waitHealthy(30 * time.Second)
	o.traffic.finish()
	o.traffic.verify()
	o.traffic.expectClean()
	expectWithin(t, "commands beside a hanging disk: pause", o.all[0].pause, longestPauseOfStop)
}
