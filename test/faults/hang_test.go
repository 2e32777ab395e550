//go:build linux

package faults

import (
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestStoppedNodesUnderLoad suspends a follower, and then the leader: no request fails, and each
// node catches up when it resumes and is a healthy voter again.
func TestStoppedNodesUnderLoad(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	l := harness.NewLoad(c)
	l.Start(t)
	l.WaitFor(t, 200)
	for _, hang := range []struct {
		what   string
		victim func() string
	}{{"follower", c.Follower}, {"leader", c.Leader}} {
		victim := hang.victim()
		l.SlowestRequest()
		begin := time.Now()
		resume := c.Suspend(victim)
		c.WaitDown(victim)
		l.WaitFor(t, 500)
		slowest, hanging := l.SlowestRequest(), time.Since(begin)
		resume()
		begin = time.Now()
		c.WaitHealthy(20 * time.Second)
		t.Logf("%s (%s) hanging for %v: slowest request %v; healthy %v after it went on", hang.what, victim,
			hanging.Round(time.Millisecond), slowest.Round(time.Millisecond), time.Since(begin).Round(time.Millisecond))
	}
	if err := l.Finish(); err != nil {
		t.Errorf("requests failed: %v", err)
	}
	l.Settle(t)
	l.Verify(t)
	for _, n := range c.WaitEqual(20 * time.Second).Nodes {
		if n.Incarnation != 1 {
			t.Errorf("%s has incarnation %d: it was replaced for being late", n.ID, n.Incarnation)
		}
	}
	c.ExpectEqualCityLogs()
}

// TestKilledNodesUnderLoad kills a follower, then the leader, stops the leader with SIGTERM, and
// kills both followers one after the other: no request fails. The slowest request shows how long
// each interruption was.
func TestKilledNodesUnderLoad(t *testing.T) {
	c := harness.StartDev(t, t.TempDir())
	l := harness.NewLoad(c)
	l.Start(t)
	l.WaitFor(t, 500)
	t.Logf("slowest request without any failure: %v", l.SlowestRequest())
	for _, failure := range []struct {
		what   string
		victim func() string
		signal syscall.Signal
	}{
		{"follower killed", c.Follower, syscall.SIGKILL},
		{"leader killed", c.Leader, syscall.SIGKILL},
		{"leader terminated", c.Leader, syscall.SIGTERM},
		{"another follower killed", c.Follower, syscall.SIGKILL},
	} {
		victim := failure.victim()
		l.SlowestRequest()
		begin := time.Now()
		before := c.Signal(victim, failure.signal)
		c.WaitRestarted(victim, before, 10*time.Second)
		restarted := time.Since(begin)
		l.WaitFor(t, 500)
		c.WaitHealthy(20 * time.Second)
		t.Logf("%s (%s): restarted after %v, healthy after %v, slowest request %v", failure.what, victim,
			restarted.Round(time.Millisecond), time.Since(begin).Round(time.Millisecond), l.SlowestRequest().Round(time.Millisecond))
		if failures := l.Failures.Load(); failures > 0 {
			t.Errorf("%s: %d requests failed: %v", failure.what, failures, l.Finish())
			break
		}
	}
	if err := l.Finish(); err != nil {
		t.Errorf("requests failed: %v", err)
	}
	l.Settle(t)
	l.Verify(t)
	c.WaitEqual(10 * time.Second)
	c.ExpectEqualCityLogs()
	t.Logf("%d requests acknowledged", l.Done.Load())
}
