//go:build linux

package smoke

import (
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/testscale"
)

// These tests open the "frozen" data that each release has written, which is in test/frozen/testdata. The customers, events
// and nodes that they expect come from test/frozen/regenerate.sh.

// incarnations are those of the nodes of a cluster, by name.
type incarnations map[string]uint64

// TestReleasedData restores clusters from the backup, one data folder and the log archive that each release wrote.
func TestReleasedData(t *testing.T) { harness.EachOf(t, release.All, openReleasedData) }

func openReleasedData(t *testing.T, r release.Release) {
	restore := func(t *testing.T, backup string) {
		dataDir := t.TempDir()
		for _, name := range harness.NodeNames(3) {
			harness.RunTool(t, "", harness.Demsd(), "restore", "--from", backup, "--data-dir", filepath.Join(dataDir, name))
		}

		c := expectReleasedData(t, r, dataDir, incarnations{"n1": 1, "n2": 1, "n3": 1})
		if r.Level >= 2 {
			expectCursorOfAnotherCluster(&c.Cluster, r)
		}
		if r.Level >= 3 {
			expectReleasedTickets(&c.Cluster, r)
		}
		if r.HasContacts() {
			expectReleasedErasures(&c.Cluster)
			expectReleasedMail(&c.Cluster, r, "paused")
		}
	}

	// test/frozen and test/mirror also restore every release's backup, so the short scale takes only a few.
	if testscale.Full || r.Version == release.All[0].Version || r.HasLogArchive() {
		t.Run("backup", func(t *testing.T) {
			restore(t, harness.ReleasedFile(r, "cluster.backup"))
		})
	}
	t.Run("one folder", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "backup")
		harness.RunTool(t, "", harness.Demsd(), "recover", "--data-dir", filepath.Join(frozenFolders(t, r), "n3"), "--to", backup)
		restore(t, backup)
	})
	if !r.HasLogArchive() {
		return
	}
	// The archive's full backup is older than the last bookings and refused commands, so those come from the log.
	t.Run("log archive", func(t *testing.T) {
		dir := t.TempDir()
		harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, "log-archive.tar.gz"), dir))
		harness.RunTool(t, dir, harness.Demsd(), "recover", "--backups", "backups", "--log", "log", "--to", "recovered")
		restore(t, filepath.Join(dir, "recovered"))
	})
}

// TestFrozenFolders opens the data directories of the oldest and the newest release.
func TestFrozenFolders(t *testing.T) {
	harness.EachOf(t, []release.Release{release.All[0], release.All[len(release.All)-1]}, openFrozenFolders)
}

// TestOtherFrozenFolders opens those of the releases in between. It is a test of its own so that
// test/long-tests.txt can list it.
func TestOtherFrozenFolders(t *testing.T) {
	harness.EachOf(t, release.All[1:len(release.All)-1], openFrozenFolders)
}

// frozenFolders returns a copy of the data folders that a release wrote.
func frozenFolders(t *testing.T, r release.Release) string {
	dataDir := t.TempDir()
	harness.MustSucceed(t, release.Unpack(harness.ReleasedFile(r, "folders.tar.gz"), dataDir))
	return dataDir
}

// openFrozenFolders checks a cluster on the data directories of a release. Every release has replaced n3 once. Those
// with feature level 2 or higher have also added n4 and removed n1.
func openFrozenFolders(t *testing.T, r release.Release) {
	if r.Level < 2 {
		expectReleasedData(t, r, frozenFolders(t, r), incarnations{"n1": 1, "n2": 1, "n3": 2})
		return
	}

	c := expectReleasedData(t, r, frozenFolders(t, r), incarnations{"n2": 1, "n3": 2, "n4": 1})
	expectCursorResumes(&c.Cluster, r)
	if r.Level >= 3 {
		expectReleasedTicketsMove(&c.Cluster, r)
	}
	if r.HasContacts() {
		expectReleasedErasures(&c.Cluster)
		expectReleasedMail(&c.Cluster, r, "on")
	}
}

// expectReleasedData starts a cluster with new certificates, checks its content, books a seat, and saves a backup.
func expectReleasedData(t *testing.T, r release.Release, dataDir string, nodes incarnations) *harness.DevCluster {
	c := harness.StartDev(t, dataDir)
	c.Nodes = slices.Sorted(maps.Keys(nodes))
	c.WaitEqual(harness.ReadyDeadline)
	booking := func(customer string) conformance.Operation {
		return conformance.Operation{
			"op": "bookEvent", "customerID": customer, "eventID": "TORM100530", "eventType": "seminar",
			"key": "key-" + customer,
		}
	}

	// Retry a booking that the release has made. This has to be the first request, because the cluster forgets expired
	// idempotency keys at the end of the next batch of writes.
	again, err := c.REST().Do(t.Context(), "MTLC0005", booking("MTLC0005"))
	if err != nil || again.Status != http.StatusCreated || !again.Replayed {
		t.Errorf("a booking under its old key: %+v, %v", again, err)
	}
	c.ExpectLevel(r.Level)
	if r.Level >= 2 {
		expectReleasedPages(&c.Cluster, r)
		expectReleasedHold(&c.Cluster)
	}
	c.Must("TORC0100", booking("TORC0100"))

	// The first three are in the snapshot, the next three in the log after it, and the last was just made.
	want := []string{"MTLC0005", "OTWC0003", "TORC0004", "OTWC0009", "MTLC0007", "TORC0008", "TORC0100"}
	if got := c.CustomersOf("seminar/TORM100530"); !slices.Equal(got, want) {
		t.Errorf("booked by %v, want %v", got, want)
	}
	// The release has also swapped a booking of MTLC0002 to this event, and revoked the tokens of MTLC0666.
	if got := fmt.Sprint(c.Must("MTLC0002", harness.ScheduleOf("MTLC0002"))); !strings.Contains(got, "OTWA110530") {
		t.Errorf("the swap is lost: %s", got)
	}
	_, revocations, err := c.Get("/v1/revocations")
	if err != nil || !strings.Contains(string(revocations), "MTLC0666") {
		t.Errorf("the revocation is lost: %s, %v", revocations, err)
	}

	for _, n := range c.WaitEqual(30 * time.Second).Nodes {
		if n.Incarnation != nodes[n.ID] {
			t.Errorf("%s has incarnation %d, want %d", n.ID, n.Incarnation, nodes[n.ID])
		}
	}
	c.ExpectEqualCityLogs()

	saved := c.SaveBackup(filepath.Join(t.TempDir(), "backup"))
	if saved.Records["TOR"] != 12 {
		t.Errorf("city log records %v, want 11 old ones and a new one in TOR", saved.Records)
	}
	return c
}
