package main

import (
	"archive/zip"
	"crypto/sha256"
	"fmt"
	"io/fs"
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

func TestLegacyBackupIsConverted(t *testing.T) {
	enterLegacyFixtures(t)
	digest := regexp.MustCompile(`[0-9a-f]{32}`).FindString(content(t, "saved")["backup.json"])

	status, stdout, stderr := runDemsd(t, "restore", "--from", "saved/backup", "--data-dir", "new")
	if status != statusDone || !strings.Contains(stdout, "original digest "+digest+" was verified") {
		t.Fatalf("status %d\n%s%s", status, stdout, stderr)
	}
	if !strings.Contains(stdout, "the backup has feature level 1; the cluster raises itself") {
		t.Errorf("the output does not announce the raise:\n%s", stdout)
	}
}
