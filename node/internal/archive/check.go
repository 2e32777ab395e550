package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dems/backup"
	"dems/cluster"
	"dems/fsm"
	"dems/node/citylog"
	"dems/node/internal/offline"
)

// persistTimeout bounds how long a snapshot waits for the city logs to be durable.
const persistTimeout = time.Minute

// Check makes the records that the state counts durable, and compares the state with its digest. It calls
// pause between the steps of that.
func (a *Archive) Check(ctx context.Context, taken *fsm.Snapshot, pause func()) error {
	ctx, cancel := context.WithTimeout(ctx, persistTimeout)
	defer cancel()
	if err := a.syncHistory(ctx, taken); err != nil {
		return err
	}

	pause()
	if again := taken.RecomputePaced(pause); again != taken.Digest() {
		return fmt.Errorf("the state at index %d has digest %s, but its records give %s",
			taken.Index(), taken.Digest(), again)
	}
	return nil
}

func noPause() {}

// syncHistory makes durable what a snapshot counts and Raft will not replay. From level 2 on it is no
// error to lack older history: the snapshot does not make that worse.
func (a *Archive) syncHistory(ctx context.Context, taken *fsm.Snapshot) error {
	kept := taken.History()
	err := a.logs.Sync(ctx, recordsOf(taken))
	if !kept.HasBegun() || err != nil && !errors.Is(err, citylog.ErrGap) {
		return err
	}
	return a.segments.Sync(ctx, kept.Open.Number)
}

// confirmedState returns the present state, if it passes Check and a majority of the voters has it.
func (a *Archive) confirmedState(ctx context.Context) (*fsm.Snapshot, error) {
	taken, err := a.config.State.Take(ctx)
	if err == nil {
		err = a.Check(ctx, taken, noPause)
	}
	if err == nil {
		err = a.config.Confirm(ctx, taken)
	}
	return taken, err
}

// confirmedHistory returns the history of confirmedState.
func (a *Archive) confirmedHistory(ctx context.Context) (cluster.History, error) {
	taken, err := a.confirmedState(ctx)
	if err != nil {
		return cluster.History{}, err
	}
	return taken.History(), nil
}

// checkComplete returns an error unless a majority confirms this node's state now, and its files hold all
// history up to that state. The former data may have the only copy of history that all nodes lack.
func (a *Archive) checkComplete(ctx context.Context) error {
	taken, err := a.confirmedState(ctx)
	if err != nil {
		return err
	}

	history := backup.HistoryOf(taken)
	for _, log := range backup.Level1Logs(&history) {
		if err := offline.CheckRecords(ctx, a.config.Dir, log); err != nil {
			return err
		}
	}
	return a.segments.Verify(ctx, history)
}
