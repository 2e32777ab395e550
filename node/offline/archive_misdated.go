package offline

import (
	"context"
	"errors"
	"slices"

	"dems/cluster"
	"dems/node/internal/timeline"
)

// filesForADigest is how many log files are replayed to confirm a backup. Not every file has a digest.
const filesForADigest = 100

// withoutMisdated returns histories without those that are only backups with a wrong time. Package timeline cannot tell
// such backups from the traces of a rollback, because it loads no state. They join their cluster's first history.
func withoutMisdated(ctx context.Context, histories []*timeline.History) (kept []*timeline.History) {
	for len(histories) > 0 {
		first := histories[0]
		count := 1
		for count < len(histories) && histories[count].Cluster == first.Cluster {
			count++
		}
		others := histories[1:count]
		histories = histories[count:]

		isForeign := func(b timeline.Backup) bool { return !isMisdated(ctx, b, first) }
		isSeparate := func(h *timeline.History) bool { return len(h.Parts) > 0 || slices.ContainsFunc(h.Backups, isForeign) }
		kept = append(kept, first)
		if slices.ContainsFunc(others, isSeparate) {
			kept = append(kept, others...)
		} else {
			first.Absorb(others)
		}
	}
	return kept
}

// isMisdated reports whether base belongs to h, although its time suggests otherwise.
func isMisdated(ctx context.Context, base timeline.Backup, h *timeline.History) bool {
	if index := base.ID.Index; h.Has(index) || h.Has(index+1) {
		parts := h.From(index)
		goal := parts[min(len(parts), filesForADigest)-1].Last
		r, err := (&archive{history: h}).replayFrom(ctx, base, goal)
		// After a hang, the replay's goroutine is still running, and may change r.
		obstacle, found := errors.AsType[*Obstacle](err)
		return r != nil && !(found && obstacle.IsHang) && r.isConfirmed
	}

	// No backup is older than the operations in it.
	loaded, _, err := loadBase(ctx, base)
	return err == nil && loaded.clock.After(base.At.Add(cluster.MaxAhead))
}
