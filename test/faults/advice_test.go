//go:build linux

package faults

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// TestAdviceRepairsANode starts a cluster with one node whose data folder is lost or damaged: the
// other nodes serve, and the commands that the start prints repair the node.
func TestAdviceRepairsANode(t *testing.T) {
	t.Parallel()
	start := func(folder string) *harness.DevCluster {
		return harness.StartDev(t, folder, "DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=20")
	}
	c := start(t.TempDir())
	tr := harness.NewTraffic(t, harness.TrafficWriters, c.REST())
	for _, test := range []struct {
		node, said string
		damage     func(folder string)
	}{
		{"n1", "the data folder is empty", func(folder string) {
			if err := os.RemoveAll(folder); err != nil {
				t.Fatal(err)
			}
		}},
		{"n2", "raft.db", func(folder string) {
			harness.Damage(t, filepath.Join(folder, "raft.db"), func(data []byte) []byte { return data[len(data)/2:] })
		}},
		{"n3", "snapshot", func(string) {
			harness.Damage(t, filepath.Join(c.DataDir, harness.Snapshots(c.DataDir, "n3")[0], "state.bin"), harness.FlipMiddle)
		}},
	} {
		tr.Start()
		tr.WaitFor(1000)
		harness.Eventually(t, 30*time.Second, "a snapshot on "+test.node, func() error {
			if len(harness.Snapshots(c.DataDir, test.node)) == 0 {
				return errors.New("none")
			}
			return nil
		})
		tr.Finish()
		harness.MustSucceed(t, c.Stop(syscall.SIGTERM))
		test.damage(filepath.Join(c.DataDir, test.node))
		c = start(c.DataDir)
		c.ExpectErrors(test.node+" does not start: ", test.said)
		tr.Use(c.REST())
		tr.Start()
		tr.WaitFor(1000)
		c.Follow(c.Advice())
		tr.Finish()
		c.WaitEqual(10 * time.Second)
	}
	tr.Verify()
	tr.ExpectClean()
}
