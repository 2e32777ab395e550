package lifecycle

import (
	"sync/atomic"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
)

// slowStep makes the leader pause for a second at the named step of a membership change. isPlanned reports whether it
// has reached that step.
func slowStep(name string) (change func(*node.Config), isPlanned func() bool) {
	var planned atomic.Bool
	change = func(config *node.Config) {
		config.Failpoint = func(step string) {
			if step == name {
				planned.Store(true)
				time.Sleep(time.Second)
			}
		}
	}
	return change, planned.Load
}

// The replacement of n2 is requested just before the leader removes n3. Both have to complete, so the removal must
// wait: a cluster of two can't replace a node.
func TestReplacementOvertakesRemoval(t *testing.T) {
	slow, isPlanned := slowStep("remove")
	runWithNodes(t, 3, slow, func(s *scenario) {
		s.change(removal("n3"))
		s.awaitNode("n3", "is about to be removed", func(cluster.NodeView) bool { return isPlanned() })
		if err := s.core.Replace(s.t.Context(), "n2"); err != nil {
			s.t.Fatal(err)
		}

		s.awaitExit("n3", node.ErrRemoved)
		s.Forget("n3")
		s.awaitHealth()
	})
}

func TestAdditionIsWithdrawnAtTheLastMoment(t *testing.T) {
	slow, isPlanned := slowStep("add-nonvoter")
	runWithNodes(t, 3, slow, func(s *scenario) {
		s.Place("n4", "n4:7000")
		s.StartNode("n4")
		s.change(putNode("n4", "n4:7000"))
		s.awaitNode("n4", "is about to be added", func(cluster.NodeView) bool { return isPlanned() })
		s.change(removal("n4"))

		time.Sleep(2 * time.Second)        // longer than the leader's pause
		s.change(putNode("n4", "n4:7000")) // its ID is free
		s.awaitHealth()
	})
}

// The replacement of n2 is requested while the removal of n3 is being committed. It must be rejected, because a cluster
// of two can't replace a node.
func TestRemovalOvertakesReplacement(t *testing.T) {
	slow, isPlanned := slowStep("remove")
	runWithNodes(t, 3, slow, func(s *scenario) {
		s.change(removal("n3"))
		s.awaitNode("n3", "is about to be removed", func(cluster.NodeView) bool { return isPlanned() })
		// The commit now takes 100 ms. Wait for the end of the leader's pause, and for 10 ms of that commit.
		s.Network.SetLink("n1:7000", "n2:7000", faultnet.Link{Delay: 100 * time.Millisecond})
		time.Sleep(time.Second + 10*time.Millisecond)
		if err := s.core.Replace(s.t.Context(), "n2"); err == nil {
			s.t.Error("one of two nodes is to be replaced")
		}

		s.awaitExit("n3", node.ErrRemoved)
		s.Forget("n3")
		s.awaitHealth()
	})
}

// A replaced node moves its data aside only if at least two nodes confirm its removal. n2 has just one peer, so its
// replacement could never complete, and must be rejected.
func TestSecondNodeIsNotReplaced(t *testing.T) {
	slow, isPlanned := slowStep("add-voter")
	runWithNodes(t, 1, slow, func(s *scenario) {
		s.Place("n2", "n2:7000")
		s.change(putNode("n2", "n2:7000"))
		s.StartNode("n2")
		s.awaitNode("n2", "is about to vote", func(cluster.NodeView) bool { return isPlanned() })
		if err := s.core.Replace(s.t.Context(), "n2"); err == nil {
			s.t.Error("one of two nodes is to be replaced")
		}
		s.awaitHealth()
	})
}
