//go:build linux

package faults

import (
	"syscall"
	"testing"

	"dems/test/internal/harness"
	"dems/test/testport"
)

// TestGrowAndMove takes a cluster under load from one node to three, five and three others. Its only
// front end knows just the first node, and is never restarted.
func TestGrowAndMove(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 1, harness.ShortLogs...)
	tr := harness.NewTraffic(t, harness.TrafficWriters/4, c.REST())
	tr.Start()
	const seed, keysAreFull = 1, false
	histories := harness.StartHistories(&c.Cluster, seed, keysAreFull) // more clients, checked for linearizability
	tr.WaitFor(300)

	since := c.Sequence()
	expectNobodyAccused := func() { c.ExpectOnlyReplaced("no node", since) }
	// convict shows that the current members can still find and replace a wrong node.
	convict := func(name, fault string) {
		expectNobodyAccused()
		c.Fault(name, fault)
		c.WaitReplaced(name, since, harness.ReadyDeadline)
		c.WaitHealthy(harness.ReadyDeadline)
		c.ExpectOnlyReplaced(name, since)
		since = c.Sequence()
	}

	c.Add("n2")
	c.Add("n3")
	convict("n1", "wrong-results")

	c.Add("n4")
	c.Enroll("n5") // added before it is started
	c.MustSend("PUT", "/v1/cluster/nodes/n5", map[string]any{"address": c.Addresses["n5"]})
	c.Start("n5")
	c.WaitHealthy(harness.ReadyDeadline)
	convict("n4", "wrong-state")

	c.Lead("n1") // so that a leader is removed, too
	c.Remove("n1")
	c.Remove("n2")

	// Move n3 to another address.
	harness.MustSucceed(t, c.Child("n3").End(syscall.SIGTERM))
	c.Addresses["n3"] = testport.Address(t)
	c.Start("n3")
	c.Demsctl("cluster", "move", "n3", c.Addresses["n3"])
	c.WaitHealthy(harness.ReadyDeadline)
	convict("n5", "wrong-results")

	tr.WaitFor(300)
	histories.Finish()
	tr.Finish()
	tr.Verify()
	tr.ExpectClean()
	c.WaitEqual(harness.ReadyDeadline)
	c.ExpectEqualCityLogs()
	expectNobodyAccused()
	if histories.Operations == 0 {
		t.Error("no history was checked")
	}
	t.Logf("%d answers compared with a model, %d operations in linearizable histories", tr.Done.Load(), histories.Operations)
}
