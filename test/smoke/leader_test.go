//go:build linux

package smoke

import (
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
	"dems/test/testscale"
)

// TestLeaderKilled kills the leader again and again.
func TestLeaderKilled(t *testing.T) {
	harness.AloneIfMeasured(t)
	c := harness.StartDev(t, t.TempDir())
	defer c.ExpectNoAlarm()()
	o := c.Outages()
	o.OfLeader(testscale.Of(2, 50), func(leader string) {
		before := c.Signal(leader, syscall.SIGKILL)
		c.WaitRestarted(leader, before, 10*time.Second)
		o.Settle()
	})
	o.Expect("leader killed", harness.TypicalPauseOfKill, harness.LongestPauseOfKill, harness.SlowestReadOfKill)
}
