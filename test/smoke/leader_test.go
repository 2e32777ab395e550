//go:build linux

package smoke

import (
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestLeaderKilled repeatedly kills the leader under load, and measures how long clients have to wait. demsd dev
// restarts the node each time.
func TestLeaderKilled(t *testing.T) {
	harness.AloneIfMeasured(t)
	c := harness.StartDev(t, t.TempDir(), harness.DefaultElectionTimeout)
	stopHealthChecks := c.ExpectNoAlarm() // /healthz/all must succeed throughout
	defer stopHealthChecks()
	outages := c.Outages() // starts the load
	kills := testscale.Of(2, 50)
	outages.MeasureLeaderFailures(kills, func(leader string) {
		oldPID := c.Signal(leader, syscall.SIGKILL)
		c.WaitRestarted(leader, oldPID, 10*time.Second)
		outages.Settle()
	})
	outages.FinishAndCheck("leader killed", harness.OutageLimits{
		MedianPause:  harness.TypicalPauseOfKill,
		LongestPause: harness.LongestPauseOfKill,
		SlowestRead:  harness.SlowestReadOfKill,
	})
}
