package lifecycle

import (
	"sync/atomic"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
	"dems/test/faultnet"
)

// slowStep has the leader take a second between planning a step and doing it.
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

// TestReplacementOvertakesRemoval would leave two nodes, of which one can never be replaced.
func TestReplacementOvertakesRemoval(t *testing.T) {
	slow, isPlanned := slowStep("remove")
	run(t, 3, slow, func(s *site) {
		s.change(removal("n3"))
		s.awaitNode("n3", "is about to be removed", func(cluster.NodeView) bool { return isPlanned() })
		if err := s.core.Replace(s.t.Context(), "n2"); err != nil {
			s.t.Fatal(err)
		}

		s.awaitEnd("n3", node.ErrRemoved)
		s.Forget("n3")
		s.awaitHealth()
	})
}

func TestAdditionIsWithdrawnAtTheLastMoment(t *testing.T) {
	slow, isPlanned := slowStep("add-nonvoter")
	run(t, 3, slow, func(s *site) {
		s.Place("n4", "n4:7000")
		s.StartNode("n4")
		s.change(put("n4", "n4:7000"))
		s.awaitNode("n4", "is about to be added", func(cluster.NodeView) bool { return isPlanned() })
		s.change(removal("n4"))

		time.Sleep(2 * time.Second)
		s.change(put("n4", "n4:7000")) // its ID is free
		s.awaitHealth()
	})
}

// TestRemovalOvertakesReplacement asks for the replacement while the removal is being committed.
func TestRemovalOvertakesReplacement(t *testing.T) {
	slow, isPlanned := slowStep("remove")
	run(t, 3, slow, func(s *site) {
		s.change(removal("n3"))
		s.awaitNode("n3", "is about to be removed", func(cluster.NodeView) bool { return isPlanned() })
		s.Network.SetLink("n1:7000", "n2:7000", faultnet.Link{Delay: 100 * time.Millisecond})
		time.Sleep(time.Second + 10*time.Millisecond)
		if err := s.core.Replace(s.t.Context(), "n2"); err == nil {
			s.t.Error("one of two nodes is to be replaced")
		}

		s.awaitEnd("n3", node.ErrRemoved)
		s.Forget("n3")
		s.awaitHealth()
	})
}

// TestSecondNodeIsNotReplaced would expel a node that never believes it: it has one witness.
func TestSecondNodeIsNotReplaced(t *testing.T) {
	slow, isPlanned := slowStep("add-voter")
	run(t, 1, slow, func(s *site) {
		s.Place("n2", "n2:7000")
		s.change(put("n2", "n2:7000"))
		s.StartNode("n2")
		s.awaitNode("n2", "is about to vote", func(cluster.NodeView) bool { return isPlanned() })
		if err := s.core.Replace(s.t.Context(), "n2"); err == nil {
			s.t.Error("one of two nodes is to be replaced")
		}
		s.awaitHealth()
	})
}
