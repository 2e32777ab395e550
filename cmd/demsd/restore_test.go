package main

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/frontend"
	"dems/fsm"
	"dems/test/fakecluster"
)

// backupFile writes the backup of a cluster, and returns its path and description.
func backupFile(t *testing.T) (path string, of frontend.Backup) {
	t.Helper()
	cluster, err := fakecluster.NewCluster()
	if err != nil {
		t.Fatal(err)
	}
	var data bytes.Buffer
	err = cluster.Backup(t.Context(), func(b frontend.Backup) (io.Writer, error) {
		of = b
		return &data, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "tonight.backup")
	if err := os.WriteFile(path, data.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, of
}

// wantRestored runs demsd restore, which has to succeed, and returns its output.
func wantRestored(t *testing.T, of frontend.Backup, args ...string) string {
	t.Helper()
	status, stdout, stderr := runDemsd(t, append([]string{"restore"}, args...)...)
	if status != statusDone || stderr != "" || !strings.Contains(stdout, of.ID.Digest.String()) || !strings.Contains(stdout, "restored: index ") {
		t.Fatalf("%v: status %d\n%s%s", args, status, stdout, stderr)
	}
	if !strings.Contains(stdout, checklistCondition) || !strings.Contains(stdout, "DEMSCTL_AFTER") {
		t.Errorf("got %q, want a checklist that says when it applies, and mentions DEMSCTL_AFTER", stdout)
	}
	return stdout
}

// wantNotRestored runs demsd restore, which has to exit with status and print want.
func wantNotRestored(t *testing.T, status int, want string, args ...string) {
	t.Helper()
	got, stdout, stderr := runDemsd(t, append([]string{"restore"}, args...)...)
	if got != status || stdout != "" || !strings.Contains(stderr, want) {
		t.Errorf("%v: status %d, want %d and %q\n%s%s", args, got, status, want, stdout, stderr)
	}
}

// names returns the sorted names of the entries in dir.
func names(t *testing.T, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, entry := range entries {
		all = append(all, entry.Name())
	}
	return all
}

func TestRestore(t *testing.T) {
	path, of := backupFile(t)
	dir := filepath.Join(t.TempDir(), "var", "lib", "dems")
	said := wantRestored(t, of, "--from", path, "--data-dir", dir)
	if !strings.Contains(said, "demsd node --data-dir "+dir+" --id ID") {
		t.Errorf("said %s", said)
	}
	if got := names(t, dir); !slices.Equal(got, []string{"history", "logs", "restored.json", "snapshots"}) {
		t.Errorf("the folder has %v", got)
	}
	wantNotRestored(t, statusFailed, "is not empty", "--from", path, "--data-dir", dir)
	mounted := t.TempDir() // exists and is empty, like a mounted volume
	wantRestored(t, of, "--from", path, "--data-dir", mounted, "--cities", "MTL=Montreal,OTW=Ottawa", "--cities", "TOR=Toronto")
}

func TestRestoreRefuses(t *testing.T) {
	path, _ := backupFile(t)
	dir := filepath.Join(t.TempDir(), "n1")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damaged := filepath.Join(t.TempDir(), "damaged")
	for at := 0; at < len(data); at += 1 + len(data)/40 {
		flipped := slices.Clone(data)
		flipped[at] ^= 4
		for _, text := range [][]byte{flipped, data[:at]} {
			if err := os.WriteFile(damaged, text, 0o600); err != nil {
				t.Fatal(err)
			}
			wantNotRestored(t, statusFailed, "damaged backup", "--from", damaged, "--data-dir", dir)
		}
	}
	wantNotRestored(t, statusFailed, "no such file", "--from", path+".gone", "--data-dir", dir)
	wantNotRestored(t, statusFailed, "is a directory", "--from", filepath.Dir(path), "--data-dir", dir)
	wantNotRestored(t, statusFailed, "a restore cannot change the cities", "--from", path, "--data-dir", dir, "--cities", "TOR=Toronto")
	wantNotRestored(t, statusUsage, "--cities", "--from", path, "--data-dir", dir, "--cities", "Toronto")
	wantNotRestored(t, statusUsage, "--from is required", "--data-dir", dir)
	wantNotRestored(t, statusUsage, "--data-dir is required", "--from", path)
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("the folder was made: %v", err)
	}
}

func TestRestoreLeavesAUsedFolderAlone(t *testing.T) {
	path, _ := backupFile(t)
	d := newTestDev(t)
	prepare(t, d)
	if err := os.WriteFile(filepath.Join(d.dataDir, "notes.txt"), []byte("notes"), 0o644); err != nil {
		t.Fatal(err)
	}
	before := content(t, d.pkiDir())
	wantNotRestored(t, statusFailed, "is not empty", "--from", path, "--data-dir", d.dataDir)
	if !maps.Equal(content(t, d.pkiDir()), before) {
		t.Error("certificates were changed")
	}
}

// TestRestorePrintsACommandForTheShell has a shell split the printed command into its words.
func TestRestorePrintsACommandForTheShell(t *testing.T) {
	const named, dir = "YYT=St. John's", "John's data [1]"
	cities, err := dems.ParseCities(named)
	if err != nil {
		t.Fatal(err)
	}
	machine := fsm.New(cities)
	members := []cluster.Member{{ID: "n1", Incarnation: 1, Suffrage: cluster.Voter}}
	if _, err := machine.ApplyConfiguration(1, time.UnixMilli(1), members); err != nil {
		t.Fatal(err)
	}

	t.Chdir(t.TempDir())
	var data bytes.Buffer
	w, err := backup.NewWriter(&data, backup.HeadOf(machine.Snapshot()))
	if err == nil {
		_, err = machine.Snapshot().WriteTo(w.State())
	}
	if err := errors.Join(err, w.Close(), os.WriteFile("backup", data.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}

	said := wantRestored(t, frontend.Backup{ID: machine.BackupID()}, "--from", "backup", "--data-dir", dir)
	_, flags, _ := strings.Cut(said, "demsd node ")
	words, err := exec.Command("sh", "-c", "printf '%s|' "+flags).CombinedOutput()
	if err != nil || !strings.HasPrefix(string(words), "--data-dir|"+dir+"|--cities|"+named+"|--id|") {
		t.Errorf("%s gives %s, %v", flags, words, err)
	}
}
