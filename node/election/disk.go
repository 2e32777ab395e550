package election

import (
	"io"

	"github.com/hashicorp/raft"
)

// The keys that Raft writes to its stable store.
const (
	KeyTerm     = "CurrentTerm"
	KeyVoteTerm = "LastVoteTerm"
	KeyVote     = "LastVoteCand"
)

// Bootstrap writes the first configuration into an empty log.
func Bootstrap(log Log, snapshots raft.SnapshotStore, configuration raft.Configuration) error {
	config := raft.DefaultConfig()
	config.LocalID = configuration.Servers[0].ID // Raft requires an ID, but does not use it here
	return raft.BootstrapCluster(config, log, log, snapshots, nil, configuration)
}

// UndoBootstrap lets Bootstrap run again after a crash between its two writes. Bootstrap writes the term before the
// configuration, and rejects a log that already has a term.
func UndoBootstrap(log raft.StableStore) error { return log.SetUint64([]byte(KeyTerm), 0) }

// newestSnapshot returns the description of the newest snapshot in store, or nil if there is none.
func newestSnapshot(store raft.SnapshotStore) (*raft.SnapshotMeta, error) {
	all, err := store.List()
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return all[0], nil
}

// newestSnapshotIndex returns the index of the newest snapshot in store, or 0 if there is none.
func newestSnapshotIndex(store raft.SnapshotStore) (uint64, error) {
	newest, err := newestSnapshot(store)
	if newest == nil {
		return 0, err
	}
	return newest.Index, nil
}

// OpenedSnapshot takes the reader that Raft passes to the state machine's Restore, and returns the reader inside it,
// which the snapshot store has opened. It returns nil if reader is not Raft's wrapper.
func OpenedSnapshot(reader io.ReadCloser) io.ReadCloser {
	if outer, ok := reader.(raft.ReadCloserWrapper); ok {
		return outer.WrappedReadCloser()
	}
	return nil
}
