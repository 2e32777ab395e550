//go:build linux

package reliability

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestLeaderStopped suspends the leader's process, and resumes it when another node leads.
func TestLeaderStopped(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	outages := c.Outages()
	outages.MeasureLeaderFailures(testscale.Of(3, 10), func(leader string) {
		resume := c.Suspend(leader)
		c.WaitForNewLeader(leader)
		outages.Settle()
		resume()
		c.WaitHealthy(20 * time.Second)
	})
	outages.FinishAndCheck("leader stopped", harness.OutageLimits{
		MedianPause:  harness.LongestPauseOfStop,
		LongestPause: harness.LongestPauseOfStop,
		SlowestRead:  harness.LongestPauseOfStop,
	})
}

// TestLeadershipHandedOver transfers leadership from node to node.
func TestLeadershipHandedOver(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	outages := c.Outages()
	outages.MeasureLeaderFailures(testscale.Of(5, 20), func(leader string) {
		next := c.Nodes[(slices.Index(c.Nodes, leader)+1)%len(c.Nodes)]
		c.MustSend(http.MethodPost, "/v1/cluster/leader", map[string]any{"to": next}) // Lead would retry a failure
		outages.Settle()
	})
	outages.FinishAndCheck("leadership handed over", harness.OutageLimits{
		MedianPause:  harness.LongestPauseOfMove,
		LongestPause: harness.LongestPauseOfMove,
		SlowestRead:  harness.SlowestReadOfKill,
	})
}
