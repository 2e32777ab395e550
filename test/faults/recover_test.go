//go:build linux

package faults

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dems/test/internal/harness"
)

// followRecoveryPage runs, in dir, the commands of disaster-recovery.md that are marked as tested by the calling test.
func followRecoveryPage(t *testing.T, dir string) harness.Outcome {
	t.Helper()
	blocks := manualBlocks(t, "disaster-recovery.md", t.Name())
	return runScript(t, dir, harness.Programs, strings.Join(blocks, ""))
}

// manualBlocks returns the code blocks of the page docs/operating/name that are marked with tested-by=test.
func manualBlocks(t *testing.T, name, test string) (blocks []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/operating/" + name)
	harness.MustSucceed(t, err)

	for _, block := range regexp.MustCompile("(?s)```sh tested-by="+test+"\n(.*?)```").FindAllSubmatch(page, -1) {
		blocks = append(blocks, string(block[1]))
	}
	return blocks
}

// runScript runs a shell script in dir, with the directory programs first in its PATH.
func runScript(t *testing.T, dir, programs, script string) harness.Outcome {
	t.Helper()
	return harness.RunCommand(t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, "sh", "-ec", script)
		command.Dir = dir
		command.Env = append(os.Environ(), "PATH="+programs+":"+os.Getenv("PATH"))
		return command
	})
}

// expectAllRecovered checks that demsd recover has found the event and all bookings of SellSeats.
func expectAllRecovered(t *testing.T, got harness.Outcome) {
	t.Helper()
	if got.Status != 0 || !strings.Contains(got.Stdout, fmt.Sprintf("events: 1\nbookings: %d\n", harness.SurvivingBookings)) {
		t.Fatal(got)
	}
}

func loseTwoDisks(c *harness.Cluster) {
	for _, name := range []string{"n2", "n3"} {
		if err := os.RemoveAll(filepath.Join(c.DataDir, name)); err != nil {
			c.T.Fatal(err)
		}
	}
}

func TestRecoveryByTheManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, filepath.Join(dir, "data"), 3)}
	c.Environment = []string{"DEMSD_SNAPSHOT_INTERVAL=20ms", "DEMSD_SNAPSHOT_THRESHOLD=16", "DEMSD_TRAILING_LOGS=4"}
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()
	harness.ExpectRefusal(t, followRecoveryPage(t, dir), exitFailed, "data/n1", "stop that process first")

	for _, name := range c.Processes() {
		c.Kill(name)
	}
	loseTwoDisks(&c.Cluster)
	// An earlier repair has left a directory behind. If the survivor were moved into it, both could be deleted together.
	harness.MustSucceed(t, os.Mkdir(filepath.Join(c.DataDir, "n1.old"), 0o700))
	expectAllRecovered(t, followRecoveryPage(t, dir))
	if kept, _ := filepath.Glob(filepath.Join(c.DataDir, "n1.*", "raft.db")); len(kept) != 1 {
		t.Errorf("the surviving directory is kept as %q", kept)
	}

	for _, name := range c.Processes() {
		c.Start(name)
	}
	c.WaitHealthy(harness.ReadyDeadline)
	expectSameSeatsIn(&c.Cluster)
}

func TestRecoveryOfDevByTheManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old := harness.StartDev(t, filepath.Join(dir, "dems-data"))
	expectSameSeatsIn := old.SellSeats()

	old.PowerLoss()
	loseTwoDisks(&old.Cluster)
	expectAllRecovered(t, followRecoveryPage(t, dir))
	expectSameSeatsIn(&harness.StartDev(t, filepath.Join(dir, "recovered")).Cluster)
}

// TestRecoveryOfFormerDataByTheManual recovers the data that a replacement has moved aside.
func TestRecoveryOfFormerDataByTheManual(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, filepath.Join(dir, "data"), 3)}
	c.StartAll()
	c.SellSeats()

	before := c.Sequence()
	c.Replace("n1")
	c.WaitIncident("readdition", "n1", before, harness.StepDeadline)
	expectAllRecovered(t, followRecoveryPage(t, dir))
}
