//go:build linux

package faults

import (
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestOneNodeDown keeps a follower dead for a while: the other nodes continue with the same leader.
// Meanwhile they take snapshots and truncate the log, so the node needs a snapshot when it is back,
// and the city logs that it missed.
func TestOneNodeDown(t *testing.T) {
	c := harness.StartDev(t, t.TempDir(), "DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=100", "DEMSD_TRAILING_LOGS=50")
	before := c.WaitEqual(20 * time.Second)
	victim := c.Follower()
	l := harness.NewLoad(c)
	l.Every = 5 * time.Millisecond // the load lasts for 20 s, however fast the machine is
	l.Start(t)
	l.WaitFor(t, 200)
	allow := c.KeepDown(victim)
	const down = 8 * time.Second // longer than every timeout between servers but one
	begin := time.Now()
	for time.Since(begin) < down {
		l.WaitFor(t, 100)
	}
	if err := l.Finish(); err != nil {
		t.Errorf("requests failed: %v", err)
	}
	t.Logf("slowest request with %s down for %v: %v", victim, down, l.SlowestRequest().Round(time.Millisecond))
	if after, err := c.ClusterStatus(); err != nil || after.Leader != before.Leader || after.Term != before.Term {
		t.Errorf("leader %s in term %d, before it was %s in term %d; %v", after.Leader, after.Term, before.Leader, before.Term, err)
	}
	for _, n := range before.Nodes {
		if n.ID == victim && n.Applied == 0 {
			t.Errorf("%s had applied nothing before", victim)
		}
	}
	allow()
	begin = time.Now()
	c.WaitEqual(30 * time.Second)
	t.Logf("equal again %v after it was allowed to start", time.Since(begin).Round(time.Millisecond))
	if len(harness.Snapshots(c.DataDir, victim)) == 0 {
		t.Errorf("%s has no snapshot", victim)
	}
	l.Settle(t)
	l.Verify(t)
	c.ExpectEqualCityLogs()
}
