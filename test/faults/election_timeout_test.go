//go:build linux

package faults

import (
	"testing"
	"time"

	"dems/test/internal/harness"
)

func TestLongElectionTimeoutOutlastsPauses(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), harness.LongElectionTimeout)
	before := c.WaitEqual(harness.ReadyDeadline)
	traffic := harness.NewTraffic(t, 4, c.REST()) // the front end suspects a leader only while writes are waiting
	traffic.Start()

	for range 20 {
		resume := c.Suspend(before.Leader)
		time.Sleep(350 * time.Millisecond)
		resume()
		traffic.WaitFor(50)
	}

	traffic.Finish()
	traffic.Verify()
	traffic.ExpectClean()
	if after := c.WaitEqual(harness.ReadyDeadline); after.Term != before.Term {
		t.Errorf("%s leads in term %d, want %s in term %d", after.Leader, after.Term, before.Leader, before.Term)
	}

	// A leader that stays silent is still replaced.
	c.Suspend(before.Leader)
	c.WaitForNewLeader(before.Leader)
}
