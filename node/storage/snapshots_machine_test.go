//go:build linux && machine

package storage

import (
	"errors"
	"syscall"
	"testing"
)

// A snapshot that is larger than the disk must fail early, because the node needs the remaining space for its Raft log.
func TestSnapshotLeavesRoomForTheLog(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64m"); err != nil {
		t.Skipf("a small disk needs the right to mount: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})

	folder := mustOpen(t, config(dir))
	defer mustClose(t, folder)
	sink, err := createSnapshot(folder, anyIndex)
	if err != nil {
		t.Fatal(err)
	}

	block := make([]byte, 1<<20)
	writes := 0
	for err == nil {
		_, err = sink.Write(block)
		writes++
	}
	if errors.Is(err, syscall.ENOSPC) || writes < 32 {
		t.Fatalf("MiB %d of 64 failed with %v, want a rejection when the disk is nearly full", writes, err)
	}

	fill(t, folder, 1, 1000)
	if err := sink.Cancel(); err != nil {
		t.Error(err)
	}
}
