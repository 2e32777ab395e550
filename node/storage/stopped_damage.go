package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dems/node/election"

	"github.com/hashicorp/raft"
)

// Loss describes the entries at the end of a stopped node's log that cannot be recovered because of damage.
type Loss struct {
	Finding string // describes the damage, and which files it concerns
	// First and Last are the range of lost indexes. Last is less than First if no entry is known to be lost, but a loss
	// can't be ruled out, because no file shows where the log ended.
	First, Last uint64
	Intact      []*raft.Log // the entries in that range that are still readable, in order
	// IsDamaged is false if all files are valid, and raft.db is merely older than the others.
	IsDamaged bool
}

// Loss describes the entries that ReadEntries cannot provide. It returns nil if none is lost.
func (s *Stopped) Loss() *Loss { return s.loss }

// IsLogDamaged reports whether raft.db is corrupt, or older than the other files.
func (s *Stopped) IsLogDamaged() bool { return s.salvaged != nil || s.loss != nil }

// SkipSnapshot falls back on the state before the newest snapshot, after ReadSnapshot has failed with cause. It returns
// an error if cause is not about damage to the newest snapshot, or if there is no earlier state to begin with.
func (s *Stopped) SkipSnapshot(ctx context.Context, cause error) error {
	_, isDamaged := errors.AsType[snapshotError](cause)
	if !isDamaged || errors.Is(cause, fs.ErrPermission) || s.base != s.all[0] {
		return cause
	}

	// The snapshot's name still proves that the node has applied the log up to its index.
	if s.base.Index > s.applied.index {
		s.applied.index, s.applied.file = s.base.Index, filepath.Join(s.dir, snapshotFolder, s.base.ID)
	}
	s.all = s.all[1:]
	if err := s.examine(ctx); err != nil {
		return fmt.Errorf("%w; without it, %s", cause, err.Error())
	}

	if s.loss != nil {
		s.loss.Finding, s.loss.IsDamaged = fmt.Sprintf("%v; without it, %s", cause, s.loss.Finding), true
	}
	s.Notes = append(s.Notes, fmt.Sprintf("%v; the state before it and the Raft log are used instead", cause))
	return nil
}

// snapshotError says that a snapshot cannot be read.
type snapshotError struct{ error }

func (e snapshotError) Unwrap() error { return e.error }

// examine makes reading begin with the newest snapshot in s.all. It finds out how far the log continues from there, and
// which entries are lost.
func (s *Stopped) examine(ctx context.Context) error {
	s.base = election.SnapshotName{}
	s.loss = nil
	s.salvaged = nil
	if len(s.all) > 0 {
		s.base = s.all[0]
	}

	path, folder := filepath.Join(s.dir, logFile), filepath.Join(s.dir, snapshotFolder)
	err := s.readExtent(ctx, path)
	if _, isDamage := errors.AsType[damageError](err); isDamage {
		return s.salvage(withoutAdvice(err), true)
	}

	last := max(s.extent.Last, s.base.Index)
	switch {
	case err != nil:
		return err
	case s.extent.First > s.base.Index+1:
		return s.salvage(fmt.Errorf("raft log %s begins at index %d, and the snapshot before it is missing in %s",
			path, s.extent.First, folder), false)
	case last == 0 && s.applied.index > 0:
		return errors.New(s.applied.describeMissing(s.dir, last))
	case last == 0:
		return fmt.Errorf("data directory %s %w: no entry in %s, no snapshot in %s", s.dir, ErrNoData, path, folder)
	case last < s.applied.index:
		s.loss = &Loss{Finding: s.applied.describeMissing(s.dir, last), First: last + 1, Last: s.applied.index}
	}
	return nil
}

// readExtent checks the log at path as a starting node does, and sets s.extent.
func (s *Stopped) readExtent(ctx context.Context, path string) error {
	if !s.hasLog {
		return nil
	}

	// Open the file first, because checkLog would report a lack of permission as corruption.
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return damaged("raft log %s is missing", path)
	}
	if err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	defer file.Close() // only read

	s.extent, err = checkLog(ctx, path, metaOf(s.base), true)
	return err
}

// salvage searches the pages of raft.db for intact entries, because the log is unusable for the reason in finding. It
// then sets s.extent and s.loss. If mayContinue is false, the log is known not to continue from the snapshot, so the
// entries are only listed in the Loss, and not applied.
func (s *Stopped) salvage(finding error, mayContinue bool) (err error) {
	if s.salvaged, err = salvageLog(filepath.Join(s.dir, logFile), s.committed); err != nil {
		return err
	}

	reach := s.base.Index // the last index that can be recovered
	if mayContinue {
		reach = s.salvaged.reach(s.base.Index, s.base.Term)
	}
	// The log of a restored cluster starts after the backup. If the restored snapshot is lost, the backup can replace
	// it.
	if first := s.salvaged.entries[s.backup.Index+1]; reach == 0 && s.backup.Index > 0 && first != nil {
		return fmt.Errorf("%w; the log continues the backup with the sequence %d: restore that into a spare "+
			"directory, copy its %s/ into this one, and run recover again", finding, s.backup.Index, snapshotFolder)
	}
	if reach == 0 {
		return fmt.Errorf("%w; neither a snapshot nor the first entry is left to begin with", finding)
	}

	s.extent = Extent{Refusals: s.salvaged.refusals, First: reach + 1, Last: reach}
	for s.salvaged.entries[s.extent.First-1] != nil {
		s.extent.First--
	}

	last := max(s.applied.index, s.salvaged.last)
	if damage, found := errors.AsType[entryError](finding); found {
		last = max(last, damage.index)
	}
	// Nothing is lost if the recovered entries reach as far as any file shows. But s.committed, the node's record of
	// its committed entries, must exist. Without it, nothing shows where the log ended.
	if reach >= last && len(s.committed) > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("%v; all entries that the node is known to have applied were found", finding))
		return nil
	}
	s.loss = &Loss{Finding: finding.Error(), First: reach + 1, Last: last, Intact: s.salvaged.from(reach + 1), IsDamaged: true}
	return nil
}

// metaOf returns the metadata that the name of a snapshot contains, or nil for the zero name.
func metaOf(name election.SnapshotName) *raft.SnapshotMeta {
	if name.ID == "" {
		return nil
	}
	return &raft.SnapshotMeta{ID: name.ID, Index: name.Index, Term: name.Term}
}
