//go:build linux

package release

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"dems/node/storage"
	"dems/test/internal/harness"
)

// These occur nowhere else, so a search of bytes can find them.
const (
	erasedName    = "Qzerased"
	erasedAddress = "qzgone@example.org"
	keptName      = "Qzkept"
)

// TestUpgradeSweepsWhatTheReleaseErased has the last release erase a contact, and take snapshots after that. This version
// thus never applies the erasure. n3 is down from before the erasure until the others have compacted their logs.
func TestUpgradeSweepsWhatTheReleaseErased(t *testing.T) {
	t.Parallel()
	oldDemsctl := lastReleased(t, "demsctl")
	const shortTurns = "DEMSD_SNAPSHOT_INTERVAL=100ms"
	c := harness.StartProcessesWith(t, lastReleased(t, "demsd"), 3, shortTurns, "DEMSD_SNAPSHOT_THRESHOLD=1")
	manage(&c.Cluster, oldDemsctl, "contact put TORC:zoe --name "+erasedName+" --email "+erasedAddress)
	expectSameSeatsIn := c.SellSeats()
	awaitFiles := func(node string, want ...string) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, "the snapshots of "+node, func() error {
			manage(&c.Cluster, oldDemsctl, "contact put TORC:ann --name "+keptName) // only a write leads to a snapshot
			dir := filepath.Join(c.DataDir, node)
			name, address := filesWith(t, dir, erasedName), filesWith(t, dir, erasedAddress)
			if !slices.Equal(name, want) || !slices.Equal(address, want) {
				return fmt.Errorf("the name is in %q and the address in %q, want both in %q", name, address, want)
			}
			return nil
		})
	}

	for _, name := range c.Nodes {
		awaitFiles(name, "raft.db", "state.bin", "state.bin")
	}
	c.Kill("n3")
	manage(&c.Cluster, oldDemsctl, "contact erase TORC:zoe")
	awaitFiles("n1", "raft.db")
	awaitFiles("n2", "raft.db")

	c.Use(harness.Demsd())
	c.Environment = []string{shortTurns} // from now on, only a sweep takes snapshots
	for _, name := range []string{"fe1", "n1", "n2"} {
		c.Restart(name)
	}
	sweepThreeDaysLater(c, "n1", "n2")
	c.Start("n3")
	c.WaitEqual(harness.ReadyDeadline)
	sweepThreeDaysLater(c, "n3")

	for _, name := range c.Nodes {
		dir := filepath.Join(c.DataDir, name)
		if found := slices.Concat(filesWith(t, dir, erasedName), filesWith(t, dir, erasedAddress)); len(found) > 0 {
			t.Errorf("%s has the erased contact in %q", name, found)
		}
		if len(filesWith(t, dir, keptName)) == 0 {
			t.Errorf("%s has lost the other contact", name)
		}
	}
	expectSameSeatsIn(&c.Cluster)
	c.ExpectLevel(harness.LastRelease.Level)
	c.ExpectNoAccusations()
}

// sweepThreeDaysLater waits until nodes have noted an erasure, and backdates it. It returns when they have no more to sweep.
func sweepThreeDaysLater(c *harness.ProcessCluster, nodes ...string) {
	const age = 3*24*time.Hour + time.Minute
	t := c.T
	t.Helper()
	pathOf := func(node string) string { return filepath.Join(c.DataDir, node, "erasure.json") }
	await := func(node string, wantPending bool) (record storage.Erasures) {
		t.Helper()
		harness.Eventually(t, harness.ReadyDeadline, fmt.Sprintf("%s has a pending erasure: %t", node, wantPending), func() error {
			record = storage.Erasures{}
			data, _ := os.ReadFile(pathOf(node)) // the node may not have written it yet
			if err := json.Unmarshal(data, &record); err != nil || record.Oldest.IsZero() == wantPending {
				return fmt.Errorf("%+v, %v", record, err)
			}
			return nil
		})
		return record
	}

	for _, node := range nodes {
		await(node, true)
		harness.MustSucceed(t, c.Child(node).End(syscall.SIGTERM))
		if len(filesWith(t, filepath.Join(c.DataDir, node), erasedName)) == 0 {
			t.Fatalf("%s has lost the erased name before its sweep, so this test would prove nothing", node)
		}

		record := await(node, true)
		record.Oldest = record.Oldest.Add(-age)
		record.Newest = record.Newest.Add(-age)
		data, err := json.Marshal(record) // a file without a checksum is valid
		harness.MustSucceed(t, err)
		harness.MustSucceed(t, os.WriteFile(pathOf(node), data, 0o600))
		c.Start(node)
	}
	for _, node := range nodes {
		await(node, false)
	}
}

// filesWith returns the base names of the files below dir whose bytes contain text.
func filesWith(t *testing.T, dir, text string) (names []string) {
	t.Helper()
	harness.MustSucceed(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(text)) { // a running node may just have deleted it
			names = append(names, filepath.Base(path))
		}
		return nil
	}))
	return names
}
