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
	// statInterval is how often the sizes and times of the files are looked at, unless that takes more
	// than a scrubShare of the time.
	statInterval = 2 * time.Second
	// The scrub takes one part in scrubShare of one processor.
	scrubShare = 200
	// The pause between two readings of all files is scrubPauseFactor times the last one, at least scrubInterval.
	scrubPauseFactor = 20
	scrubInterval    = 10 * time.Second
)

// fileStamp is what shows of a change to a file without reading it.
type fileStamp struct{ size, modified int64 }

// scrubber is the progress of the scrub.
type scrubber struct {
	*Store
	stamps map[uint64]fileStamp
	began  time.Time // of the present or the next reading of all files
}

// Recheck has the scrub read all files in a hurry, once while the same nodes are leaving. It reports whether some are
// still unread. At its own pace the scrub may take days, and those nodes may have the only other copies. What is
// found shows in Lacking.
func (s *Store) Recheck(leaving []cluster.NodeID) (inProgress bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !slices.Equal(leaving, s.leaving) {
		s.leaving, s.isRechecking = leaving, len(leaving) > 0 && len(s.view.Sealed) > 0
		if s.isRechecking {
			s.unread = s.view.Sealed
			s.recheckDue.Set()
		}
	}
	return s.isRechecking
}

// scrub finds damaged files that nobody reads, until ctx ends. It reads those at once that look
// changed, and slowly all of them.
func (s *Store) scrub(ctx context.Context) {
	progress := scrubber{Store: s, began: time.Now()}
	for pause := statInterval; s.recheckDue.Wait(ctx, pause); {
		view, start := s.View(), time.Now()
		progress.statFiles(ctx, view.Sealed)
		interval := max(statInterval, scrubShare*time.Since(start))

		start = time.Now()
		progress.read(ctx, interval/scrubShare)
		pause = min(max(interval, scrubShare*time.Since(start)), 2*pause) // a busy moment delays nothing for long
	}
}

// statFiles verifies the files that are gone or were changed since the last look.
func (s *scrubber) statFiles(ctx context.Context, segments []cluster.Segment) {
	stamps, size := make(map[uint64]fileStamp, len(segments)), int64(0)
	for _, kept := range segments {
		info, err := os.Stat(Path(s.config.DataDir, kept))
		if err == nil {
			stamps[kept.Number] = fileStamp{info.Size(), info.ModTime().UnixNano()}
			size += info.Size()
		}

		before, wasSeen := s.stamps[kept.Number]
		if ctx.Err() == nil && (err != nil || wasSeen && before != stamps[kept.Number]) {
			_, _, _ = s.readLocal(kept) // notes what it finds
		}
	}

	s.stamps = stamps
	s.size.Store(size)
}

// read verifies the next files for about a duration, or all of them for Recheck.
func (s *scrubber) read(ctx context.Context, atMost time.Duration) {
	for start := time.Now(); ctx.Err() == nil; {
		unread, isRechecking := s.remaining()
		isTimeUp := !isRechecking && time.Since(start) >= atMost
		if len(unread) == 0 || isTimeUp {
			return
		}

		opened := time.Now()
		if _, _, err := s.readLocal(unread[0]); err != nil && !errors.Is(err, errLacks) {
			return // it could not be opened just now
		}
		s.noteRead(unread[0])
		if isRechecking {
			wait.For(ctx, min(time.Since(opened), fetchPauseMin)) // bookings keep at least half of the disk's time
		}
	}
}

// remaining returns the rest of the present reading of all files. It begins the next one if that is due.
func (s *scrubber) remaining() (unread []cluster.Segment, isRechecking bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.unread) == 0 && !time.Now().Before(s.began) {
		s.unread, s.began = s.view.Sealed, time.Now()
	}
	return s.unread, s.isRechecking
}

// noteRead moves behind a segment, unless Recheck has begun anew meanwhile.
func (s *scrubber) noteRead(read cluster.Segment) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.unread[0].Number == read.Number {
		s.unread = s.unread[1:]
	}
	if len(s.unread) == 0 {
		s.isRechecking, s.began = false, time.Now().Add(max(scrubInterval, scrubPauseFactor*time.Since(s.began)))
	}
}
