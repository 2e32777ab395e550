package storage

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"testing"

	"dems/node/election"
)

const anyIndex = 31

func TestLargeSnapshotIsSyncedInPieces(t *testing.T) {
	folder := mustOpen(t, config(t.TempDir()))
	defer mustClose(t, folder)

	sink, err := createSnapshot(folder, anyIndex)
	if err != nil {
		t.Fatal(err)
	}

	// The sink syncs after every syncedBytes. This is twice that and 8 bytes more, in blocks that divide it evenly.
	state := bytes.Repeat([]byte("records "), syncedBytes/4+1)
	for block := range slices.Chunk(state, 256<<10) {
		if _, err := sink.Write(block); err != nil {
			t.Fatal(err)
		}
	}
	if unsynced := sink.(*snapshotSink).unsynced; unsynced != len(state)%syncedBytes {
		t.Errorf("%d bytes are not synced", unsynced)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}

	_, reader, err := folder.Snapshots.Open(sink.ID())
	if err != nil {
		t.Fatal(err)
	}
	stored, err := io.ReadAll(reader)
	if err := errors.Join(err, reader.Close()); err != nil || !bytes.Equal(stored, state) {
		t.Errorf("%d of %d bytes, %v", len(stored), len(state), err)
	}
}

// On some file systems, syncing a file doesn't make its directory entry durable. So the snapshot's directory has to be
// synced with both files in it, before it gets the final name under which the store lists it.
func TestSnapshotGetsItsNameAfterThoseOfItsFilesAreSynced(t *testing.T) {
	folder := mustOpen(t, config(t.TempDir()))
	defer mustClose(t, folder)

	sink, err := createSnapshot(folder, anyIndex)
	if err != nil {
		t.Fatal(err)
	}

	var synced []string
	sink.(*snapshotSink).sync = func(path string) error {
		if named, _ := folder.Snapshots.store.List(); len(named) > 0 {
			t.Errorf("%s is synced too late", path)
		}
		files, err := os.ReadDir(path)
		for _, file := range files {
			synced = append(synced, file.Name())
		}
		return err
	}
	if err := sink.Close(); err != nil || !slices.Equal(synced, []string{election.SnapshotMetaFile, election.SnapshotStateFile}) {
		t.Errorf("%q are synced, %v", synced, err)
	}
}
