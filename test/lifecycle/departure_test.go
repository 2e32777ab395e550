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

// The second node is removed before the first has had its own removal confirmed by the others. Both must still exit.
func TestNodesRemovedInARow(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		s.Eventually("n1 leads", func(ctx context.Context) error { return s.core.Transfer(ctx, "n1") })

		s.change(removal("n1"))
		s.Eventually("the next removal begins", func(context.Context) error { return s.tryChange(removal("n2")) })

		s.awaitExit("n1", node.ErrRemoved)
		s.awaitExit("n2", node.ErrRemoved)
		s.book(s.core)
	})
}

// n1 has bootstrapped the cluster alone, so its --peers lists only itself. It loses its data, starts while the others
// are down, and bootstraps a second cluster. When they return, it has to exit and ask to be replaced.
func TestSoleFounderStartsFirstWithoutItsFolder(t *testing.T) {
	runWithNodes(t, 1, nil, func(s *scenario) {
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
		time.Sleep(5 * time.Second) // n1 runs as a cluster of its own

		for _, id := range []cluster.NodeID{"n2", "n3"} {
			s.StartNode(id)
		}
		s.awaitExit("n1", storage.ErrReplace)
		s.book(s.core)
	})
}
