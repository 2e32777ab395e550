package history

import (
	"context"
	"errors"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

// Recheck has all files read once while the same nodes are leaving, and reports whether some are still unread. The
// scrub may take days to find damage, and those nodes may have the only other copies. What is found shows in Lacking.
func (s *Store) Recheck(leaving []cluster.NodeID) (goesOn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !slices.Equal(leaving, s.leaving) {
		s.leaving, s.unread = leaving, nil
		if len(leaving) > 0 {
			s.unread = s.view.Sealed
			s.doubted.Set()
		}
	}
	return len(s.unread) > 0
}

// readUnread reads the files that Recheck asks for, until ctx ends.
func (s *Store) readUnread(ctx context.Context) {
	for ctx.Err() == nil {
		s.mu.Lock()
		unread := s.unread
		s.mu.Unlock()
		if len(unread) == 0 {
			s.doubted.Wait(ctx, time.Hour)
			continue
		}

		start := time.Now()
		if _, _, err := s.own(unread[0]); err != nil && !errors.Is(err, errLacks) { // it could not be opened just now
			wait.For(ctx, fetchPauseMin)
			continue
		}

		s.mu.Lock()
		if len(s.unread) > 0 && s.unread[0].Number == unread[0].Number {
			s.unread = s.unread[1:]
		}
		s.mu.Unlock()
		wait.For(ctx, min(time.Since(start), fetchPauseMin)) // bookings keep at least half of the disk's time
	}
}
