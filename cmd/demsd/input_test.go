package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/cluster"
	"dems/internal/program/safetext"
	"dems/node/storage"
)

const oddCity = "MTL=Montreal TOR=Toronto"

// writeSettings writes text to the file at path, and creates its parent directories.
func writeSettings(t *testing.T, path, text string) {
	t.Helper()

	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
	if err != nil {
		t.Fatal(err)
	}
}

func TestNewClusterRefusesCitiesWithoutCommas(t *testing.T) {
	t.Chdir(t.TempDir())

	for _, command := range []string{"node --id n1 --peers n1=127.0.0.1:1", "dev"} {
		for _, cities := range []string{oddCity, "MTL=Montreal;TOR=Toronto", strings.Repeat(oddCity+" ", 9)} {
			arguments := append(strings.Fields(command), "--listen=127.0.0.1:0", "--data-dir=data", "--cities", cities)

			status, _, stderr := runDemsd(t, arguments...)
			if status != statusUsage || !strings.Contains(stderr, "put a comma") {
				t.Fatalf("%q: status %d: %s", arguments, status, stderr)
			}
		}
	}

	if left, _ := os.ReadDir("data"); len(left) > 0 {
		t.Errorf("a refused start has left %v", left)
	}
}

// TestOddFolderStillOpens starts an existing cluster with values that look like typing errors: its directory's name
// ends with a carriage return, and its only city has = in its name. Its node has no data yet.
func TestOddFolderStillOpens(t *testing.T) {
	t.Chdir(t.TempDir())
	writeSettings(t, "data\r/dev.json", `{"version":1,"nodes":1,"cities":"`+oddCity+`"}`)
	t.Setenv("DEMSD_DATA_DIR", "data\r")
	t.Setenv("DEMSD_CITIES", oddCity+"\r")

	command := startDev(t)
	if err := errors.Join(command.Process.Signal(syscall.SIGTERM), command.Wait()); err != nil {
		t.Fatal(err)
	}

	flags := nodeFlags{cities: oddCity}
	flags.DataDir = "data\r/n1"
	if cities, err := storage.StoredCities(flags.DataDir); cities != oddCity {
		t.Errorf("the node has the cities %q, %v", cities, err)
	}
	if err := flags.checkNewCities(); err != nil {
		t.Errorf("demsd node refuses the folder: %v", err)
	}
}

func TestDevTakesTheCitiesOfRestoredNodes(t *testing.T) {
	const cities = "VAN=Vancouver,YYT=St. John's"

	for _, startedBefore := range []bool{false, true} {
		d := newTestDev(t)
		if startedBefore {
			prepare(t, d)
		}

		parsed, err := parseCities(" YYT = St. John's,\r\nvan=Vancouver, ")
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"n2", "n3"} {
			folder := filepath.Join(d.dataDir, id)
			restoration, err := storage.BeginRestore(t.Context(), folder, cluster.BackupID{Index: 7}, parsed)
			if err != nil {
				t.Fatal(err)
			}
			if err := restoration.Finish(); err != nil {
				t.Fatal(err)
			}
		}

		d.citiesGiven = true
		if err := d.checkMarker(); err == nil || !strings.Contains(err.Error(), "--cities "+safetext.ShellWord(cities)) {
			t.Errorf("with other cities: %v", err)
		}

		d.citiesGiven = false
		prepare(t, d)
		marker, err := d.readMarker(filepath.Join(d.dataDir, "dev.json"))
		if d.cities != cities || marker.Cities != cities {
			t.Errorf("dev has the cities %s, and dev.json %s, %v", d.cities, marker.Cities, err)
		}
	}
}

func TestGuessedCommandsGetASuggestion(t *testing.T) {
	for typed, meant := range map[string]string{
		"start": "dev, node or frontend", "backup": "demsctl snapshot save", "token": "pki token", "pki create": "pki issue",
	} {
		var output strings.Builder
		status := run(t.Context(), strings.Fields(typed), strings.NewReader(""), &output, &output)
		if status == 0 || !strings.Contains(output.String(), "did you mean "+meant+"?") {
			t.Errorf("demsd %s: status %d, %s", typed, status, &output)
		}
	}
}

func TestPeersAsPeopleTypeThem(t *testing.T) {
	got, err := parsePeers("n1 = a:1,\r\n n2=b:2\u00a0,")
	if err != nil || !maps.Equal(got, map[cluster.NodeID]string{"n1": "a:1", "n2": "b:2"}) {
		t.Errorf("%v, %v", got, err)
	}

	if _, err := parsePeers("n1=a:1 n2=b:2"); err == nil || !strings.Contains(err.Error(), "put a comma") {
		t.Errorf("without a comma: %v", err)
	}
}

func TestPKIAsPeopleTypeIt(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("DEMSD_DIR", "pki [new]\r")
	t.Setenv("DEMSD_LOG_LEVEL", "warn\r")

	for _, arguments := range [][]string{
		{"pki", "all", "--nodes", "n1, n2,"},
		{"pki", "issue", "--role", "Frontend", "--id", "fe1\r"},
		{"pki", "token", "--operator", "alice", "--for", "30d"},
		{"pki", "renew"},
	} {
		if status, _, stderr := runDemsd(t, arguments...); status != statusDone {
			t.Errorf("%q: status %d: %s", arguments, status, stderr)
		}
	}

	if _, err := os.Stat("pki [new]/n2.crt"); err != nil {
		t.Error(err)
	}
}
