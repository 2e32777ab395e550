package history

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/storage"
)

const (
	// renderTimeout is how long the deletion of trimmed files waits for their facts to be rendered into the city logs.
	renderTimeout = 10 * time.Second
	sweepPauseMin = 100 * time.Millisecond
	sweepPauseMax = time.Minute // long, because each attempt recomputes the digest of the whole state
)

// sweep deletes obsolete files after each trim, start or installed Raft snapshot, until ctx ends.
func (s *Store) sweep(ctx context.Context) {
	failure := condition.Condition{Grace: sweepPauseMax}
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.dropped:
		}

		for !s.config.Ready() && wait.For(ctx, sweepPauseMin) {
		}
		for pause := sweepPauseMin; ctx.Err() == nil; pause = min(2*pause, sweepPauseMax) {
			err := s.sweepOnce(ctx)
			if err == nil {
				failure.Clear(s.config.Logger, "the files of the trimmed history have now been deleted")
				break
			}
			failure.Report(s.config.Logger, slog.LevelWarn, "the files of the trimmed history cannot be deleted yet", "error", err)
			wait.For(ctx, pause)
		}
	}
}

// sweepOnce makes one attempt to delete the obsolete files. It first checks with the node's own state whether there are
// any, because getting a confirmed state is expensive.
func (s *Store) sweepOnce(ctx context.Context) error {
	view := s.View()
	if err := s.Sync(ctx, view.Open.Number); err != nil {
		return err
	}
	paths, err := s.obsoleteFiles(&view.History)
	if err != nil || len(paths)+len(view.Trimmed) == 0 {
		return err
	}

	confirmed, err := s.config.Confirmed(ctx)
	if err != nil {
		return err
	}
	for start := time.Now(); !s.config.Rendered(confirmed.Version) && time.Since(start) < renderTimeout; {
		if !wait.For(ctx, sweepPauseMin) {
			return ctx.Err()
		}
	}
	return s.delete(&confirmed)
}

// delete deletes the files that are obsolete according to confirmed. The deletion is not synced: if a crash brings the
// files back, the next start deletes them again.
func (s *Store) delete(confirmed *cluster.History) error {
	paths, err := s.obsoleteFiles(confirmed)
	if err != nil {
		return err
	}

	s.mu.Lock()
	s.view.Trimmed = slices.DeleteFunc(slices.Clone(s.view.Trimmed), func(trimmed cluster.Segment) bool {
		return trimmed.Number < confirmed.FirstKept()
	})
	s.mu.Unlock()

	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if len(paths) > 0 {
		s.config.Logger.Info("files that are no longer part of the history were deleted", "files", len(paths))
	}
	return nil
}

// obsoleteFiles returns the paths of the files that state does not need: trimmed segments, trimmed records from feature
// level 1, and segments whose digest differs from the one in state. Files of segments that state has not sealed yet are
// not obsolete, because state may just be behind.
func (s *Store) obsoleteFiles(state *cluster.History) (paths []string, err error) {
	names, err := listFiles(s.config.DataDir)
	if err != nil {
		return nil, err
	}

	for name := range names {
		number, isSegment := numberOf(name)
		if !isSegment || number >= state.Open.Number {
			continue
		}

		kept, isKept := state.Segment(number)
		if !isKept || name != Name(kept) && name != Name(kept)+".tmp" {
			paths = append(paths, filepath.Join(s.config.DataDir, storage.HistoryFolder, name))
		}
	}

	level1 := filepath.Join(s.config.DataDir, storage.Level1Folder)
	for _, log := range state.Level1 {
		if log.Gone {
			names, _ := fs.Glob(os.DirFS(level1), log.City.String()+".*") // the pattern is valid
			for _, name := range names {
				paths = append(paths, filepath.Join(level1, name))
			}
		}
	}
	return paths, nil
}
