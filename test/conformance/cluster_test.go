package conformance

import (
	"slices"
	"sync"
	"testing"
	"time"

	"dems/cluster"
	"dems/test/faultnet"
	"dems/test/testcluster"
)

// TestCluster runs the cases through REST, the front end's core, QUIC, Raft and three nodes in one
// process. Half of the time the network has a fault: one node after the other is cut off, or
// everything is slow and loses packets. Every answer is the same as without faults, only later.
func TestCluster(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	server := c.FrontEnd()
	finished := make(chan struct{})
	var faults sync.WaitGroup
	faults.Go(func() { injectFaults(c, finished) })
	Run(t, REST{BaseURL: server.URL, Client: server.Client()})
	close(finished)
	faults.Wait()
	c.WaitEqual()
}

// TestBoxOfficeCases runs the cases of event details, holds and waiting lists. It uses three real nodes, because sales
// windows depend on their clocks.
func TestBoxOfficeCases(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	server := c.FrontEnd()
	RunBoxOffice(t, REST{BaseURL: server.URL, Client: server.Client()})
	c.WaitEqual()
}

// injectFaults injects one network fault after the other, with a pause between them, until finished
// is closed.
func injectFaults(c *testcluster.Cluster, finished <-chan struct{}) {
	defer c.Network.Heal()
	const faultTime, calmTime = 500 * time.Millisecond, 500 * time.Millisecond
	timer := time.NewTimer(0)
	defer timer.Stop()
	for round := 0; ; round++ {
		select {
		case <-finished:
			return
		case <-timer.C:
		}
		ids := c.IDs()
		switch {
		case round%2 == 1: // every other round is a pause
			c.Network.Heal()
			timer.Reset(calmTime)
			continue
		case round%8 == 6: // every fourth fault affects all links
			c.Network.SetAll(faultnet.Link{Loss: 0.05, Delay: time.Millisecond, Jitter: 5 * time.Millisecond})
		default: // one node is cut off from the others and from the front end
			cut := ids[round/2%len(ids)]
			others := slices.DeleteFunc(slices.Clone(ids), func(id cluster.NodeID) bool { return id == cut })
			c.Network.Partition([]string{c.Address(cut)}, []string{c.Address(others[0]), c.Address(others[1]), "fe1:7000"})
		}
		timer.Reset(faultTime)
	}
}
