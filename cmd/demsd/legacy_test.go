package main

import (
	"archive/zip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// enterLegacyFixtures changes to a directory with backups and data directories from the prototype (commit 0efb4f2).
func enterLegacyFixtures(t *testing.T) {
	t.Helper()
	fixtures, err := zip.OpenReader("../../internal/stored/legacy/testdata/fixtures.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer fixtures.Close()

	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", fixtures); err != nil {
		t.Fatal(err)
	}
}

// fingerprintTree returns the names, modification times and content hashes of dir and everything in it.
func fingerprintTree(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		data, _ := os.ReadFile(path) // a directory has no content
		fmt.Fprintln(&all, path, info.ModTime(), sha256.Sum256(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}

func TestLegacyFolderIsRefusedWithCommands(t *testing.T) {
	for name, line := range map[string]string{
		"node":            "node --id n2 --data-dir old/n2 --listen 127.0.0.1:0 --peers n2=127.0.0.1:1",
		"dev":             "dev --data-dir old --listen 127.0.0.1:0",
		"dev on one node": "dev --data-dir old/n2 --listen 127.0.0.1:0",
	} {
		t.Run(name, func(t *testing.T) {
			enterLegacyFixtures(t)
			if err := os.CopyFS("old/n2", os.DirFS("killed")); err != nil {
				t.Fatal(err)
			}
			before := fingerprintTree(t, "old")

			status, _, said := runDemsd(t, strings.Fields(line)...)
			commands := regexp.MustCompile(`demsd (re[^;\n]*)`).FindAllStringSubmatch(said, -1)
			if status != statusFailed || len(commands) != 2 || strings.Contains(said, "corrupt") {
				t.Fatalf("status %d\n%s", status, said)
			}
			if !regexp.MustCompile(`--to upgrade-n\d\.backup`).MatchString(said) {
				t.Errorf("the file is not named after the node:\n%s", said)
			}
			if name == "node" && !strings.Contains(said, "demsd pki all") {
				t.Errorf("no step makes the key for tokens:\n%s", said)
			}
			for _, command := range commands {
				if status, _, said := runDemsd(t, strings.Fields(command[1])...); status != statusDone {
					t.Errorf("%s: status %d\n%s", command[0], status, said)
				}
			}

			if fingerprintTree(t, "old") != before {
				t.Error("the folder was changed")
			}
		})
	}
}

func TestLegacyRestoreDev(t *testing.T) {
	enterLegacyFixtures(t)
	digest := regexp.MustCompile(`[0-9a-f]{32}`).FindString(content(t, "saved")["backup.json"])
	arguments := strings.Fields("restore --from saved/backup --data-dir new --dev --nodes 2")

	status, stdout, stderr := runDemsd(t, arguments...)
	if status != statusDone || !strings.Contains(stdout, "original digest "+digest+" was verified") ||
		!strings.Contains(stderr, "--dev is deprecated") || fmt.Sprint(names(t, "new")) != "[n1 n2]" {
		t.Fatalf("status %d\n%s%s", status, stdout, stderr)
	}
	wantNotRestored(t, statusFailed, "not empty", arguments[1:]...)

	t.Setenv("DEMSD_NODES", "n1:7000,n2:7000")
	status, _, stderr = runDemsd(t, "restore", "--from", "saved/backup", "--data-dir", "one")
	if status != statusDone || stderr != "" {
		t.Errorf("in the environment of a front end: status %d\n%s", status, stderr)
	}
}

func TestLegacyFlags(t *testing.T) {
	t.Chdir(t.TempDir()) // without certificates, no front end gets as far as listening
	const exposed = "frontend --nodes 127.0.0.1:1 --listen :0 --insecure"

	for line, want := range map[string]string{
		"frontend --reply first":                        "--reply is deprecated.*majority of the nodes\n.*--nodes is required",
		"dev --reply majority --nodes 0":                "--reply is deprecated.*\n.*--nodes 0",
		"frontend --reply last":                         "use majority or first",
		"frontend --batches-in-flight 8":                "--batches-in-flight is deprecated.*\n.*--nodes is required",
		"frontend --batches-in-flight 9":                "use 1 to 8",
		"frontend --insecur":                            "unknown flag: --insecur\n",
		exposed:                                         "use --plain-http.*\n.*dems-pki",
		exposed + "=false":                              "tokens would be sent unencrypted",
		exposed + " --plain-http=false":                 "tokens would be sent unencrypted",
		exposed + " --no-authentication":                "would let anyone act as any user",
		"restore --from a --data-dir b --nodes 2":       "--nodes requires --dev",
		"restore --from a --data-dir b --dev --nodes 0": "use 1 to 9",
	} {
		arguments := strings.Fields(line)
		_, stdout, stderr := runDemsd(t, arguments...)
		if stdout != "" || !regexp.MustCompile(want).MatchString(stderr) {
			t.Errorf("%s: want %q\n%s%s", line, want, stdout, stderr)
		}

		_, help, _ := runDemsd(t, arguments[0], "--help")
		if shown := regexp.MustCompile(`--(reply|insecure|batches|dev)`).FindString(help); shown != "" {
			t.Errorf("the help of %s shows %s", arguments[0], shown)
		}
	}
}

func TestLegacyInsecureDemandsTokens(t *testing.T) {
	_, dir := pkiFolders(t)
	makeAll(t, dir, dir)
	t.Setenv("DEMSD_INSECURE", "true")

	address := startFrontEnd(t, "--pki-dir", dir)
	if status, body, _ := ask(t, "http://"+address+"/v1/cluster", ""); status != http.StatusUnauthorized {
		t.Errorf("status %d: %s", status, body)
	}
}
