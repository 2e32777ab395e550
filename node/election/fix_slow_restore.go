package election

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Correction: the leader keeps the entries that a follower will need after it has restored a snapshot.
//
// Without it:
//  1. The leader sends a snapshot, which the follower takes a long time to restore.
//  2. Meanwhile the leader takes another snapshot, and deletes all but the last TrailingLogs entries.
//  3. The follower needs deleted entries, so the leader sends the new snapshot. Under steady load, this never ends.
//
// compaction.setTrailingLogs therefore keeps the log from restoringFollowers.firstNeeded on, within a limit.
//
// Library: Raft.compactLogs, Raft.replicateTo.
// Upstream: https://github.com/hashicorp/consul/issues/9609 describes the fault as it occurs in Consul.
// Test: TestSlowRestoreNeedsOneSnapshot.

const (
	// heldShare limits the entries that are kept for such a follower to this many times the size of the newest
	// snapshot, or of TrailingBytes if that is more. A larger state takes longer to restore.
	heldShare = 16
	// heldTimeout is how long the entries are kept after the last request to the follower.
	heldTimeout = 10 * time.Second
)

// restoringFollowers tracks the followers that were sent a snapshot and have not caught up since. Raft's replication
// goroutines update it, and its snapshot goroutine reads it.
type restoringFollowers struct {
	mu   sync.Mutex
	byID map[raft.ServerID]restoringFollower
}

type restoringFollower struct {
	index uint64    // the follower needs the entries from this index on
	until time.Time // when the leader stops keeping them; zero while the snapshot is being sent
}

// firstNeeded returns the lowest index that any of the followers needs. It forgets those whose time is up.
func (r *restoringFollowers) firstNeeded() (index uint64, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for id, follower := range r.byID {
		switch {
		case !follower.until.IsZero() && time.Now().After(follower.until):
			delete(r.byID, id)
		case !found || follower.index < index:
			index, found = follower.index, true
		}
	}
	return index, found
}

// sendSnapshot calls send, which sends the snapshot up to index to the follower id. The follower is tracked while
// send runs, and afterwards if send succeeds.
func (r *restoringFollowers) sendSnapshot(id raft.ServerID, index uint64, send func() error) error {
	r.mu.Lock()
	r.byID[id] = restoringFollower{index: index}
	r.mu.Unlock()

	err := send()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.byID[id] = restoringFollower{index: index, until: time.Now().Add(heldTimeout)}
	if err != nil {
		delete(r.byID, id)
	}
	return err
}

// noteEntries records the progress of the follower id, to which request is about to be sent.
func (r *restoringFollowers) noteEntries(id raft.ServerID, request *raft.AppendEntriesRequest) {
	if request.PrevLogEntry == 0 { // a heartbeat
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	_, found := r.byID[id]
	switch {
	case !found:
	case request.PrevLogEntry >= request.LeaderCommitIndex: // it has caught up
		delete(r.byID, id)
	default:
		r.byID[id] = restoringFollower{index: request.PrevLogEntry, until: time.Now().Add(heldTimeout)}
	}
}
