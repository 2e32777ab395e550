package archive

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/program/condition"
	"dems/internal/wait"
	"dems/node/internal/lifecycle"
	"dems/node/internal/resources"
	"dems/node/storage"
	"dems/quorum"
)

// replacedRetryMax bounds the pause between attempts to delete an earlier incarnation's data. The pause grows, because
// each attempt may read the whole history.
const replacedRetryMax = 5 * time.Minute

// Former manages the data of a node's earlier incarnations, which each replacement moves to replaced/. Its methods are
// safe for concurrent use.
type Former struct {
	Self     cluster.NodeID
	Dir      string
	Logger   *slog.Logger
	Archive  *Archive
	Phase    *lifecycle.Phase
	Shortage *resources.Shortage
	State    interface {
		Roster() quorum.Roster
		IsVoter() bool
	}

	kept atomic.Pointer[[]string] // see Kept
}

// Expire deletes replaced/ after storage.ReplacedLifetime, or earlier if the disk is nearly full. It does so only once
// the new incarnation is a voter and has the complete history. Files that an earlier replacement or deletion has left
// behind are deleted immediately; see storage.DeleteRemains.
//
// Expire never deletes a directory with committed entries that the cluster has lost in a rollback. It only watches such
// a directory until an operator removes it. It returns when no earlier data is left, or when ctx ends.
func (f *Former) Expire(ctx context.Context) {
	dir := f.Dir
	logger := f.Logger.With("path", filepath.Join(dir, storage.ReplacedFolder))

	if err := storage.DeleteRemains(dir); err != nil {
		f.Logger.Warn("the remains of the node's previous data cannot be deleted", "error", err)
	}

	var failure condition.Condition
	for interval := resources.Interval; wait.For(ctx, interval); {
		at, found := storage.ReplacedAt(dir)
		isKept := f.NoteKept()
		if !found && !isKept {
			return
		}
		if !found || slices.Contains(f.Kept(), storage.ReplacedFolder) {
			continue
		}

		short := f.Shortage.Last()
		needsSpace := short == "disk" || short == cluster.LogDisk
		isDue := needsSpace || time.Since(at) >= storage.ReplacedLifetime
		if !isDue || !f.isCheckedVoter() {
			continue
		}

		err := f.Archive.checkComplete(ctx)
		if err == nil {
			err = storage.DeleteReplaced(ctx, dir)
		}
		if err == nil {
			logger.Info("the directory replaced/, from the node's last replacement, was deleted", "replaced", at, "forSpace", needsSpace)
			return
		}
		if ctx.Err() == nil {
			failure.Report(logger, slog.LevelWarn, "the node's previous data cannot be deleted yet", "error", err)
		}
		interval = min(2*interval, replacedRetryMax)
	}
}

// isCheckedVoter reports whether this incarnation has caught up, is a voter, and is not convicted. The leader makes a
// new incarnation a voter only after comparing their states.
func (f *Former) isCheckedVoter() bool {
	roster := f.State.Roster()
	return f.Phase.Ready.Load() && f.State.IsVoter() && !roster.IsConvicted(f.Self)
}

// NoteKept scans the data directory to update the result of Kept, and reports whether that result is non-empty.
func (f *Former) NoteKept() bool {
	kept := storage.RolledBack(f.Dir)
	f.kept.Store(&kept)
	return len(kept) > 0
}

// Kept returns the directories of earlier incarnations that must be kept, because they hold committed entries that the
// cluster has lost in a rollback. NoteKept must have been called before.
func (f *Former) Kept() []string { return *f.kept.Load() }
