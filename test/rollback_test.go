//go:build linux

package test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/conformance"
)

// TestRollbackByTheManual has two nodes return from disk snapshots and start before the third, which was
// killed right after the last booking.
func TestRollbackByTheManual(t *testing.T) {
	t.Parallel()
	dir, snapshots := t.TempDir(), t.TempDir()
	c := &processCluster{members: newCluster(t, filepath.Join(dir, "data"), 3)}
	c.startAll()

	pair := []string{"n1", "n2"}
	for _, name := range pair {
		mustSucceed(t, c.child(name).end(syscall.SIGTERM))
		mustSucceed(t, os.CopyFS(filepath.Join(snapshots, name), os.DirFS(filepath.Join(c.dataDir, name))))
		c.start(name)
		c.waitHealthy(readyDeadline)
	}

	c.sellSeats()
	for _, name := range []string{"n3", "n1", "n2"} {
		c.kill(name)
	}
	c.startFromCopies(snapshots, pair)
	c.must("TORM0001", conformance.Operation{
		"op": "addEvent", "eventID": "TORM110519", "eventType": "seminar", "capacity": 1,
	})

	before := c.sequence()
	c.start("n3")
	c.waitIncident("readdition", "n3", before, stepDeadline)
	c.waitHealthy(readyDeadline)
	if status := c.demsctl("cluster", "status"); !strings.Contains(status, "demsd recover") {
		t.Errorf("the status shows no problem:\n%s", status)
	}

	expectAllRecovered(t, followRecoveryPage(t, dir))
	eventually(t, stepDeadline, "the problem ends", func() error {
		if status := c.demsctl("cluster", "status"); strings.Contains(status, "rolled_back") {
			return fmt.Errorf("%s", status)
		}
		return nil
	})
	c.waitBrowsed("TORM110519")
}

// startFromCopies starts stopped nodes with earlier copies of their folders.
func (c *processCluster) startFromCopies(copies string, names []string) {
	for _, name := range names {
		folder := filepath.Join(c.dataDir, name)
		mustSucceed(c.t, os.RemoveAll(folder))
		mustSucceed(c.t, os.Rename(filepath.Join(copies, name), folder))
		c.start(name)
	}
}
