//go:build linux

package harness

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// ExpectRefusal checks that a program ended by itself, printed the texts on standard error in a few
// lines, and printed nothing on standard output.
func ExpectRefusal(t *testing.T, got Outcome, status int, said ...string) {
	t.Helper()
	if got.Status != status || got.Stdout != "" || strings.Contains(got.Stderr, "goroutine ") {
		t.Errorf("want exit status %d, a message and nothing else; %v", status, got)
	}
	for _, text := range said {
		if !strings.Contains(got.Stderr, text) {
			t.Errorf("standard error does not say %q; %v", text, got)
		}
	}
}

// Snapshots returns the folders of a node's finished snapshots, relative to the data folder, newest
// first.
func Snapshots(dataDir, node string) []string {
	found, err := filepath.Glob(filepath.Join(dataDir, node, "snapshots", "*", "state.bin"))
	if err != nil {
		return nil
	}
	var folders []string
	for _, file := range found {
		folder := filepath.Dir(file)
		if filepath.Ext(folder) != ".tmp" {
			folders = append(folders, filepath.Join(node, "snapshots", filepath.Base(folder)))
		}
	}
	slices.SortFunc(folders, func(a, b string) int { return cmp.Compare(SnapshotIndex(b), SnapshotIndex(a)) })
	return folders
}

// SnapshotIndex returns the index in the name of a snapshot's folder: term-index-milliseconds.
func SnapshotIndex(folder string) uint64 {
	index, _ := strconv.ParseUint(strings.Split(filepath.Base(folder), "-")[1], 10, 64)
	return index
}

// FlipMiddle damages a byte in the middle of data.
func FlipMiddle(data []byte) []byte {
	data[len(data)/2] ^= 1
	return data
}

// Damage changes a file and returns a function that restores it.
func Damage(t *testing.T, file string, change func([]byte) []byte) (restore func()) {
	t.Helper()
	original, err := os.ReadFile(file)
	MustSucceed(t, err)
	MustSucceed(t, os.WriteFile(file, change(append([]byte(nil), original...)), 0o600))
	return func() {
		if err := os.WriteFile(file, original, 0o600); err != nil {
			t.Error(err)
		}
	}
}
