//go:build linux

package faults

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestDamage starts clusters on folders with one damaged file: each start names the file. The
// damaged node does not take part, and the other nodes serve.
func TestDamage(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), "DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=50")
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	tr.Start()
	harness.Eventually(t, 30*time.Second, "a snapshot on n1", func() error {
		if len(harness.Snapshots(c.DataDir, "n1")) == 0 {
			return fmt.Errorf("none after %d requests", tr.Done.Load())
		}
		return nil
	})
	tr.Finish()
	if err := c.Stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}

	zeroFirst16KiB := func(data []byte) []byte { copy(data, make([]byte, 16<<10)); return data }
	for _, test := range []struct {
		what      string
		file      string
		damage    func([]byte) []byte
		wantError string
	}{
		{"raft log overwritten", "n1/raft.db", zeroFirst16KiB, "raft.db"},
		{"raft log cut", "n2/raft.db", func(data []byte) []byte { return data[:len(data)/3] }, "raft.db"},
		{"raft log empty", "n3/raft.db", func([]byte) []byte { return nil }, "raft.db"},
		{"marker damaged", "n1/node.json", func([]byte) []byte { return []byte("{") }, "node.json"},
		{"snapshot flipped", harness.Snapshots(c.DataDir, "n1")[0] + "/state.bin", harness.FlipMiddle, "snapshot"},
		{"snapshot cut", harness.Snapshots(c.DataDir, "n1")[0] + "/state.bin", func(data []byte) []byte { return data[:len(data)/2] }, "snapshot"},
	} {
		t.Run(test.what, func(t *testing.T) {
			undoDamage := harness.Damage(t, filepath.Join(c.DataDir, test.file), test.damage)
			defer undoDamage()
			damaged := harness.StartDev(t, c.DataDir)
			defer damaged.Close()
			node, _, _ := strings.Cut(test.file, "/")
			damaged.ExpectErrors(node+" does not start: ", test.wantError)
		})
	}

	// A marker is the JSON file that identifies a data directory. Without its own, or those of a majority of the nodes,
	// demsd dev does not start at all.
	for what, files := range map[string][]string{
		"cluster marker": {"dev.json"}, "markers of two nodes": {"n1/node.json", "n3/node.json"},
	} {
		t.Run(what, func(t *testing.T) {
			for _, file := range files {
				undoDamage := harness.Damage(t, filepath.Join(c.DataDir, file), func([]byte) []byte { return []byte("{") })
				defer undoDamage()
			}
			got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0")
			harness.ExpectRefusal(t, got, exitFailed, files...)
			c.ExpectNothingRuns()
		})
	}
	again := harness.StartDev(t, c.DataDir) // with every file as it was
	tr.Use(again.REST())
	tr.Verify()
	tr.ExpectClean()
}
