package faults

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

// TestSingleNodeWithoutItsDataDiskRefusesToStart uses default settings, and then takes each way on that the error offers.
func TestSingleNodeWithoutItsDataDiskRefusesToStart(t *testing.T) {
	t.Parallel()
	const statusLostData = 4
	c := harness.StartProcesses(t, 1)
	addEvent := func(want string) {
		t.Helper()
		got := c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 2})
		if got["outcome"] != want {
			t.Errorf("the event is %v, want %s", got["outcome"], want)
		}
	}
	dir := filepath.Join(c.DataDir, "n1")
	loseDisk := func() {
		c.Kill("fe1")
		c.Kill("n1")
		harness.MustSucceed(t, os.RemoveAll(dir))
	}
	startAgain := func() {
		c.Start("n1")
		c.Start("fe1")
		c.WaitHealthy(harness.ReadyDeadline)
	}

	addEvent("created")
	status, saved, err := c.Get("/v1/snapshot")
	if err != nil {
		t.Fatal(status, err)
	}
	backup := filepath.Join(t.TempDir(), "saved.backup")
	harness.MustSucceed(t, os.WriteFile(backup, saved, 0o600))
	files, _ := filepath.Glob(filepath.Join(c.PKI(), "n1-members-*"))
	if len(files) != 1 {
		t.Fatalf("the members files are %q, want one", files)
	}

	loseDisk()
	command := c.CommandOf("n1")
	for range 2 { // an attempt must leave nothing that lets the next one through, or that obstructs a restore
		got := harness.RunProgram(t, command[0], command[1:]...)
		if got.Status != statusLostData || !strings.Contains(got.Stderr, files[0]) {
			t.Fatalf("%v, want the status %d and the path of the members file", got, statusLostData)
		}
	}

	if got := harness.RunProgram(t, harness.Demsd(), "restore", "--from", backup, "--data-dir", dir); got.Status != 0 {
		t.Fatal(got)
	}
	startAgain()
	addEvent("updated")

	loseDisk()
	harness.MustSucceed(t, os.Remove(files[0]))
	startAgain()
	addEvent("created")
}
