package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"dems/node/offline"
)

func TestRecover(t *testing.T) {
	path, of := backupFile(t)
	t.Chdir(t.TempDir())
	wantRestored(t, of, "--from", path, "--data-dir", "n1")
	wantRestored(t, of, "--from", path, "--data-dir", "n1/replaced")

	status, stdout, stderr := runDemsd(t, "recover", "--data-dir", "n1", "--to", "n1 backup")
	for _, want := range []string{
		of.ID.Digest.String(), "last operation: none\nevents: 0\nbookings: 0\n", "no majority has confirmed",
		"demsd restore --from 'n1 backup' ", "demsd recover --data-dir n1/replaced ",
	} {
		if status != statusDone || !strings.Contains(stdout, want) {
			t.Fatalf("status %d, want %q\n%s%s", status, want, stdout, stderr)
		}
	}

	wantRestored(t, of, "--from", "n1 backup", "--data-dir", "n2")
	if info, err := os.Stat("n1 backup"); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	if got := names(t, "."); !slices.Equal(got, []string{"n1", "n1 backup", "n2"}) {
		t.Errorf("left %q", got)
	}
}

func TestRecoverToStandardOutput(t *testing.T) {
	path, of := backupFile(t)
	t.Chdir(t.TempDir())
	wantRestored(t, of, "--from", path, "--data-dir", "n1")

	_, stdout, stderr := runDemsd(t, "recover", "--data-dir", "n1", "--to", "-")
	if err := os.WriteFile("printed", []byte(stdout), 0o600); err != nil || !strings.Contains(stderr, "restore --from FILE") {
		t.Fatal(err, stderr)
	}
	wantRestored(t, of, "--from", "printed", "--data-dir", "n2")
}

func TestRecoverRefuses(t *testing.T) {
	path, of := backupFile(t)
	t.Chdir(t.TempDir())
	wantRestored(t, of, "--from", path, "--data-dir", "n1")
	wantRestored(t, of, "--from", path, "--data-dir", "emptied/replaced")
	err := errors.Join(
		os.WriteFile("taken", []byte("precious"), 0o600),
		os.Symlink("n1/logs", "link"),
		os.MkdirAll("dev/n3", 0o700),
		os.WriteFile("dev/n3/node.json", nil, 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	before := names(t, ".")

	for _, test := range []struct {
		dir, to string
		status  int
		want    string
	}{
		{"", "new", statusUsage, "--data-dir is required"},
		{"n1", "", statusUsage, "--to is required"},
		{"n1", "n1/new", statusUsage, "is inside the data directory"},
		{"n1", "link/new", statusUsage, "is inside the data directory"},
		{"n1", "taken", statusFailed, "taken already exists"},
		{"n1", "gone/new", statusFailed, "gone/new cannot be written"},
		{"gone", "new", statusFailed, "gone: no such file"},
		{"taken", "new", statusFailed, "not a directory"},
		{"dev", "new", statusFailed, "specify the data directory of a single node: dev/n3"},
		{"dev/n3", "new", statusFailed, "dev/n3/node.json is damaged"},
		{"emptied", "new", statusFailed, "demsd recover --data-dir emptied/replaced"},
	} {
		status, stdout, stderr := runDemsd(t, "recover", "--data-dir", test.dir, "--to", test.to)
		if status != test.status || stdout != "" || !strings.Contains(stderr, test.want) {
			t.Errorf("%+v: status %d\n%s%s", test, status, stdout, stderr)
		}
		if strings.Contains(stderr, `see "Recover a damaged data directory"`) != strings.Contains(test.want, "damaged") {
			t.Errorf("%+v: wrong advice: %s", test, stderr)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := runRecover(ctx, offline.Request{DataDir: "n1"}, "new", io.Discard); err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Errorf("after a signal: %v", err)
	}
	if _, err := recoverToFile(t.Context(), offline.Request{DataDir: "n1"}, "taken"); err == nil {
		t.Error("a name that was taken meanwhile is used")
	}

	taken, err := os.ReadFile("taken")
	if after := names(t, "."); !slices.Equal(before, after) || !bytes.Equal(taken, []byte("precious")) {
		t.Errorf("left %q, and the existing file holds %q, %v", after, taken, err)
	}
}

func TestDamagedNodeNamesTheCommandThatReplacesIt(t *testing.T) {
	authority, pkiDir := pkiFolders(t)
	makeAll(t, authority, pkiDir)
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/raft.db", []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}

	status, _, stderr := runDemsd(t, "node", "--id", "n1", "--data-dir", dir, "--pki-dir", pkiDir,
		"--listen", "127.0.0.1:0", "--peers", "n1=127.0.0.1:0")
	if status != statusDamaged || !strings.Contains(stderr, "demsctl cluster replace n1 --wait=false") {
		t.Errorf("status %d, said %q", status, stderr)
	}
}

func TestRecoverWarnsOfWorkThatIsDueAgain(t *testing.T) {
	for _, mayRecur := range []bool{false, true} {
		advice := adviseOnBug(&offline.Obstacle{Before: 7, MayRecur: mayRecur}, offline.Request{DataDir: "n1"}, "backup").Error()
		if strings.Contains(advice, "version that has the bug fixed") != mayRecur {
			t.Errorf("MayRecur is %t, and the advice is:\n%s", mayRecur, advice)
		}
	}
}
