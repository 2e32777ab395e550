package election

import "github.com/hashicorp/raft"

// Correction: a follower deletes a log that ends before the snapshot that it has installed.
//
// Without it:
//  1. A follower has entries 2 to 300 from a deposed leader. They were never committed.
//  2. It installs a snapshot up to entry 400. Raft keeps the last TrailingLogs entries of the old log.
//  3. The follower becomes the leader, and another node needs the entries from 2 on.
//  4. Raft finds the stale entries in its log and sends them. Their indexes are committed, so that node applies them.
//
// Library: Raft.installSnapshot, Raft.compactLogs.
// Test: TestLeaderSendsNoEntriesFromBeforeItsSnapshot.

// gaplessLog is a log that Raft deletes if there is a gap between its end and the newest snapshot.
type gaplessLog struct {
	raft.LogStore
	snapshots raft.SnapshotStore
}

// IsMonotonic implements raft.MonotonicLogStore. Raft calls it after installing a snapshot, and deletes the whole
// log if the result is true.
func (l gaplessLog) IsMonotonic() bool {
	last, logErr := l.LastIndex()
	snapshot, snapshotErr := newestSnapshotIndex(l.snapshots)
	if logErr != nil || snapshotErr != nil {
		// When in doubt, delete the log. That loses no valid entry after the snapshot: if the log had one,
		// skipNeedlessSnapshot would not have passed the snapshot to Raft.
		return true
	}
	return last < snapshot
}
