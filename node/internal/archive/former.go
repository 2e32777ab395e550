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

// replacedRetryMax bounds the pause between attempts to delete the former data. Each attempt may read
// all history.
const replacedRetryMax = 5 * time.Minute

// Former is the data of a node's earlier incarnations. Its methods are safe for concurrent use.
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

	kept atomic.Pointer[[]string] // what storage.RolledBack has returned last
}

// Expire deletes the data of an earlier incarnation after its day, or earlier if the disk is
// nearly full, and at once what of it is not kept. It returns when there is no such data or ctx ends.
// Entries that the cluster has lost stay until an operator takes them away.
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
			logger.Info("the node's previous data was deleted", "replaced", at, "forSpace", needsSpace)
			return
		}
		if ctx.Err() == nil {
			failure.Report(logger, slog.LevelWarn, "the node's previous data cannot be deleted yet", "error", err)
		}
		interval = min(2*interval, replacedRetryMax)
	}
}

// isCheckedVoter reports whether this incarnation has caught up, votes, and is not convicted. The
// leader gives a new incarnation its vote only after it has compared their states.
func (f *Former) isCheckedVoter() bool {
	roster := f.State.Roster()
	return f.Phase.Ready.Load() && f.State.IsVoter() && !roster.IsConvicted(f.Self)
}

// NoteKept looks which folders of former data hold entries that the cluster has lost, and reports whether any does.
func (f *Former) NoteKept() bool {
	kept := storage.RolledBack(f.Dir)
	f.kept.Store(&kept)
	return len(kept) > 0
}

// Kept returns the folders that NoteKept has found last.
func (f *Former) Kept() []string { return *f.kept.Load() }
