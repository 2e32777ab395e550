//go:build linux

package test

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"
)

// The claims of docs/internals/testing.md about a change of leader.
const (
	typicalPauseOfKill  = 150 * time.Millisecond
	longestPauseOfKill  = 500 * time.Millisecond
	longestPauseOfStop  = time.Second
	longestPauseOfMove  = 50 * time.Millisecond
	slowestReadOfKill   = 250 * time.Millisecond
	settledAfterFailure = 500 // answers after which a failure has no effect any more
)

// leading returns the name of the leader. It first waits until every node is a healthy voter and
// has applied all entries, because a node may learn of a new leader late.
func (c *members) leading() string {
	c.t.Helper()
	c.waitHealthy(30 * time.Second)
	var leader string
	reached := uint64(0)
	eventually(c.t, 30*time.Second, "all nodes follow", func() error {
		status, err := c.clusterStatus()
		if err != nil {
			return err
		}
		if reached == 0 {
			for _, n := range status.Nodes {
				reached = max(reached, n.Applied)
			}
			reached++
		}
		leader = status.Leader
		for _, n := range status.Nodes {
			if n.Applied < reached || leader == "" {
				return fmt.Errorf("index %d: %+v", reached, status)
			}
		}
		return nil
	})
	return leader
}

// waitLed waits until another node leads.
func (c *members) waitLed(before string) {
	c.t.Helper()
	eventually(c.t, 20*time.Second, "another leader than "+before, func() error {
		status, err := c.clusterStatus()
		if err == nil && (status.Leader == "" || status.Leader == before) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}

// outages measures the pauses that failures cause while 16 clients write and read.
type outages struct {
	members *members
	traffic *traffic
	all     []figures
}

func (c *members) outages() *outages {
	c.t.Helper()
	o := &outages{members: c, traffic: newTraffic(c.t, trafficWriters, c.rest())}
	o.traffic.start()
	o.traffic.waitFor(1000)
	return o
}

// settle waits until the last failure has no effect any more.
func (o *outages) settle() { o.traffic.waitFor(settledAfterFailure) }

// measure measures the pause that one failure causes.
func (o *outages) measure(fail func()) {
	begin := time.Now()
	fail()
	o.all = append(o.all, o.traffic.between(begin, time.Now()))
}

// ofLeader measures repeated failures of the leader.
func (o *outages) ofLeader(times int, fail func(leader string)) {
	for range times {
		leader := o.members.leading()
		o.measure(func() { fail(leader) })
	}
}

// expect ends the traffic, checks that no request failed and no answer was wrong, and compares the
// pauses with the claims.
func (o *outages) expect(what string, typical, longest, read time.Duration) {
	t := o.members.t
	t.Helper()
	o.traffic.finish()
	o.traffic.verify()
	o.traffic.expectClean()
	o.members.expectNoAccusations()
	var pauses, reads []time.Duration
	for _, measured := range o.all {
		pauses, reads = append(pauses, measured.pause), append(reads, measured.slowestRead)
	}
	slices.Sort(pauses)
	t.Logf("%s, %d times: longest pause between acknowledged writes p50 %v, max %v; slowest read p50 %v, max %v; each: %v", what,
		len(o.all), rounded(quantile(pauses, 0.5)), rounded(quantile(pauses, 1)), rounded(quantile(reads, 0.5)), rounded(quantile(reads, 1)), pauses)
	expectWithin(t, what+": typical pause", quantile(pauses, 0.5), typical)
	expectEachWithin(t, what+": pause", pauses, longest)
	expectEachWithin(t, what+": slowest read", reads, read)
}

// TestLeaderKilled kills the leader again and again.
func TestLeaderKilled(t *testing.T) {
	c := startDev(t, t.TempDir())
	o := c.outages()
	o.ofLeader(scale(8, 50), func(leader string) {
		before := c.signal(leader, syscall.SIGKILL)
		c.waitRestarted(leader, before, 10*time.Second)
		o.settle()
	})
	o.expect("leader killed", typicalPauseOfKill, longestPauseOfKill, slowestReadOfKill)
}

// TestLeaderStopped suspends the leader's process, and resumes it when another node leads.
func TestLeaderStopped(t *testing.T) {
	c := startDev(t, t.TempDir())
	o := c.outages()
	o.ofLeader(scale(3, 10), func(leader string) {
		resume := c.suspend(leader)
		c.waitLed(leader)
		o.settle()
		resume()
		c.waitHealthy(20 * time.Second)
	})
	o.expect("leader stopped", longestPauseOfStop, longestPauseOfStop, longestPauseOfStop)
}

// TestLeadershipHandedOver transfers leadership from node to node.
func TestLeadershipHandedOver(t *testing.T) {
	c := startDev(t, t.TempDir())
	o := c.outages()
	o.ofLeader(scale(5, 20), func(leader string) {
		c.lead(c.nodes[(slices.Index(c.nodes, leader)+1)%len(c.nodes)])
		o.settle()
	})
	o.expect("leadership handed over", longestPauseOfMove, longestPauseOfMove, slowestReadOfKill)
}
