package node

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/internal/wait"
	"dems/node/internal/offline"
	"dems/node/internal/resources"
	"dems/node/storage"
)

// replacedRetryMax bounds the pause between attempts to delete the former data. Each attempt may read
// all history.
const replacedRetryMax = 5 * time.Minute

// expireReplaced deletes the data of an earlier incarnation after its day, or earlier if the disk is
// nearly full, and at once what of it is not kept. It returns when there is no such data or ctx ends.
// Entries that the cluster has lost stay until an operator takes them away.
func (r *replica) expireReplaced(ctx context.Context) {
	dir := r.config.DataDir
	logger := r.config.Logger.With("path", filepath.Join(dir, storage.ReplacedFolder))

	if err := storage.DeleteRemains(dir); err != nil {
		r.config.Logger.Warn("the remains of the node's former data cannot be deleted", "error", err)
	}

	for interval := resources.Interval; wait.For(ctx, interval); {
		at, found := storage.ReplacedAt(dir)
		isKept := r.noteKept()
		if !found && !isKept {
			return
		}
		if !found || slices.Contains(*r.kept.Load(), storage.ReplacedFolder) {
			continue
		}

		short := r.short.Last()
		needsSpace := short == "disk" || short == cluster.LogDisk
		isDue := needsSpace || time.Since(at) >= storage.ReplacedLifetime
		if !isDue || !r.isCheckedVoter() {
			continue
		}

		err := r.checkComplete(ctx)
		if err == nil {
			err = storage.DeleteReplaced(ctx, dir)
		}
		if err == nil {
			logger.Info("the node's former data was deleted", "replaced", at, "forSpace", needsSpace)
			return
		}
		if ctx.Err() == nil {
			logger.Warn("the node's former data is not deleted yet", "error", err)
		}
		interval = min(2*interval, replacedRetryMax)
	}
}

// isCheckedVoter reports whether this incarnation has caught up, votes, and is not convicted. The
// leader gives a new incarnation its vote only after it has compared their states.
func (r *replica) isCheckedVoter() bool {
	roster := r.state.roster()
	return r.ready.Load() && r.state.isVoter() && !roster.IsConvicted(r.config.ID)
}

// checkComplete returns an error unless a majority confirms this node's state now, and its files hold all
// history up to that state. The former data may have the only copy of history that all nodes lack.
func (r *replica) checkComplete(ctx context.Context) error {
	taken, err := r.state.take(ctx)
	if err != nil {
		return err
	}
	if err := taken.check(ctx); err != nil {
		return err
	}
	members := r.state.configuration().Members
	if err := r.manager.Confirm(ctx, takeTimeout, members, taken.Index(), taken.Digest(), true); err != nil {
		return err
	}

	history := backup.HistoryOf(taken)
	for _, log := range backup.Level1Logs(&history) {
		if err := offline.CheckRecords(ctx, r.config.DataDir, log); err != nil {
			return err
		}
	}
	return r.state.segments.Verify(ctx, history)
}
