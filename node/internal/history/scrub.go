package history

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/wait"
)

const (
	// lookInterval is how often the sizes and times of the files are looked at, unless that takes more
	// than a scrubShare of the time.
	lookInterval = 2 * time.Second
	// The scrub takes one part in scrubShare of one processor.
	scrubShare = 200
	// The pause between two readings of all files is scrubRest times the last one, at least scrubInterval.
	scrubRest     = 20
	scrubInterval = 10 * time.Second
)

// stamp is what shows of a change to a file without reading it.
type stamp struct{ size, modified int64 }

// scrubber is the progress of the scrub.
type scrubber struct {
	*Store
	stamps map[uint64]stamp
	began  time.Time // of the present or the next reading of all files
}

// Recheck has the scrub read all files in a hurry, once while the same nodes are leaving. It reports whether some are
// still unread. At its own pace the scrub may take days, and those nodes may have the only other copies. What is
// found shows in Lacking.
func (s *Store) Recheck(leaving []cluster.NodeID) (goesOn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !slices.Equal(leaving, s.leaving) {
		s.leaving, s.hurries = leaving, len(leaving) > 0 && len(s.view.Sealed) > 0
		if s.hurries {
			s.unread = s.view.Sealed
			s.doubted.Set()
		}
	}
	return s.hurries
}

// scrub finds damaged files that nobody reads, until ctx ends. It reads those at once that look
// changed, and slowly all of them.
func (s *Store) scrub(ctx context.Context) {
	progress := scrubber{Store: s, began: time.Now()}
	for pause := lookInterval; s.doubted.Wait(ctx, pause); {
		view, start := s.View(), time.Now()
		progress.look(ctx, view.Sealed)
		interval := max(lookInterval, scrubShare*time.Since(start))

		start = time.Now()
		progress.read(ctx, interval/scrubShare)
		pause = min(max(interval, scrubShare*time.Since(start)), 2*pause) // a busy moment delays nothing for long
	}
}

// look verifies the files that are gone or were changed since the last look.
func (s *scrubber) look(ctx context.Context, segments []cluster.Segment) {
	stamps, size := make(map[uint64]stamp, len(segments)), int64(0)
	for _, kept := range segments {
		info, err := os.Stat(Path(s.config.DataDir, kept))
		if err == nil {
			stamps[kept.Number] = stamp{info.Size(), info.ModTime().UnixNano()}
			size += info.Size()
		}

		before, wasSeen := s.stamps[kept.Number]
		if ctx.Err() == nil && (err != nil || wasSeen && before != stamps[kept.Number]) {
			_, _, _ = s.own(kept) // notes what it finds
		}
	}

	s.stamps = stamps
	s.size.Store(size)
}

// read verifies the next files for about a duration, or all of them for Recheck.
func (s *scrubber) read(ctx context.Context, atMost time.Duration) {
	for start := time.Now(); ctx.Err() == nil; {
		unread, hurries := s.remaining()
		isTimeUp := !hurries && time.Since(start) >= atMost
		if len(unread) == 0 || isTimeUp {
			return
		}

		opened := time.Now()
		if _, _, err := s.own(unread[0]); err != nil && !errors.Is(err, errLacks) {
			return // it could not be opened just now
		}
		s.noteRead(unread[0])
		if hurries {
			wait.For(ctx, min(time.Since(opened), fetchPauseMin)) // bookings keep at least half of the disk's time
		}
	}
}

// remaining returns the rest of the present reading of all files. It begins the next one if that is due.
func (s *scrubber) remaining() (unread []cluster.Segment, hurries bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.unread) == 0 && !time.Now().Before(s.began) {
		s.unread, s.began = s.view.Sealed, time.Now()
	}
	return s.unread, s.hurries
}

// noteRead moves behind a segment, unless Recheck has begun anew meanwhile.
func (s *scrubber) noteRead(read cluster.Segment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.unread[0].Number == read.Number {
		s.unread = s.unread[1:]
	}
	if len(s.unread) == 0 {
		s.hurries, s.began = false, time.Now().Add(max(scrubInterval, scrubRest*time.Since(s.began)))
	}
}
