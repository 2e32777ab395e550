package lifecycle

import (
	"context"
	"os"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/node/storage"
)

// TestNodesRemovedInARow removes the second node before the first has asked whether it is out.
func TestNodesRemovedInARow(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		s.Eventually("n1 leads", func(ctx context.Context) error { return s.core.Transfer(ctx, "n1") })

		s.change(removal("n1"))
		s.Eventually("the next removal begins", func(context.Context) error { return s.try(removal("n2")) })

		s.awaitEnd("n1", node.ErrRemoved)
		s.awaitEnd("n2", node.ErrRemoved)
		s.book(s.core)
	})
}

// TestSoleFounderStartsFirstWithoutItsFolder lets a node with one name in --peers found a second
// cluster, while the nodes that were added to its first one are down.
func TestSoleFounderStartsFirstWithoutItsFolder(t *testing.T) {
	run(t, 1, nil, func(s *site) {
		s.add("n2")
		s.add("n3")
		s.book(s.core)

		for _, id := range s.IDs() {
			s.KillNode(id)
		}
		if err := os.RemoveAll(s.NodeConfig("n1").DataDir); err != nil {
			s.t.Fatal(err)
		}
		s.StartNode("n1")
		s.WaitReady("n1")
		time.Sleep(5 * time.Second)

		for _, id := range []cluster.NodeID{"n2", "n3"} {
			s.StartNode(id)
		}
		s.awaitEnd("n1", storage.ErrReplace)
		s.book(s.core)
	})
}
