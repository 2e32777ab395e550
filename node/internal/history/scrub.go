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
	// statInterval is the shortest time between two checks of the files' sizes and modification times.
	statInterval = 2 * time.Second
	// The scrub paces itself so that each of its two checks runs for about 1/scrubShare of the time.
	scrubShare = 200
	// A pass reads every file once. The pause after a pass is scrubPauseFactor times its duration, and at least
	// scrubInterval.
	scrubPauseFactor = 20
	scrubInterval    = 10 * time.Second
)

// fileStamp is a file's size and modification time, which reveal most changes without reading the file.
type fileStamp struct{ size, modified int64 }

// scrubber is the progress of the scrub.
type scrubber struct {
	*Store
	stamps map[uint64]fileStamp // by segment number, as statFiles last found them
	began  time.Time            // when the current pass began; between passes, when the next one is due
}

// Recheck starts a fast pass over all files whenever leaving, the nodes that are being removed, differs from the
// previous call and is not empty. It reports whether that pass is still in progress. Damaged segments appear in
// Lacking.
//
// The leaving nodes may have the only other copies, so damage must be found before they are gone. At its normal pace,
// the scrub could take days.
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

// scrub searches for damaged files until ctx ends, since old segments may otherwise never be read. It runs two checks:
// statFiles quickly finds files that look changed, and read slowly verifies all of them.
func (s *Store) scrub(ctx context.Context) {
	progress := scrubber{Store: s, began: time.Now()}
	for pause := statInterval; s.recheckDue.Wait(ctx, pause); {
		view, start := s.View(), time.Now()
		progress.statFiles(ctx, view.Sealed)
		interval := max(statInterval, scrubShare*time.Since(start))

		start = time.Now()
		progress.read(ctx, interval/scrubShare)
		// The pause at most doubles, so one round that was slow on a busy machine does not suspend the scrub for long.
		pause = min(max(interval, scrubShare*time.Since(start)), 2*pause)
	}
}

// statFiles verifies those of segments whose file is missing, or has a different stamp than in the previous call. It
// also updates the total size.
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
			_, _, _ = s.readLocal(kept) // marks the segment as missing if it is
		}
	}

	s.stamps = stamps
	s.size.Store(size)
}

// read continues the current pass for about atMost. A pass for Recheck has no time limit.
func (s *scrubber) read(ctx context.Context, atMost time.Duration) {
	for start := time.Now(); ctx.Err() == nil; {
		unread, isRechecking := s.remaining()
		isTimeUp := !isRechecking && time.Since(start) >= atMost
		if len(unread) == 0 || isTimeUp {
			return
		}

		opened := time.Now()
		// An error other than errLacks is temporary, so the next call tries the same file again.
		if _, _, err := s.readLocal(unread[0]); err != nil && !errors.Is(err, errLacks) {
			return
		}
		s.noteRead(unread[0])
		if isRechecking {
			wait.For(ctx, min(time.Since(opened), fetchPauseMin)) // leaves the disk to bookings about half of the time
		}
	}
}

// remaining returns the segments that the current pass has yet to read. It begins the next pass if that is due.
func (s *scrubber) remaining() (unread []cluster.Segment, isRechecking bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.unread) == 0 && !time.Now().Before(s.began) {
		s.unread, s.began = s.view.Sealed, time.Now()
	}
	return s.unread, s.isRechecking
}

// noteRead removes read from the front of the current pass, unless Recheck has restarted the pass in the meantime.
// After the last segment, it schedules the next pass.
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
