package election

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash"
	"hash/crc64"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// This file works on the files of Raft's snapshot store directly, because merely opening the store writes to its
// directory.

// The names that Raft's snapshot store uses.
const (
	SnapshotFolder    = "snapshots" // in the data directory
	SnapshotMetaFile  = "meta.json" // describes a snapshot, in that snapshot's directory
	SnapshotStateFile = "state.bin" // holds the state, in the same directory
)

// SnapshotNameInterval is the resolution of the time in a snapshot's name.
const SnapshotNameInterval = time.Millisecond

// SnapshotName is the parsed name of a snapshot's directory. ID is the whole name: term-index-milliseconds.
type SnapshotName struct {
	ID          string
	Term, Index uint64
}

// ListSnapshots returns the complete snapshots in the data directory dir, newest first, and the paths of the
// unfinished ones. It changes nothing.
func ListSnapshots(dir string) (complete []SnapshotName, unfinished []string, err error) {
	folder := filepath.Join(dir, SnapshotFolder)
	entries, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, fmt.Errorf("data directory %s: %w", dir, err)
	}

	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		if strings.HasSuffix(path, ".tmp") {
			unfinished = append(unfinished, path)
			continue
		}

		snapshot := SnapshotName{ID: entry.Name()}
		if _, err := fmt.Sscanf(snapshot.ID, "%d-%d-", &snapshot.Term, &snapshot.Index); err != nil {
			return nil, nil, fmt.Errorf("%s is not a Raft snapshot: move it elsewhere", path)
		}
		complete = append(complete, snapshot)
	}

	slices.SortFunc(complete, func(a, b SnapshotName) int {
		return -cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), cmp.Compare(a.ID, b.ID))
	})
	return complete, unfinished, nil
}

// FindSnapshots returns the complete snapshots in the data directory dir, newest first. It deletes unfinished ones.
func FindSnapshots(dir string) ([]SnapshotName, error) {
	complete, unfinished, err := ListSnapshots(dir)
	for _, path := range unfinished {
		if err := os.RemoveAll(path); err != nil {
			return nil, fmt.Errorf("data directory %s: %w", dir, err)
		}
	}
	return complete, err
}

// NewSnapshotHash returns the hash that Raft computes over a SnapshotStateFile.
func NewSnapshotHash() hash.Hash { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

// CheckSnapshotMeta returns an error unless data, the content of a SnapshotMetaFile, has the ID, term and index in
// name, and a checksum equal to sum. The caller computes sum with NewSnapshotHash.
func CheckSnapshotMeta(data []byte, name SnapshotName, sum []byte) error {
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	if err := json.Unmarshal(data, &meta); err != nil {
		return err
	}

	if name != (SnapshotName{ID: meta.ID, Term: meta.Term, Index: meta.Index}) {
		return errors.New("it describes another snapshot")
	}
	if !bytes.Equal(meta.CRC, sum) {
		return fmt.Errorf("its checksum differs from %s", SnapshotStateFile)
	}
	return nil
}

// WithConfiguration returns data, the content of a SnapshotMetaFile, with configuration in place of its own. The new
// configuration has index 1, as in a snapshot of raft.RecoverCluster, so it precedes any in the log.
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
