package logarchive

import (
	"context"

	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/wait"
)

const rollbackMessage = "the cluster was rolled back, and has lost saved entries; follow docs/operating/rolled-back-server.md"

// witness compares the cluster with the entries that this server has saved, and keeps the records beside the stamp up
// to date. It belongs to the follower's goroutine.
type witness struct {
	config Config

	newest backupjob.Saved // the last entry of the newest file; zero if there is no file
	// inherited is the newest entry according to the stamp's record, if the archive ends elsewhere. The archive may have
	// been rolled back with the data. It is zero once it has been checked.
	inherited backupjob.Saved

	unrecorded []backupjob.Saved // losses that are not in the record of a rollback yet
	published  backupjob.Saved   // the value of newest when publish last stored it
}

func newWitness(config Config, newest backupjob.Saved) *witness {
	w := &witness{config: config, newest: newest}
	if recorded := backupjob.LastSaved(config.Stamp); !recorded.Equal(newest) {
		w.inherited = recorded
	}
	return w
}

// check reports whether the cluster has lost saved, which may be zero. The next publish records such a loss.
func (w *witness) check(ctx context.Context, saved backupjob.Saved) (isLost bool, err error) {
	if saved.Index == 0 {
		return false, nil
	}
	if isLost, err = IsLost(ctx, w.config.Source, saved); isLost {
		w.config.Logger.Error(rollbackMessage, "index", saved.Index)
		w.unrecorded = append(w.unrecorded, saved)
	}
	return isLost, err
}

// checkInherited must succeed before the first publish, which overwrites the record that w.inherited came from.
func (w *witness) checkInherited(ctx context.Context) error {
	_, err := w.check(ctx, w.inherited)
	if err == nil {
		w.inherited = backupjob.Saved{}
	}
	return err
}

// checkOtherCluster is called when the cluster's ID has changed to id.
func (w *witness) checkOtherCluster(ctx context.Context, id cluster.ID) (hasReturned bool, err error) {
	// A restore never reuses an ID. An earlier one returns if the data was rolled back to before a restore, if the operator
	// has undone that restore, or if a front end is out of date. Only the files of id itself can prove a loss.
	last, _, err := lastSaved(w.config.Dir, id, w.config.Logger)
	if err != nil { // an unreadable archive proves nothing, and must not keep the new log from being saved
		return false, nil
	}
	if last.Index == 0 {
		return false, nil
	}

	isLost, err := w.check(ctx, last)
	if err == nil && !isLost {
		err = w.noteReturn(ctx, last)
	}
	return true, err
}

// noteReturn raises the alarm if the cluster of last is really back, because the changes since the restore are then
// missing. They are another cluster's, so they don't stop sales.
func (w *witness) noteReturn(ctx context.Context, last backupjob.Saved) error {
	if !wait.For(ctx, confirmPause) {
		return ctx.Err()
	}
	next, err := readAfter(ctx, w.config.Source, last.Index)
	if err == nil && next.Cluster == last.Cluster && w.newest.Cluster != last.Cluster {
		w.unrecorded = append(w.unrecorded, backupjob.Saved{Cluster: last.Cluster, At: w.newest.At})
	}
	return err
}

// publish stores the losses, and then the newest entry. In the other order, a crash would leave no trace of a loss.
func (w *witness) publish() error {
	for len(w.unrecorded) > 0 {
		if err := RecordLoss(w.config.Stamp, w.unrecorded[0]); err != nil {
			return err
		}
		w.unrecorded = w.unrecorded[1:]
	}

	if w.newest.Hash == w.published.Hash {
		return nil
	}
	err := backupjob.SetSaved(w.config.Stamp, notInFuture(w.newest))
	if err == nil {
		w.published = w.newest
	}
	return err
}

// WitnessBackup makes a new backup the newest saved data in the records beside stamp, unless a continuous backup keeps
// those. Otherwise a server with only hourly backups would sell after a rollback, at least until its next backup.
func WitnessBackup(ctx context.Context, source Source, stamp string, backup backupjob.Saved) error {
	isIdentified := backup.Index != 0 // not so if its format is newer
	if _, isFollowed := backupjob.Progress(stamp); isFollowed || stamp == "" || !isIdentified {
		return nil
	}

	if previous := backupjob.LastSaved(stamp); previous.Index != 0 {
		isLost, err := IsLost(ctx, source, previous)
		if isLost {
			err = RecordLoss(stamp, previous)
		}
		if err != nil {
			return err
		}
	}

	// The hash of the backup's last entry shows a rollback even after the log has grown past that index again.
	next, err := readAfter(ctx, source, backup.Index)
	if err != nil || next.Cluster != backup.Cluster { // a restore has come between
		return err
	}
	if next.After == backup.Index {
		backup.Hash = next.Previous
	}
	return backupjob.SetSaved(stamp, backup)
}
