package lifecycle

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
	"dems/node/storage"
)

func raiseTo(level cluster.Level) cluster.Change {
	return cluster.Change{Kind: cluster.Raise, Level: level}
}

// expectLevel waits until the cluster and every directory have the level want, and returns the cluster's ID.
func (s *scenario) expectLevel(want cluster.Level) cluster.ID {
	s.t.Helper()
	var status cluster.Status
	s.Eventually(fmt.Sprint("the cluster has an ID and level ", want), func(ctx context.Context) error {
		if status = s.core.Status(ctx); status.Level != want || status.ID.IsZero() {
			time.Sleep(50 * time.Millisecond) // poll less often than Eventually does
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
	s.awaitHealth()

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

func TestRaiseByHand(t *testing.T) {
	runWithNodes(t, 3, nil, func(s *scenario) {
		defer s.keepBooking()()
		id := s.expectLevel(cluster.MaxLevel)

		s.expectRejected(raiseTo(cluster.MaxLevel+1), dems.UpgradeBlocked, "front end fe1")
		s.expectRejected(raiseTo(cluster.Floor-1), dems.UpgradeBlocked, fmt.Sprint("cannot be downgraded to level ", cluster.Floor-1))
		s.expectRejected(raiseTo(cluster.Level1), dems.UpgradeBlocked, "cannot be downgraded to level 1")

		// These change nothing, so they don't need all nodes.
		s.StopNode("n2")
		s.change(raiseTo(cluster.MaxLevel))
		s.change(cluster.Change{Kind: cluster.Raise})
		s.StartNode("n2")
		if again := s.expectLevel(cluster.MaxLevel); again != id {
			s.t.Errorf("the ID was %s, and is %s", id, again)
		}
	})
}

// Only n2 is configured with a level, and the others default to the highest. A cluster that is restored from a backup
// keeps the backup's level, but gets a new cluster ID.
func TestLowestFounderDecidesTheLevel(t *testing.T) {
	for level := cluster.Floor; level <= cluster.MaxLevel; level++ {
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
