//go:build linux

package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestRollbackByTheManual has two nodes return from disk snapshots and start before the third, which was
// killed right after the last booking.
func TestRollbackByTheManual(t *testing.T) {
	t.Parallel()
	dir, snapshots := t.TempDir(), t.TempDir()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, filepath.Join(dir, "data"), 3)}
	c.StartAll()

	pair := []string{"n1", "n2"}
	for _, name := range pair {
		harness.MustSucceed(t, c.Child(name).End(syscall.SIGTERM))
		harness.MustSucceed(t, os.CopyFS(filepath.Join(snapshots, name), os.DirFS(filepath.Join(c.DataDir, name))))
		c.Start(name)
		c.WaitHealthy(harness.ReadyDeadline)
	}

	c.SellSeats()
	for _, name := range []string{"n3", "n1", "n2"} {
		c.Kill(name)
	}
	startFromCopies(c, snapshots, pair)
	// The pair is a majority, so it accepts a write although it has forgotten the bookings.
	c.Must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM110519", "eventType": "seminar", "capacity": 1,
	})

	// n3 has a different history, so it is replaced. The data that it moves aside has the only copy of the bookings.
	before := c.Sequence()
	c.Start("n3")
	c.WaitIncident("readdition", "n3", before, harness.StepDeadline)
	c.WaitHealthy(harness.ReadyDeadline)
	if status := c.Demsctl("cluster", "status"); !strings.Contains(status, "demsd recover") {
		t.Errorf("the status shows no problem:\n%s", status)
	}

	expectAllRecovered(t, followRecoveryPage(t, dir))
	harness.Eventually(t, harness.StepDeadline, "the problem ends", func() error {
		if status := c.Demsctl("cluster", "status"); strings.Contains(status, "rolled_back") {
			return fmt.Errorf("%s", status)
		}
		return nil
	})
	c.WaitBrowsed("TORM110519") // the write after the rollback is still there
}

// startFromCopies starts stopped nodes with earlier copies of their folders.
func startFromCopies(c *harness.ProcessCluster, copies string, names []string) {
	for _, name := range names {
		folder := filepath.Join(c.DataDir, name)
		harness.MustSucceed(c.T, os.RemoveAll(folder))
		harness.MustSucceed(c.T, os.Rename(filepath.Join(copies, name), folder))
		c.Start(name)
	}
}
