package simulation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"dems/cluster"
)

// TestNewNodeWithOldFlags adds a node whose flags were written before members moved. One listed address that still has
// a member is enough. Otherwise the node waits until the operator corrects its flags.
func TestNewNodeWithOldFlags(t *testing.T) {
	const added, address = cluster.NodeID("n4"), "n4:7000"
	for moves, wantHelp := range map[int]bool{2: false, 3: true} {
		t.Run(fmt.Sprint(moves, " of 3 have moved"), func(t *testing.T) {
			trace := playOnHealthy(t, 3, func(ctx context.Context, s *simulation) error {
				s.Place(added, address) // its flags have the addresses of this moment
				s.Forget(added)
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
				if isWaiting := s.statusOf(ctx, added).Fresh; isWaiting != wantHelp {
					return fmt.Errorf("the new node is waiting: %t, want %t", isWaiting, wantHelp)
				}
				return s.awaitHealth(ctx, RecoveryTime)
			})
			if wasHelped := strings.Contains(trace, restartedNewNode); wasHelped != wantHelp {
				t.Errorf("the operator has corrected the flags: %t, want %t", wasHelped, wantHelp)
			}
		})
	}
}
