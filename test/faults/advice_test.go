//go:build linux

package faults

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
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
		node, wantError string
		damage          func(folder string)
	}{
		{"n1", "the data directory is empty", func(folder string) {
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
		c.ExpectErrors(test.node+" does not start: ", test.wantError)
		tr.Use(c.REST())
		tr.Start()
		tr.WaitFor(1000)
		c.Follow(c.Advice()) // runs the commands that demsd dev has printed
		tr.Finish()
		c.WaitEqual(10 * time.Second)
	}
	tr.Verify()
	tr.ExpectClean()
}

// TestAdviceRecoversTheOnlyNode damages the entry of the last booking, and runs the command that each step prints.
func TestAdviceRecoversTheOnlyNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, filepath.Join(dir, "data"), 1)}
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()
	c.Demsctl("--user", "TORC:latecomer", "book", "seminar/TORM100519")
	harness.Eventually(t, harness.StepDeadline, "the city log has the booking", func() error {
		if !bytes.Contains(c.OrderedRecords("n1", toronto), []byte("latecomer")) {
			return errors.New("not yet")
		}
		return nil
	})
	c.Kill("fe1")
	c.Kill("n1")

	// Change one byte of the last booking in the Raft log.
	harness.Damage(t, filepath.Join(c.DataDir, "n1", "raft.db"), func(data []byte) []byte {
		return bytes.ReplaceAll(data, []byte("latecomer"), []byte("latecomes"))
	})

	runAdvisedCommand := func(said string) harness.Outcome {
		t.Log(said)
		command := regexp.MustCompile(`demsd (recover --data-dir|restore --from) .*`).FindString(said)
		return runScript(t, dir, harness.Programs, strings.Replace(command, " DIR", " data/n1", 1))
	}
	got := c.RunToEnd("n1")
	harness.ExpectRefusal(t, got, exitDamaged, "raft.db", "the only one")

	// Replacing the only node would discard the only copy of the data, so that must not be advised.
	if strings.Contains(got.Stderr, "replace") {
		t.Fatal(got)
	}

	// The first demsd recover fails at the damaged entry, and advises a second one that stops before it.
	got = runAdvisedCommand(got.Stderr)
	harness.ExpectRefusal(t, got, exitFailed, "raft.db", "TORC:latecomer", "--before")
	got = runAdvisedCommand(got.Stderr)
	expectAllRecovered(t, got)

	// Its output has the demsd restore command, which needs an empty data directory.
	harness.MustSucceed(t, os.Rename(filepath.Join(c.DataDir, "n1"), filepath.Join(dir, "damaged")))
	if got = runAdvisedCommand(got.Stdout); got.Status != 0 {
		t.Fatal(got)
	}
	c.Start("n1")
	c.Start("fe1")
	c.WaitHealthy(harness.ReadyDeadline)
	expectSameSeatsIn(&c.Cluster)
}
