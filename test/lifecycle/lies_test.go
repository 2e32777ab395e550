package lifecycle

import (
	"context"
	"slices"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
)

// liar is a node whose status has a forged topology, in which the nodes in removed (except itself) have been removed.
type liar struct {
	*node.Node
	removed []cluster.NodeID
}

func (l liar) Status(ctx context.Context) (cluster.NodeStatus, error) {
	status, err := l.Node.Status(ctx)
	// These are log indexes. Raising them makes the forgery look newer than what any other node reports.
	status.Configuration += 1000
	status.Topology.Index += 1000

	status.Topology.Sites = slices.Clone(status.Topology.Sites)
	for i, site := range status.Topology.Sites {
		if site.Node != status.ID && slices.Contains(l.removed, site.Node) {
			status.Topology.Sites[i] = cluster.Site{Node: site.Node, Phase: cluster.Removed}
		}
	}
	return status, err
}

// The leader lies while n4 joins: about the topology's index only, about the other members, or about n4 as well.
func TestNewNodeDoubtsLyingLeader(t *testing.T) {
	for name, removed := range map[string][]cluster.NodeID{
		"index": nil, "members": {"n1", "n2", "n3"}, "all": {"n1", "n2", "n3", "n4"},
	} {
		t.Run(name, func(t *testing.T) {
			runWithNodes(t, 3, nil, func(s *scenario) {
				s.Place("n4", "n4:7000")
				s.change(putNode("n4", "n4:7000"))
				leader := s.WaitLeader()
				s.Node(leader).Serve(liar{s.Node(leader).Node, removed})
				s.StartNode("n4")
				time.Sleep(2 * time.Second) // n4 asks the nodes for their topology

				s.StopNode(leader) // the restart ends the lie
				s.StartNode(leader)
				s.awaitHealth()
				s.WaitEqual()
				if got, want := s.Status("n4").Topology, s.Status(leader).Topology; !got.Equal(&want) {
					s.t.Errorf("the new node has %+v, want %+v", got, want)
				}
			})
		})
	}
}

func TestRemovedLiarIsNotListed(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.Node("n3").Serve(liar{Node: s.Node("n3").Node})
		s.core.Status(s.t.Context()) // the front end sees the forged topology, which lists n3
		s.StopNode("n3")
		s.remove("n3") // fails unless n3 disappears from the cluster status
	})
}
