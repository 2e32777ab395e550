package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A Raft snapshot's directory is named TERM-INDEX-MILLISECONDS. Each step adds one, and checks how many snapshots that
// began after millisecond 1000 exist on the node that has the fewest.
func TestOnlyCompleteSnapshotsOfEveryNodeCount(t *testing.T) {
	dir := t.TempDir()
	watch := newSnapshotWatch(dir)

	for _, step := range []struct {
		node, name string
		want       int
	}{
		{"n1", "2-10-1500", 0},
		{"n2", "2-11-1600", 0},     // n3 has none yet
		{"n3", "2-5-900", 0},       // too early
		{"n3", "2-12-1700.tmp", 0}, // incomplete
		{"n3", "2-12-1700", 1},
		{"n1", "2-20-2500", 1}, // only n1 has two
	} {
		if err := os.MkdirAll(filepath.Join(dir, step.node, "snapshots", step.name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := watch.look(); err != nil {
			t.Fatal(err)
		}
		if got := watch.fewest(time.UnixMilli(1000)); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
	}
}
