//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/release"
)

// eachRelease runs a test for each release, in parallel.
func eachRelease(t *testing.T, test func(t *testing.T, r release.Release)) {
	eachOf(t, release.All, test)
}

func eachOf(t *testing.T, releases []release.Release, test func(t *testing.T, r release.Release)) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.Version, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// releasedFile returns the path of a file that a release wrote.
func releasedFile(r release.Release, name string) string {
	return filepath.Join("frozen/testdata", r.Commit, name)
}

// releasedSource writes the source of a release to a new folder.
func releasedSource(t *testing.T, r release.Release) string {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").Run(); err != nil {
		t.Fatalf("this test needs the commit %s: use a git clone, and run git fetch --unshallow (%v)", r.Commit, err)
	}

	source, archive := t.TempDir(), filepath.Join(t.TempDir(), "source.tar")
	runTool(t, "..", "git", "archive", "--output", archive, r.Commit)
	runTool(t, source, "tar", "-xf", archive)
	return source
}

var (
	buildRelease = make([]sync.Once, len(release.All))
	buildPlanted sync.Once
)

// releasedPrograms returns the folder with demsd and demsctl of a release.
func releasedPrograms(t *testing.T, r release.Release) string {
	t.Helper()
	folder := filepath.Join(programs, r.Commit)
	buildRelease[slices.Index(release.All, r)].Do(func() {
		runTool(t, releasedSource(t, r), "go", "build", "-o", folder+"/",
			"-ldflags", "-w -X main.version="+oldVersion, "./cmd/...")
	})
	return folder
}

// plantedDemsd returns a demsd that has the bug that DEMS_BUG names.
func plantedDemsd(t *testing.T) string {
	t.Helper()
	program := filepath.Join(programs, "planted", "demsd")
	buildPlanted.Do(func() { runTool(t, "..", "go", "build", "-o", program, "-tags", "planted", "./cmd/demsd") })
	return program
}

// incarnations are those of the nodes of a cluster, by name.
type incarnations map[string]uint64

// TestReleasedData runs clusters on what frozen/regenerate.sh let each release write.
func TestReleasedData(t *testing.T) { eachRelease(t, openReleasedData) }

func openReleasedData(t *testing.T, r release.Release) {
	restoreWithRelease := func(t *testing.T, backup string) {
		runTool(t, "", filepath.Join(releasedPrograms(t, r), "demsd"), "restore", "--from", backup, "--data-dir", t.TempDir())
	}
	restore := func(t *testing.T, backup string) {
		dataDir := t.TempDir()
		for _, name := range nodeNames(3) {
			runTool(t, "", demsd(), "restore", "--from", backup, "--data-dir", filepath.Join(dataDir, name))
		}

		c, saved := expectReleasedData(t, r, dataDir, incarnations{"n1": 1, "n2": 1, "n3": 1})
		restoreWithRelease(t, saved)
		if r.Level >= 2 {
			c.expectCursorOfAnotherCluster(r)
		}
		if r.Level >= 3 {
			c.expectReleasedTickets(r)
		}
	}

	t.Run("folders", func(t *testing.T) {
		restoreWithRelease(t, openFrozenFolders(t, r))
	})
	t.Run("backup", func(t *testing.T) {
		restore(t, releasedFile(r, "cluster.backup"))
	})
	t.Run("one folder", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "backup")
		runTool(t, "", demsd(), "recover", "--data-dir", filepath.Join(frozenFolders(t, r), "n3"), "--to", backup)
		restore(t, backup)
	})
}

// TestFrozenFolders is the part of TestReleasedData that needs no program of a release, and so no git history.
func TestFrozenFolders(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release.Release) { openFrozenFolders(t, r) })
}

// frozenFolders returns a copy of the data folders that a release wrote.
func frozenFolders(t *testing.T, r release.Release) string {
	dataDir := t.TempDir()
	mustSucceed(t, release.Unpack(releasedFile(r, "folders.tar.gz"), dataDir))
	return dataDir
}

// openFrozenFolders checks a cluster on the folders of a release, and returns a backup of it.
func openFrozenFolders(t *testing.T, r release.Release) (backup string) {
	if r.Level < 2 {
		_, backup = expectReleasedData(t, r, frozenFolders(t, r), incarnations{"n1": 1, "n2": 1, "n3": 2})
		return backup
	}

	c, backup := expectReleasedData(t, r, frozenFolders(t, r), incarnations{"n2": 1, "n3": 2, "n4": 1})
	c.expectCursorResumes(r)
	if r.Level >= 3 {
		c.expectReleasedTickets(r)
	}
	return backup
}

// expectReleasedData starts a cluster with new certificates, checks its content, books a seat, and saves a backup.
func expectReleasedData(t *testing.T, r release.Release, dataDir string, nodes incarnations) (c *devCluster, backup string) {
	c = startDev(t, dataDir)
	c.nodes = slices.Sorted(maps.Keys(nodes))
	c.waitEqual(readyDeadline)
	booking := func(customer string) conformance.Operation {
		return conformance.Operation{
			"op": "bookEvent", "customerID": customer, "eventID": "TORM100530", "eventType": "seminar",
			"key": "key-" + customer,
		}
	}

	// This request has to be the first: keys of any age count until the end of the next batch.
	again, err := c.rest().Do(t.Context(), "MTLC0005", booking("MTLC0005"))
	if err != nil || again.Status != http.StatusCreated || !again.Replayed {
		t.Errorf("a booking under its old key: %+v, %v", again, err)
	}
	c.expectLevel(r.Level)
	if r.Level >= 2 {
		c.expectReleasedPages(r)
		c.expectReleasedHold()
	}
	c.must("TORC0100", booking("TORC0100"))

	// The first three are in the snapshot, the next three in the log after it.
	want := []string{"MTLC0005", "OTWC0003", "TORC0004", "OTWC0009", "MTLC0007", "TORC0008", "TORC0100"}
	if got := c.customersOf("seminar/TORM100530"); !slices.Equal(got, want) {
		t.Errorf("booked by %v, want %v", got, want)
	}
	if got := fmt.Sprint(c.must("MTLC0002", scheduleOf("MTLC0002"))); !strings.Contains(got, "OTWA110530") {
		t.Errorf("the swap is lost: %s", got)
	}
	_, revocations, err := c.get("/v1/revocations")
	if err != nil || !strings.Contains(string(revocations), "MTLC0666") {
		t.Errorf("the revocation is lost: %s, %v", revocations, err)
	}

	for _, n := range c.waitEqual(30 * time.Second).Nodes {
		if n.Incarnation != nodes[n.ID] {
			t.Errorf("%s has incarnation %d, want %d", n.ID, n.Incarnation, nodes[n.ID])
		}
	}
	c.expectEqualCityLogs()

	saved := c.saveBackup(filepath.Join(t.TempDir(), "backup"))
	if saved.Records["TOR"] != 12 {
		t.Errorf("city log records %v, want 11 old ones and a new one in TOR", saved.Records)
	}
	return c, saved.File
}

// customersOf returns the customers of an event in Toronto, in booking order.
func (c *members) customersOf(event string) (customers []string) {
	c.t.Helper()
	var page struct{ Bookings []struct{ CustomerID string } }
	c.decodeAs("TORM0001", "/v1/events/"+event+"/bookings", &page)
	for _, booking := range page.Bookings {
		customers = append(customers, booking.CustomerID)
	}
	return customers
}

// decodeAs decodes a JSON page that a user asks for.
func (c *members) decodeAs(user, path string, into any) {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, c.url+path, nil)
	mustSucceed(c.t, err)
	request.Header.Set("Dems-User", user)
	response, err := c.client.Do(request)
	mustSucceed(c.t, err)
	defer response.Body.Close()

	mustSucceed(c.t, json.NewDecoder(response.Body).Decode(into))
}
