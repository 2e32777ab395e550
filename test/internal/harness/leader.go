//go:build linux

package harness

import (
	"slices"
	"time"
)

// The claims of docs/internals/testing.md about a change of leader.
const (
	TypicalPauseOfKill  = 150 * time.Millisecond
	LongestPauseOfKill  = 500 * time.Millisecond
	LongestPauseOfStop  = time.Second
	LongestPauseOfMove  = 50 * time.Millisecond
	SlowestReadOfKill   = 250 * time.Millisecond
	settledAfterFailure = 500 // answers after which a failure has no effect any more
)

// WaitForStableLeader returns the name of the leader. It first waits until every node is a healthy voter and
// has applied all entries, because a node may learn of a new leader late.
func (c *Cluster) WaitForStableLeader() string {
	c.T.Helper()
	c.WaitHealthy(30 * time.Second)
	reached := uint64(0)
	status := c.waitStatus(30*time.Second, "all nodes follow", func(status ClusterStatus) bool {
		if reached == 0 {
			for _, n := range status.Nodes {
				reached = max(reached, n.Applied)
			}
			reached++
		}
		return status.Leader != "" && !slices.ContainsFunc(status.Nodes, func(n nodeStatus) bool { return n.Applied < reached })
	})
	return status.Leader
}

// WaitForNewLeader waits until a node other than oldLeader is the leader.
func (c *Cluster) WaitForNewLeader(oldLeader string) {
	c.T.Helper()
	c.waitStatus(20*time.Second, "another leader than "+oldLeader, func(status ClusterStatus) bool {
		return status.Leader != "" && status.Leader != oldLeader
	})
}

// outages measures the pauses that failures cause while 16 clients write and read. A pause is the longest interval in
// which no client had a write acknowledged.
type outages struct {
	members *Cluster
	Traffic *Traffic
	All     []Figures
}

// Outages starts the traffic whose pauses are measured.
func (c *Cluster) Outages() *outages {
	c.T.Helper()
	o := &outages{members: c, Traffic: NewTraffic(c.T, TrafficWriters, c.REST())}
	o.Traffic.Start()
	o.Traffic.WaitFor(1000)
	return o
}

// Settle waits until the last failure has no effect any more.
func (o *outages) Settle() { o.Traffic.WaitFor(settledAfterFailure) }

// Measure measures the pause while fail runs. To cover the whole effect of a failure, fail should cause it, wait until
// it is over, and then call Settle.
func (o *outages) Measure(fail func()) {
	begin := time.Now()
	fail()
	o.All = append(o.All, o.Traffic.Between(begin, time.Now()))
}

// MeasureLeaderFailures measures repeated failures of the leader.
func (o *outages) MeasureLeaderFailures(times int, fail func(leader string)) {
	for range times {
		leader := o.members.WaitForStableLeader()
		o.Measure(func() { fail(leader) })
	}
}

// OutageLimits are the longest delays that a kind of failure may cause. Only the full scale enforces them; see
// ExpectWithin.
type OutageLimits struct {
	MedianPause  time.Duration // between acknowledged writes, over all measured failures
	LongestPause time.Duration
	SlowestRead  time.Duration
}

// FinishAndCheck ends the traffic, checks that no request failed and no answer was wrong, and compares the
// pauses and reads with limits.
func (o *outages) FinishAndCheck(what string, limits OutageLimits) {
	t := o.members.T
	t.Helper()
	o.Traffic.Finish()
	o.Traffic.Verify()
	o.Traffic.ExpectClean()
	o.members.ExpectNoAccusations()
	var pauses, reads []time.Duration
	for _, measured := range o.All {
		pauses, reads = append(pauses, measured.Pause), append(reads, measured.slowestRead)
	}
	slices.Sort(pauses)
	t.Logf("%s, %d times: longest pause between acknowledged writes p50 %v, max %v; slowest read p50 %v, max %v; each: %v", what,
		len(o.All), Rounded(quantile(pauses, 0.5)), Rounded(quantile(pauses, 1)), Rounded(quantile(reads, 0.5)), Rounded(quantile(reads, 1)), pauses)
	ExpectWithin(t, what+": typical pause", quantile(pauses, 0.5), limits.MedianPause)
	ExpectEachWithin(t, what+": pause", pauses, limits.LongestPause)
	ExpectEachWithin(t, what+": slowest read", reads, limits.SlowestRead)
}

// LeaderNow returns the leader that the front end reports.
func (c *Cluster) LeaderNow() string {
	c.T.Helper()
	return c.waitStatus(20*time.Second, "a leader", func(status ClusterStatus) bool { return status.Leader != "" }).Leader
}
