//go:build linux

package reliability

import (
	"slices"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestLeaderStopped suspends the leader's process, and resumes it when another node leads.
func TestLeaderStopped(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	o := c.Outages()
	o.OfLeader(testscale.Of(3, 10), func(leader string) {
		resume := c.Suspend(leader)
		c.WaitLed(leader)
		o.Settle()
		resume()
		c.WaitHealthy(20 * time.Second)
	})
	o.Expect("leader stopped", harness.LongestPauseOfStop, harness.LongestPauseOfStop, harness.LongestPauseOfStop)
}

// TestLeadershipHandedOver transfers leadership from node to node.
func TestLeadershipHandedOver(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	o := c.Outages()
	o.OfLeader(testscale.Of(5, 20), func(leader string) {
		c.Lead(c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)])
		o.Settle()
	})
	o.Expect("leadership handed over", harness.LongestPauseOfMove, harness.LongestPauseOfMove, harness.SlowestReadOfKill)
}
