package election

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/hashicorp/raft"
)

// The keys that Raft writes to its stable store.
const (
	KeyTerm     = "CurrentTerm"
	KeyVoteTerm = "LastVoteTerm"
	KeyVote     = "LastVoteCand"
)

// The names that Raft's snapshot store uses.
const (
	SnapshotFolder   = "snapshots" // in the data folder
	SnapshotMetaFile = "meta.json" // in the folder of each snapshot
)

// SnapshotNameInterval is the resolution of the time in a snapshot's name.
const SnapshotNameInterval = time.Millisecond

// SnapshotName is a snapshot folder, as its name describes it: term-index-milliseconds.
type SnapshotName struct {
	ID          string
	Term, Index uint64
}

// FindSnapshots returns the complete snapshots of a data folder by their names, newest first. It
// deletes unfinished ones.
func FindSnapshots(dir string) ([]SnapshotName, error) {
	complete, unfinished, err := ListSnapshots(dir)
	for _, path := range unfinished {
		if err := os.RemoveAll(path); err != nil {
			return nil, fmt.Errorf("data directory %s: %w", dir, err)
		}
	}
	return complete, err
}

// WithConfiguration replaces the configuration in the content of a SnapshotMetaFile. The
// configuration's index is 1, before that of any entry, as in a snapshot of raft.RecoverCluster.
func WithConfiguration(data []byte, configuration raft.Configuration) ([]byte, error) {
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	if err := json.Unmarshal(data, &meta); err != nil {
		return nil, err
	}
	meta.Configuration, meta.ConfigurationIndex = configuration, 1
	return json.Marshal(&meta)
}

// Contradicts reports whether a log has an entry of another term at the index of a snapshot.
//
// The snapshot's entries are committed, so the log's entry and all after it never were: the node
// got them from a leader that was replaced, and was then sent the snapshot. hashicorp/raft keeps
// them. It would then refuse what follows the snapshot and, worse, judge candidates by the old term
// and elect one that lacks entries of the snapshot.
func Contradicts(log raft.LogStore, snapshot *raft.SnapshotMeta) (bool, error) {
	var entry raft.Log
	err := log.GetLog(snapshot.Index, &entry)
	if errors.Is(err, raft.ErrLogNotFound) {
		return false, nil
	}
	return err == nil && entry.Term != snapshot.Term, err
}

// OpenedSnapshot takes the reader that Raft gives to Restore, and returns the one that the snapshot
// store has opened, or nil. Raft wraps it once.
func OpenedSnapshot(reader io.ReadCloser) io.ReadCloser {
	if outer, ok := reader.(raft.ReadCloserWrapper); ok {
		return outer.WrappedReadCloser()
	}
	return nil
}
