//go:build linux

package release

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// exitIsCopy is the exit status of a node that runs on a copied data directory, and finds that the original is running.
const exitIsCopy = 6

// TestRehearsalBesideProduction starts copies of all data directories next to the running cluster, as an operator might
// do to rehearse an upgrade. Each copy must exit instead of disturbing the originals, which run the last release.
func TestRehearsalBesideProduction(t *testing.T) {
	t.Parallel()
	c := clusterOf(t, lastReleased(t, "demsd"))
	c.StartAll()
	c.WaitEqual(harness.ReadyDeadline)

	copied := c.Copy()
	copied.Start("fe1")

	harness.ExpectRefusal(t, copied.RunToEnd("n1"), exitIsCopy, c.Addresses["n1"], "demsd recover", "demsd restore")

	// While its original is down, a copy can only warn. It exits when the original returns.
	harness.MustSucceed(t, c.Child("n2").End(syscall.SIGTERM))
	copied.Start("n2")
	copied.WaitForLog("n2", "may be a copy")
	harness.ExpectRefusal(t, copied.RunToEnd("n3"), exitIsCopy, c.Addresses["n3"])

	c.Start("n2")
	select {
	case <-copied.Child("n2").Ended:
	case <-time.After(harness.ReadyDeadline):
		t.Fatal("the copy of n2 still runs")
	}
	if state := copied.Child("n2").Command.ProcessState; state.ExitCode() != exitIsCopy {
		t.Errorf("the copy of n2 ended with %v", state)
	}

	c.WaitHealthy(harness.ReadyDeadline)
	log := harness.Tail(filepath.Join(copied.DataDir, "fe1", "log"))
	for name, address := range c.Addresses {
		if strings.Contains(log, "node="+address) {
			t.Errorf("the front end of the copies has found the original %s:\n%s", name, log)
		}
	}
}

// TestDevRefusesACopyAtLevel1 starts a copy of a development cluster that the last release runs at level 1. That level has no
// topology from which dev could learn the original addresses. So it starts the node, which finds its original and exits.
func TestDevRefusesACopyAtLevel1(t *testing.T) {
	t.Parallel()
	c := harness.StartDevWith(t, lastReleased(t, "demsd"), 1, t.TempDir(), "DEMSD_LEVEL=1")
	copied := filepath.Join(t.TempDir(), "copy")
	resume := c.Suspend("n1")
	harness.RunTool(t, "", "cp", "-a", c.DataDir, copied)
	resume()

	got := harness.RunProgram(t, harness.Demsd(), "dev", "--nodes", "1", "--data-dir", copied, "--listen", "127.0.0.1:0")
	harness.ExpectRefusal(t, got, exitFailed, "n1 is not started again", "demsd recover", "demsd restore")
}
