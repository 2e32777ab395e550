package lifecycle

import (
	"context"
	"slices"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
)

// liar is a node that reports a topology of the future, in which some nodes are removed.
type liar struct {
	*node.Node
	removed []cluster.NodeID
}

func (l liar) Status(ctx context.Context) (cluster.NodeStatus, error) {
	status, err := l.Node.Status(ctx)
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

func TestNewNodeDoubtsLyingLeader(t *testing.T) {
	for name, removed := range map[string][]cluster.NodeID{
		"index": nil, "members": {"n1", "n2", "n3"}, "all": {"n1", "n2", "n3", "n4"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, nil, func(s *site) {
				s.Place("n4", "n4:7000")
				s.change(put("n4", "n4:7000"))
				leader := s.WaitLeader()
				s.Node(leader).Serve(liar{s.Node(leader).Node, removed})
				s.StartNode("n4")
				time.Sleep(2 * time.Second)

				s.StopNode(leader)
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
	run(t, 3, nil, func(s *site) {
		s.Node("n3").Serve(liar{Node: s.Node("n3").Node})
		s.core.Status(s.t.Context())
		s.StopNode("n3")
		s.remove("n3")
	})
}
