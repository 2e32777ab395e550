package election

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash"
	"hash/crc64"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/hashicorp/raft"
)

// This file reads the files of Raft's snapshot store without the store, which writes into its folder
// when it is opened.

// SnapshotStateFile holds the state, in the folder of each snapshot.
const SnapshotStateFile = "state.bin"

// ListSnapshots returns the complete snapshots of a data folder, newest first, and the paths of the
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

// NewSnapshotHash returns the hash that Raft computes over a SnapshotStateFile.
func NewSnapshotHash() hash.Hash { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

// CheckSnapshotMeta returns an error unless the content of a SnapshotMetaFile describes the snapshot
// with this name and this sum of NewSnapshotHash.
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
