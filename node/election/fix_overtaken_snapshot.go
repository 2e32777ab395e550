package election

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Correction: a node's own snapshot fails if a newer one has arrived from the leader in the meantime.
//
// Without it:
//  1. A follower begins to write a snapshot up to entry 2.
//  2. It installs and acknowledges the leader's snapshot up to entry 6.
//  3. Its own snapshot finishes. Raft records whichever snapshot finished last, so its last index falls to 2.
//  4. The follower votes for a candidate that lacks entries which the follower has acknowledged.
//
// Library: Raft.takeSnapshot.
// Test: TestOwnSnapshotDoesNotUndoTheLeaders.

var errOvertaken = errors.New("a newer snapshot has arrived from the leader")

// forwardSnapshots is a store in which a snapshot succeeds only if no other one has a higher index. The index of
// Raft's last snapshot therefore only moves forward.
type forwardSnapshots struct{ raft.SnapshotStore }

func (s forwardSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, transport raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, transport)
	if err != nil {
		return nil, err
	}
	return forwardSink{sink, s.SnapshotStore, index}, nil
}

// forwardSink receives the snapshot up to index.
type forwardSink struct {
	raft.SnapshotSink
	store raft.SnapshotStore
	index uint64
}

// Close compares the indexes as late as possible, because Raft records the snapshot as soon as Close returns. An
// overtaken snapshot is complete, so it may stay on the disk.
func (s forwardSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}

	newest, err := newestSnapshotIndex(s.store)
	if newest > s.index {
		return errOvertaken
	}
	return err
}
