package election

import (
	"errors"
	"time"

	"dems/cluster"

	"github.com/hashicorp/raft"
)

// newestSnapshot returns the index of the newest snapshot in a store, 0 if there is none.
func newestSnapshot(store raft.SnapshotStore) (uint64, error) {
	all, err := store.List()
	if err != nil || len(all) == 0 {
		return 0, err
	}
	return all[0].Index, nil
}

// gaplessLog has Raft delete a log that ends before the snapshot that it has just installed. The
// last entries of that log may never have been committed. Raft would keep them, and send them as
// committed ones when it leads.
type gaplessLog struct {
	raft.LogStore
	snapshots raft.SnapshotStore
}

// IsMonotonic implements raft.MonotonicLogStore. Raft asks after it has installed a snapshot, and
// deletes the whole log if the answer is true.
func (l gaplessLog) IsMonotonic() bool {
	last, logErr := l.LastIndex()
	snapshot, snapshotErr := newestSnapshot(l.snapshots)
	if logErr != nil || snapshotErr != nil {
		return true // the inbox lets no snapshot pass that the log continues
	}
	return last < snapshot
}

var errOvertaken = errors.New("a newer snapshot has arrived from the leader")

// forwardSnapshots fails a snapshot that a newer one has overtaken. A node can take a snapshot while
// it installs the leader's. Raft takes the one that ends last for the newest, and would forget
// entries that it has acknowledged.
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

type forwardSink struct {
	raft.SnapshotSink
	store raft.SnapshotStore
	index uint64
}

// Close checks last, because Raft notes the snapshot right after it. An overtaken snapshot is
// whole, and may stay on the disk.
func (s forwardSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}

	newest, err := newestSnapshot(s.store)
	if newest > s.index {
		return errOvertaken
	}
	return err
}

// orderedVotes writes the candidate of a vote before its term. Only Raft's main loop uses it.
//
// Raft writes the term first. After a crash between the two writes, the candidate of an earlier
// term would have this node's vote without a comparison of their logs. In the other order a crash
// changes the vote of a term that is over: Raft has stored the new term as the current one before.
type orderedVotes struct {
	raft.StableStore
	patience *patience // is told of terms and votes
	term     uint64    // of the vote that is being written
}

func (v *orderedVotes) SetUint64(key []byte, value uint64) error {
	switch string(key) {
	case KeyVoteTerm:
		v.term = value
		return nil
	case KeyTerm:
		v.patience.entering.Store(value)
	}
	return v.StableStore.SetUint64(key, value)
}

func (v *orderedVotes) Set(key, value []byte) error {
	began := time.Now()
	err := v.StableStore.Set(key, value)
	if err != nil || string(key) != KeyVote {
		return err
	}

	err = v.StableStore.SetUint64([]byte(KeyVoteTerm), v.term)
	v.patience.voted(cluster.NodeID(value), time.Since(began))
	return err
}
