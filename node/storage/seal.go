package storage

import (
	"bytes"
	"errors"
	"path/filepath"

	"dems/node/election"
	"dems/node/internal/seal"
)

// isSealed reports whether the JSON file name in dir has a checksum (see package seal). It doesn't verify the checksum.
func isSealed(dir, name string) bool {
	data, _ := readFile(dir, name)
	return bytes.Contains(data, []byte(`"checksum":`))
}

// sealFile adds the checksum to a file that has none.
func sealFile(dir, name string) error {
	data, err := readFile(dir, name)
	if data == nil || isSealed(dir, name) {
		return err
	}
	return replaceFile(dir, name, seal.Add(data))
}

// sealAll adds checksums to the JSON files that an earlier version has written without one.
func (f *Folder) sealAll(dir string) error {
	err := errors.Join(sealFile(dir, markerFile), sealFile(dir, topologyFile))
	if f.Newest == nil {
		return err
	}
	return errors.Join(err, sealFile(filepath.Join(dir, snapshotFolder, f.Newest.ID), election.SnapshotMetaFile))
}
