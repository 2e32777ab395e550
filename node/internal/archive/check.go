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
	"dems/node/offline"
)

// persistTimeout bounds how long a snapshot waits for the city logs to be durable.
const persistTimeout = time.Minute

// Check prepares taken, a snapshot of the state, for being stored or sent. It syncs the records and segments that taken
// refers to, and verifies the digest of taken by recomputing it. It calls pause between steps, so that the caller can
// slow the work down.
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

// syncHistory syncs the city log records from feature level 1, and the sealed segments, that taken refers to. Once
// taken is stored as a Raft snapshot, the entries that produced them are never replayed. From level 2 on, a gap in
// older history is no error, because the snapshot does not make it worse.
func (a *Archive) syncHistory(ctx context.Context, taken *fsm.Snapshot) error {
	kept := taken.History()
	err := a.logs.Sync(ctx, recordsOf(taken))
	if !kept.HasBegun() || err != nil && !errors.Is(err, citylog.ErrGap) {
		return err
	}
	return a.segments.Sync(ctx, kept.Open.Number)
}

// confirmedState returns a snapshot of the current state. It returns an error unless the snapshot passes Check and a
// majority of the voters had the same state.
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

// checkComplete returns an error unless a majority confirms this node's current state, and the node's files hold all
// history up to that state. It guards the deletion of an earlier incarnation's data, which may contain the only copy of
// history that all nodes lack.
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
