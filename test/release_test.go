//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dems/test/conformance"
)

const (
	// release is the commit whose data, servers and clients have to keep working.
	release = "fd23ef8"
	// releasedFiles is the folder with the files that it wrote.
	releasedFiles = "frozen/testdata/" + release
)

// releasedSource writes the source of the release to a new folder.
func releasedSource(t *testing.T) string {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", release+"^{commit}").Run(); err != nil {
		t.Fatalf("this test needs the commit %s: use a git clone, and run git fetch --unshallow (%v)", release, err)
	}

	source, archive := t.TempDir(), filepath.Join(t.TempDir(), "source.tar")
	runTool(t, "..", "git", "archive", "--output", archive, release)
	runTool(t, source, "tar", "-xf", archive)
	return source
}

var buildRelease, buildPlanted sync.Once

// releasedPrograms returns the folder with demsd and demsctl of the release.
func releasedPrograms(t *testing.T) string {
	t.Helper()
	folder := filepath.Join(programs, release)
	buildRelease.Do(func() {
		runTool(t, releasedSource(t), "go", "build", "-o", folder+"/",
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

// TestReleasedData runs clusters on what frozen/regenerate.sh let the release write.
func TestReleasedData(t *testing.T) {
	t.Parallel()
	unpack := func(t *testing.T) string {
		dataDir := t.TempDir()
		runTool(t, releasedFiles, "tar", "-xzf", "folders.tar.gz", "-C", dataDir)
		return dataDir
	}
	restore := func(t *testing.T, backup string) string {
		dataDir := t.TempDir()
		for _, name := range nodeNames(3) {
			runTool(t, "", demsd(), "restore", "--from", backup, "--data-dir", filepath.Join(dataDir, name))
		}
		return dataDir
	}

	t.Run("folders", func(t *testing.T) {
		expectReleasedData(t, unpack(t), 1, 1, 2)
	})
	t.Run("backup", func(t *testing.T) {
		expectReleasedData(t, restore(t, filepath.Join(releasedFiles, "cluster.backup")), 1, 1, 1)
	})
	t.Run("one folder", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "backup")
		runTool(t, "", demsd(), "recover", "--data-dir", filepath.Join(unpack(t), "n3"), "--to", backup)
		expectReleasedData(t, restore(t, backup), 1, 1, 1)
	})
}

// expectReleasedData starts a cluster with new certificates, checks its content, and books a seat.
func expectReleasedData(t *testing.T, dataDir string, incarnations ...uint64) {
	c := startDev(t, dataDir)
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

	for i, n := range c.waitEqual(30 * time.Second).Nodes {
		if n.Incarnation != incarnations[i] {
			t.Errorf("%s has incarnation %d, want %d", n.ID, n.Incarnation, incarnations[i])
		}
	}
	c.expectEqualCityLogs()

	saved := c.saveBackup(filepath.Join(t.TempDir(), "backup"))
	if saved.Records["TOR"] != 12 {
		t.Errorf("city log records %v, want 11 old ones and a new one in TOR", saved.Records)
	}
	runTool(t, "", filepath.Join(releasedPrograms(t), "demsd"),
		"restore", "--from", saved.File, "--data-dir", t.TempDir())
}

// customersOf returns the customers of an event in Toronto, in booking order.
func (c *members) customersOf(event string) (customers []string) {
	c.t.Helper()
	request, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, c.url+"/v1/events/"+event+"/bookings", nil)
	mustSucceed(c.t, err)
	request.Header.Set("Dems-User", "TORM0001")
	response, err := c.client.Do(request)
	mustSucceed(c.t, err)
	defer response.Body.Close()

	var page struct{ Bookings []struct{ CustomerID string } }
	mustSucceed(c.t, json.NewDecoder(response.Body).Decode(&page))
	for _, booking := range page.Bookings {
		customers = append(customers, booking.CustomerID)
	}
	return customers
}
