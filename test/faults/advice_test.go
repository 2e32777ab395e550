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
	l := harness.NewLoad(c)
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
		l.Start(t)
		l.WaitFor(t, 200)
		harness.Eventually(t, 30*time.Second, "a snapshot on "+test.node, func() error {
			if len(harness.Snapshots(c.DataDir, test.node)) == 0 {
				return errors.New("none")
			}
			return nil
		})
		if err := errors.Join(l.Finish(), c.Stop(syscall.SIGTERM)); err != nil {
			t.Fatal(err)
		}
		test.damage(filepath.Join(c.DataDir, test.node))
		c = start(c.DataDir)
		c.ExpectErrors(test.node+" does not start: ", test.said)
		l.Use(c)
		l.Start(t)
		l.WaitFor(t, 200)
		c.Follow(c.Advice())
		if err := l.Finish(); err != nil {
			t.Errorf("while %s was mended: %v", test.node, err)
		}
		c.WaitEqual(10 * time.Second)
	}
	l.Verify(t)
}
