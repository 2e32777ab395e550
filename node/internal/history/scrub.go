package history

import (
	"context"
	"os"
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
	next   uint64    // the number of the segment that is read next
	began  time.Time // of the present or the next reading of all files
}

// scrub finds damaged files that nobody reads, until ctx ends. It reads those at once that look
// changed, and slowly all of them.
func (s *Store) scrub(ctx context.Context) {
	progress := scrubber{Store: s}
	for pause := lookInterval; wait.For(ctx, pause); {
		view, start := s.View(), time.Now()
		progress.look(ctx, view.Sealed)
		interval := max(lookInterval, scrubShare*time.Since(start))

		start = time.Now()
		progress.read(&view.History, interval/scrubShare)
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

// read verifies the next files, for about a duration.
func (s *scrubber) read(state *cluster.History, atMost time.Duration) {
	start := time.Now()
	if start.Before(s.began) {
		return
	}
	if s.next == 0 {
		s.began = start
	}

	for s.next = max(s.next, state.FirstKept()); time.Since(start) < atMost; s.next++ {
		kept, found := state.Segment(s.next)
		if !found {
			s.next, s.began = 0, time.Now().Add(max(scrubInterval, scrubRest*time.Since(s.began)))
			return
		}
		_, _, _ = s.own(kept) // notes what it finds
	}
}
