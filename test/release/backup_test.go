//go:build linux

package release

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// TestReleaseRestoresNewBackup runs the current version on data directories that the last release wrote, books one of their
// events, and saves a backup. The cluster has kept its feature level, so the release must be able to restore that
// backup, and to find its contacts and unsent mail there.
func TestReleaseRestoresNewBackup(t *testing.T) {
	t.Parallel()
	dataDir := t.TempDir()
	harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(harness.LastRelease, "folders.tar.gz"), dataDir))

	c := harness.StartDev(t, dataDir)
	c.Must("TORC0100", conformance.Operation{
		"op": "bookEvent", "customerID": "TORC0100", "eventID": "TORM100530", "eventType": "seminar", "key": "new",
	})
	saved := c.SaveBackup(filepath.Join(t.TempDir(), "backup"))

	old := lastReleased(t, "demsd")
	restoredDir := t.TempDir()
	harness.RunTool(t, "", old, "restore", "--from", saved.File, "--data-dir", filepath.Join(restoredDir, "n1"))

	restored := harness.StartDevWith(t, old, 1, restoredDir)
	for _, line := range []string{"contact find example", "mail untold conference/VAN:fair"} {
		arguments := strings.Fields("--user VANM:eve " + line)
		if got, want := restored.Demsctl(arguments...), c.Demsctl(arguments...); got != want || !strings.Contains(got, "VANC:quin") {
			t.Errorf("%s: the release has\n%s\nwant, with VANC:quin,\n%s", line, got, want)
		}
	}
}

// TestReleaseServesACarryOver has this version recover and restore a moment before a revocation and an erasure. The restore
// changes the state without a log entry, and the last release must be able to continue with the result.
func TestReleaseServesACarryOver(t *testing.T) {
	t.Parallel()
	c, dir := harness.StartProcessesWith(t, lastReleased(t, "demsd"), 1), t.TempDir()
	expectSameSeatsIn := c.SellSeats()
	manage(&c.Cluster, harness.Demsctl(), "contact put TORC:ann --name "+keptName)
	manage(&c.Cluster, harness.Demsctl(), "contact put TORC:zoe --name "+erasedName)
	revoked, other := c.NewUserClient("TORM0007", 1), c.NewUserClient("TORM0008", 1)
	expectContact := func(manager *harness.UserClient, customer string, want int) {
		t.Helper()
		if got := manager.Ask(t.Context(), http.MethodGet, c.URL+"/v1/customers/"+customer+"/contact", ""); got != want {
			t.Errorf("the contact of %s has the status %d, want %d", customer, got, want)
		}
	}
	expectContact(revoked, "TORC:zoe", http.StatusOK)
	moment := c.WaitEqual(harness.ReadyDeadline).Nodes[0].Applied

	manage(&c.Cluster, harness.Demsctl(), "book seminar/TORM100519 --customer TORC:undone")
	c.Demsctl("revoke", "TORM0007")
	manage(&c.Cluster, harness.Demsctl(), "contact erase TORC:zoe")
	for _, name := range c.Started() {
		harness.MustSucceed(t, c.Child(name).End(syscall.SIGTERM))
	}

	dataDir := filepath.Join(c.DataDir, "n1")
	harness.RunTool(t, dir, harness.Demsd(), "recover", "--data-dir", dataDir, "--before", fmt.Sprint(moment+1), "--to", "backup")
	if len(filesWith(t, dir, erasedName)) == 0 {
		t.Fatal("the backup lacks the contact, so there is no erasure to carry over")
	}
	harness.MustSucceed(t, os.RemoveAll(dataDir))
	harness.RunTool(t, dir, harness.Demsd(), "restore", "--from", "backup", "--data-dir", dataDir)

	c.Start("n1")
	c.Start("fe1")
	c.WaitHealthy(harness.ReadyDeadline)
	c.ExpectLevel(harness.LastRelease.Level)
	expectSameSeatsIn(&c.Cluster) // the later booking is undone, and another one succeeds
	expectContact(other, "TORC:ann", http.StatusOK)
	expectContact(other, "TORC:zoe", http.StatusNotFound)
	expectContact(revoked, "TORC:ann", http.StatusUnauthorized)
}
