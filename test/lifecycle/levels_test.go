package lifecycle

import (
	"context"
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
func (s *scenario) expectLevel(want cluster.Level) cluster.ID {
	s.t.Helper()
	s.awaitHealth()
	status := s.core.Status(s.t.Context())
	if status.Level != want || status.ID.IsZero() {
		s.t.Fatalf("%+v, want level %d and an ID", status, want)
	}

	for _, id := range s.IDs() {
		// A raise returns once a majority has it, so one node may still be behind.
		s.Eventually(fmt.Sprint("the directory of ", id, " has level ", want), func(context.Context) error {
			if stored, err := storage.StoredLevel(s.Dir(id)); stored != want {
				return fmt.Errorf("it has level %d: %v", stored, err)
			}
			return nil
		})
	}
	return status.ID
}

// Nodes and cities change between two raises. The second raise must keep those changes, although the leader's --peers
// may still list the initial nodes.
func TestRaiseStepByStep(t *testing.T) {
	runWithNodes(t, 3, atLevel1, func(s *scenario) {
		stop := s.keepBooking()
		defer stop()
		s.expectRejected(raiseTo(cluster.MaxLevel+1), dems.UpgradeBlocked, "front end fe1")
		s.change(raiseTo(cluster.Level2))
		id := s.expectLevel(cluster.Level2)

		van := s.addCity(vancouver)
		s.add("n4")
		s.remove("n1")
		s.StopNode("n2")
		s.change(raiseTo(cluster.Level2)) // changes nothing, so it doesn't need all nodes
		s.expectRejected(raiseTo(cluster.Level3), dems.UpgradeBlocked, "raised to 3: node n2 does not respond")
		s.StartNode("n2")
		s.expectLevel(cluster.Level2)

		s.change(raiseTo(cluster.Level3))
		s.expectRejected(raiseTo(cluster.Level2), dems.UpgradeBlocked, "cannot be downgraded to level 2")
		s.expectRejected(raiseTo(cluster.Level1), dems.UpgradeBlocked, "cannot be downgraded to level 1")
		s.add("n5")
		s.corruptAndAwaitReplacement("n2")
		s.awaitCityLogs(van)
		stop()

		s.restartAll()
		if again := s.expectLevel(cluster.Level3); again != id {
			s.t.Errorf("the ID was %s at level 2, and is %s", id, again)
		}
	})
}

// Only n2 is configured with a level, and the others default to the highest. A cluster that is restored from a backup
// keeps the backup's level, but gets a new cluster ID.
func TestLowestFounderDecidesTheLevel(t *testing.T) {
	for level := cluster.Level2; level <= cluster.MaxLevel; level++ {
		levelOnN2 := func(config *node.Config) {
			if config.ID == "n2" {
				config.Level = level
			}
		}

		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			runWithNodes(t, 3, levelOnN2, func(s *scenario) {
				former := s.expectLevel(level)

				s = s.restore(s.takeBackup(), 2)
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
