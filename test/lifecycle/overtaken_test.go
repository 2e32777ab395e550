package lifecycle

import (
	"sync/atomic"
	"testing"
	"time"

	"dems/cluster"
	"dems/node"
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
