package node_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/test/testcluster"
)

// TestLeaderCutOffByDrill cuts the leader off from the other nodes, in each direction, but not from front ends. Another
// node leads, and all nodes agree again once the fault has expired.
func TestLeaderCutOffByDrill(t *testing.T) {
	for _, direction := range []cluster.Direction{cluster.BothWays, cluster.Incoming, cluster.Outgoing} {
		t.Run(direction.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c, leader, _ := startDrill(t)
				var peers []string
				for _, id := range others(c, leader) {
					peers = append(peers, string(id))
				}
				// An election takes a second at most, so another node leads before the fault ends.
				inject(t, c, leader, cluster.Fault{Kind: cluster.Partition, Peers: peers, Direction: direction, Lasts: 5 * time.Second})
				c.Eventually("the others follow another leader", func(context.Context) error {
					for _, id := range others(c, leader) {
						if status := c.Status(id); status.Leader == leader || status.Leader == "" {
							return fmt.Errorf("%s follows %q", id, status.Leader)
						}
					}
					return nil
				})
				reply := c.Propose(batch(2, book("MTL", 1)))
				if result := outcome(t, reply); result.Outcome != dems.Booked || reply.Vote.Node == leader {
					t.Errorf("%+v by %s", result, reply.Vote.Node)
				}
				c.WaitApplied(leader, reply.Vote.Index)
				c.WaitEqual()
			})
		})
	}
}

// TestSlowNetwork proposes batches while the leader's network is slow.
func TestSlowNetwork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, leader, follower := startDrill(t)
		const delay = 30 * time.Millisecond
		inject(t, c, leader, cluster.Fault{Kind: cluster.Latency, Delay: delay, Jitter: delay})
		c.Eventually("the network is slow", func(ctx context.Context) error {
			begin := time.Now()
			if _, err := c.Replica(leader).Status(ctx); err != nil {
				return err
			}
			if took := time.Since(begin); took < 2*delay { // the request and the response are both delayed
				return fmt.Errorf("an answer within %v", took)
			}
			return nil
		})
		for number := 2; number < 6; number++ {
			begin := time.Now()
			reply := c.Propose(batch(number, book("MTL", number)))
			if took := time.Since(begin); took < 2*delay || outcome(t, reply).Outcome != dems.Booked {
				t.Errorf("%+v after %v", reply, took)
			}
			c.WaitApplied(follower, reply.Vote.Index)
		}
		inject(t, c, leader, cluster.Fault{}) // the empty fault clears all faults
		c.WaitEqual()
	})
}

func TestPeersOfAFaultAreChecked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Nodes: 2, Change: func(config *node.Config) { config.EnableFaults = true }})
		for peer, want := range map[string]string{"n1": "the node itself", "n3": "no node n3"} {
			err := c.Replica("n1").Inject(t.Context(), cluster.Fault{Kind: cluster.Partition, Lasts: time.Second, Peers: []string{peer}})
			if kind(t, err) != cluster.BadRequest || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", peer, err)
			}
		}
		// Another node and the front ends are valid peers.
		inject(t, c, "n1", cluster.Fault{Kind: cluster.Partition, Lasts: time.Millisecond, Peers: []string{"n2", cluster.FrontEnds}})
	})
}
