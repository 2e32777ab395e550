package logarchive

import (
	"context"
	"sync"
	"time"

	"dems/client"
	"dems/cluster"
	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/internal/wait"
)

// confirmPause separates the two reads of a proof. It is longer than a front end takes to notice that the cluster has
// another ID.
const confirmPause = 2 * time.Second

// Source is the part of a client that reads the log.
type Source interface {
	BackupLog(ctx context.Context, after uint64) (*client.BackupLogView, error)
}

// finding is what a majority of the nodes says about a saved entry or backup.
type finding uint8

const (
	undecided finding = iota // the nodes have compacted that entry, or belong to another cluster
	kept
	lost
)

// findingOf interprets next, the response for the entries after saved.
func findingOf(saved backupjob.Saved, next *logfile.Range) finding {
	var unknown cluster.Digest
	switch {
	// Every restore creates a new ID. Until then, the ID is zero, and says nothing about which cluster this is.
	case next.Cluster != saved.Cluster || saved.Cluster == cluster.ID{}:
		return undecided
	case next.After < saved.Index:
		return lost
	case next.After > saved.Index || saved.Hash == unknown || next.Previous == unknown:
		return undecided
	case saved.Contradicts(next.Previous):
		return lost
	}
	return kept
}

// IsLost reports whether a majority of the nodes lacks or contradicts saved. That is the proof of a rollback.
func IsLost(ctx context.Context, source Source, saved backupjob.Saved) (bool, error) {
	found, err := examine(ctx, source, saved)
	return found == lost, err
}

// examine asks the cluster about saved. It believes a loss only after a second read, because a front end that has not yet
// noticed a restore attributes the new cluster's log to the old one.
func examine(ctx context.Context, source Source, saved backupjob.Saved) (finding, error) {
	first, err := readAfter(ctx, source, saved.Index)
	if err != nil {
		return undecided, err
	}
	if found := findingOf(saved, first); found != lost {
		return found, nil
	}

	if !wait.For(ctx, confirmPause) {
		return undecided, ctx.Err()
	}
	second, err := readAfter(ctx, source, saved.Index)
	switch {
	case err != nil || second.Cluster != saved.Cluster:
		return undecided, err
	case findingOf(saved, second) == kept:
		return kept, nil
	}
	// The second read need not show the loss itself. The log may have grown past a backup's index, which has no hash.
	return lost, nil
}

func readAfter(ctx context.Context, source Source, index uint64) (*logfile.Range, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	view, err := source.BackupLog(ctx, index)
	if err != nil {
		return nil, err
	}
	return logfile.Decode(view.File)
}

// recording serializes RecordLoss, which reads the record before it replaces it.
var recording sync.Mutex

// RecordLoss stops sales on this server, because a majority has lost saved.
func RecordLoss(stamp string, saved backupjob.Saved) error {
	recording.Lock()
	defer recording.Unlock()

	// If the time of saved is in the future, notInFuture would make an accepted loss look like a new one.
	known, _ := backupjob.Rollback(stamp)
	if known.Equal(saved) && saved.Hash != (cluster.Digest{}) {
		return nil
	}
	return backupjob.NoteRollback(stamp, notInFuture(saved))
}

// notInFuture corrects a time from a wrong clock. Nobody could accept the loss of saved before that time.
func notInFuture(saved backupjob.Saved) backupjob.Saved {
	if now := time.Now(); saved.At.After(now) {
		saved.At = now
	}
	return saved
}

// identify describes entry, which belongs to the cluster id.
func identify(id cluster.ID, entry logfile.Entry) backupjob.Saved {
	return backupjob.Saved{Cluster: id, Index: entry.Index, Hash: entry.Hash(), At: entry.AppendedAt}
}

// lastOf describes the last of entries, which must not be empty.
func lastOf(entries *logfile.Range) backupjob.Saved {
	return identify(entries.Cluster, entries.LastEntry())
}
