package election

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Correction: a follower discards a log that conflicts with a snapshot from the leader.
//
// Without it:
//  1. A follower has entries 2 to 8 from a deposed leader. They were never committed.
//  2. It installs a snapshot up to entry 6, which is of a later term. Raft keeps the log.
//  3. The leader sends entry 7. Raft compares the term of entry 6 with the stale entry, and rejects the request.
//  4. Raft also compares candidates with the stale entry 8, and may vote for one that lacks entries of the snapshot.
//
// This package only detects the conflict. Package state then stops the node before it acknowledges the snapshot,
// and package storage deletes the log at the next start. Their tests are TestSnapshotThatTheLogContradicts and
// TestLogThatContradictsTheSnapshot.
//
// Library: Raft.installSnapshot.
// Upstream: https://github.com/hashicorp/raft/issues/697.
// Test: TestLogThatConflictsWithASnapshotIsDetected.

// Contradicts reports whether log has an entry of another term at the last index of snapshot. The snapshot's
// entries are committed, so that entry and all after it never were, and the caller must discard the log.
func Contradicts(log raft.LogStore, snapshot *raft.SnapshotMeta) (bool, error) {
	var entry raft.Log
	err := log.GetLog(snapshot.Index, &entry)
	if errors.Is(err, raft.ErrLogNotFound) {
		return false, nil
	}
	return err == nil && entry.Term != snapshot.Term, err
}
