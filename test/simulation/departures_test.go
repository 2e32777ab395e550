package simulation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// A node is added whose --peers was written before some members moved. One address that still has a member is enough.
// Otherwise the node waits until the simulated operator, who acts in awaitHealth, restarts it with correct flags.
func TestNewNodeWithOldFlags(t *testing.T) {
	const added, address = cluster.NodeID("n4"), "n4:7000"
	for moves, needsNewFlags := range map[int]bool{2: false, 3: true} {
		t.Run(fmt.Sprint(moves, " of 3 have moved"), func(t *testing.T) {
			trace := playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
				s.Place(added, address) // its flags have the addresses of this moment
				s.Forget(added)         // keeps it out of s.IDs for now; the flags stay
				for _, id := range s.IDs()[:moves] {
					s.move(ctx, s.random, id)
					if err := s.awaitHealth(ctx, RecoveryTime); err != nil {
						return err
					}
				}

				s.Place(added, address)
				s.start(added)
				if err := s.put(ctx, added, address); err != nil {
					return err
				}
				time.Sleep(startTimeout)
				if isWaiting := s.statusOf(ctx, added).Fresh; isWaiting != needsNewFlags { // Fresh: it has no Raft log yet
					return fmt.Errorf("the new node is waiting: %t, want %t", isWaiting, needsNewFlags)
				}
				return s.awaitHealth(ctx, RecoveryTime)
			})
			if gotNewFlags := strings.Contains(trace, restartedNewNode); gotNewFlags != needsNewFlags {
				t.Errorf("the operator has corrected the flags: %t, want %t", gotNewFlags, needsNewFlags)
			}
		})
	}
}
