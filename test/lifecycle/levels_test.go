package lifecycle

import (
	"fmt"
	"testing"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
)

func raiseTo(level cluster.Level) cluster.Change {
	return cluster.Change{Kind: cluster.Raise, Level: level}
}

// expectLevel checks the level of the cluster and of every folder, and returns the cluster's ID.
func (s *site) expectLevel(want cluster.Level) cluster.ID {
	s.t.Helper()
	s.awaitHealth()
	status := s.core.Status(s.t.Context())
	if status.Level != want || status.ID.IsZero() {
		s.t.Fatalf("%+v, want level %d and an ID", status, want)
	}

	for _, id := range s.IDs() {
		if stored, err := storage.StoredLevel(s.Dir(id)); stored != want {
			s.t.Errorf("the folder of %s has level %d, want %d: %v", id, stored, want, err)
		}
	}
	return status.ID
}

// TestRaiseStepByStep changes the nodes and cities between two raises. The second one keeps them,
// although the leader's flags name the founders.
func TestRaiseStepByStep(t *testing.T) {
	run(t, 3, atLevel1, func(s *site) {
		stop := s.load()
		defer stop()
		s.refused(raiseTo(cluster.MaxLevel+1), dems.UpgradeBlocked, "front end fe1")
		s.change(raiseTo(cluster.Level2))
		id := s.expectLevel(cluster.Level2)

		van := s.openBranch(vancouver)
		s.add("n4")
		s.remove("n1")
		s.StopNode("n2")
		s.change(raiseTo(cluster.Level2))
		s.refused(raiseTo(cluster.Level3), dems.UpgradeBlocked, "raised to 3: node n2 does not respond")
		s.StartNode("n2")
		s.expectLevel(cluster.Level2)

		s.change(raiseTo(cluster.Level3))
		s.refused(raiseTo(cluster.Level2), dems.UpgradeBlocked, "cannot be downgraded to level 2")
		s.refused(raiseTo(cluster.Level1), dems.UpgradeBlocked, "cannot be downgraded to level 1")
		s.add("n5")
		s.convict("n2")
		s.awaitBranches(van)
		stop()

		s.restartAll()
		if again := s.expectLevel(cluster.Level3); again != id {
			s.t.Errorf("the ID was %s at level 2, and is %s", id, again)
		}
	})
}

// TestLowestFounderDecidesTheLevel also restores a backup of that cluster with the default flags.
func TestLowestFounderDecidesTheLevel(t *testing.T) {
	for level := cluster.Level2; level <= cluster.MaxLevel; level++ {
		oneAsks := func(config *node.Config) {
			if config.ID == "n2" {
				config.Level = level
			}
		}

		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			run(t, 3, oneAsks, func(s *site) {
				former := s.expectLevel(level)

				s = s.restore(s.save(), 2)
				id := s.expectLevel(level)
				s.change(raiseTo(cluster.MaxLevel))
				s.restartAll()
				if raised := s.expectLevel(cluster.MaxLevel); id == former || raised != id {
					s.t.Errorf("the ID was %s, then %s after the restore, and is %s", former, id, raised)
				}
			})
		})
	}
}
