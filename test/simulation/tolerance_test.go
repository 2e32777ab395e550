package simulation

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// silence cuts the node id off from all other servers, until the network is healed.
func (c *timed) silence(id cluster.NodeID) {
	others := []string{"fe1:7000"}
	for _, other := range c.IDs() {
		if other != id {
			others = append(others, c.Address(other))
		}
	}
	c.Network.Partition([]string{c.Address(id)}, others)
}

func TestToleratedSilenceCausesNoElection(t *testing.T) {
	for _, test := range []struct {
		name               string
		tolerance, silence time.Duration
		wantElection       bool
	}{
		{name: "default", silence: 350 * time.Millisecond, wantElection: true},
		{name: "longer than a probe", tolerance: time.Second, silence: 350 * time.Millisecond},
		{name: "longer than Raft's timers and the connections", tolerance: 4 * time.Second, silence: 3 * time.Second},
		{name: "longer than the tolerance", tolerance: time.Second, silence: 1500 * time.Millisecond, wantElection: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				measureWithTolerance(t, test.tolerance, func(c *timed) {
					before := c.Status(c.follower).Term

					c.silence(c.leader)
					time.Sleep(test.silence)
					c.Network.Heal()
					time.Sleep(test.tolerance)

					after := c.Status(c.follower).Term
					if hadElection := after != before; hadElection != test.wantElection {
						t.Errorf("the term went from %d to %d; want an election: %v", before, after, test.wantElection)
					}
				})
			})
		})
	}
}

func TestKilledLeaderIsReplacedAfterTheTolerance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tolerance = 1500 * time.Millisecond
		took := measureWithTolerance(t, tolerance, func(c *timed) { c.kill(c.leader) })
		expectWithin(t, "slowest write", took.write, tolerance+300*time.Millisecond)
	})
}

func TestToleranceDoesNotDelayTheStart(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c := testcluster.Start(t, testcluster.Config{Nodes: nodes, Change: productionTimeouts(time.Minute)})
				expectWithin(t, "first start", time.Since(began), 5*time.Second)

				for _, id := range c.IDs() {
					c.KillNode(id)
				}
				for _, id := range c.IDs() {
					time.Sleep(3 * time.Second) // the first node campaigns while it is still alone
					c.StartNode(id)
				}
				began = time.Now()
				c.WaitLeader()
				expectWithin(t, "restart", time.Since(began), 2*time.Second)
			})
		})
	}
}

func TestRestartedFollowerDoesNotDeposeASilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &timed{Cluster: testcluster.Start(t, testcluster.Config{Change: productionTimeouts(10 * time.Second)})}
		leader := c.WaitLeader()
		before := c.Status(leader).Term
		follower := c.IDs()[0]
		if follower == leader {
			follower = c.IDs()[1]
		}

		c.KillNode(follower)
		c.silence(leader)
		c.StartNode(follower)
		time.Sleep(5 * time.Second)
		c.Network.Heal()
		c.WaitReady(follower)

		if after := c.Status(follower); after.Leader != leader || after.Term != before {
			t.Errorf("%s leads in term %d, want %s in term %d", after.Leader, after.Term, leader, before)
		}
	})
}

// An operator changes the setting on one node at a time.
func TestIdleLeaderWithToleranceKeepsFollowersWithout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tolerances := map[cluster.NodeID]time.Duration{"n1": 20 * time.Second}
		c := testcluster.Start(t, testcluster.Config{Change: func(config *node.Config) {
			productionTimeouts(tolerances[config.ID])(config)
		}})
		if err := c.Core("fe1").Transfer(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}

		time.Sleep(20 * time.Second)

		if leader := c.WaitLeader(); leader != "n1" {
			t.Errorf("%s leads, want n1", leader)
		}
	})
}
