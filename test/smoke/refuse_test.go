//go:build linux

package smoke

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/harness"
)

func TestWrongUsage(t *testing.T) {
	t.Parallel()
	node := []string{"node", "--id", "n1", "--data-dir", t.TempDir(), "--listen", "127.0.0.1:0", "--peers", "n1=127.0.0.1:1"}
	for _, test := range []struct {
		args []string
		said string
	}{
		{[]string{"fly"}, "fly"},
		{[]string{"dev", "--no-such-flag"}, "no-such-flag"},
		{[]string{"dev", "argument"}, "argument"},
		{[]string{"dev", "--nodes", "0"}, "--nodes"},
		{[]string{"dev", "--cities", "Toronto"}, "TOR=Toronto"},
		{[]string{"dev", "--listen", "0.0.0.0:0", "--data-dir", t.TempDir()}, "can be reached from other machines"},
		{[]string{"dev", "--level", "4"}, "levels 1 to 3"},
		{append(node, "--level", "0"), "--level 0"},
		{[]string{"node"}, "required"},
		{append(node, "--id", "N1"), "--id"},
		{[]string{"frontend", "--id", "FE1", "--nodes", "127.0.0.1:1"}, "--id"},
		{append(node, "--listen", "7000"), "--listen"},
		{append(node, "--peers", "n2=127.0.0.1:1"), "n1"},
		{append(node, "--peers", "n1=127.0.0.1"), "HOST:PORT"},
		{[]string{"frontend"}, "--nodes"},
		{[]string{"frontend", "--nodes", "127.0.0.1:1", "--listen", "0.0.0.0:8080"}, "--plain-http"},
		{[]string{"frontend", "--nodes", "127.0.0.1:1", "--listen", "[::]:8080"}, "--plain-http"},
		{[]string{"frontend", "--nodes", "127.0.0.1:1", "--listen", ":8080"}, "--plain-http"},
	} {
		t.Run(strings.Join(test.args, " "), func(t *testing.T) {
			harness.ExpectRefusal(t, harness.RunProgram(t, harness.Demsd(), test.args...), 2, test.said)
		})
	}
}

// TestPlainHTTP shows that --plain-http lets a front end listen on any address: the start fails
// only later, because a certificate is missing.
func TestPlainHTTP(t *testing.T) {
	t.Parallel()
	got := harness.RunProgram(t, harness.Demsd(), "frontend", "--nodes", "127.0.0.1:1", "--listen", "0.0.0.0:0", "--plain-http", "--pki-dir", t.TempDir())
	harness.ExpectRefusal(t, got, 1, "demsd pki")
}

func TestHelpAndVersion(t *testing.T) {
	t.Parallel()
	for _, program := range []string{harness.Demsd(), harness.Demsctl()} {
		for _, args := range [][]string{{"--help"}, {"version"}, {"version", "--help"}} {
			if got := harness.RunProgram(t, program, args...); got.Status != 0 || got.Stdout == "" || got.Stderr != "" {
				t.Errorf("%s %s: %v", filepath.Base(program), args, got)
			}
		}
	}
}

func TestMissingCertificates(t *testing.T) {
	t.Parallel()
	got := harness.RunProgram(t, harness.Demsd(), "node", "--id", "n1", "--data-dir", t.TempDir(), "--listen", "127.0.0.1:0",
		"--peers", "n1=127.0.0.1:1", "--pki-dir", t.TempDir())
	harness.ExpectRefusal(t, got, 1, "demsd pki")
}

func TestPortInUse(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", t.TempDir(), "--listen", listener.Addr().String())
	harness.ExpectRefusal(t, got, 1, listener.Addr().String(), "in use")
}

func TestDataFolderIsAFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{file, filepath.Join(file, "below")} {
		harness.ExpectRefusal(t, harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", folder, "--listen", "127.0.0.1:0"), 1, file)
	}
}

func TestDataFolderInUse(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0")
	harness.ExpectRefusal(t, got, 1, c.DataDir, "in use")
	c.WaitEqual(10 * time.Second) // the first cluster still works
}

// TestDamage starts clusters on folders with one damaged file: each start names the file. The
// damaged node does not take part, and the other nodes serve.
func TestDamage(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir(), "DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=50")
	l := harness.NewLoad(c)
	l.Start(t)
	harness.Eventually(t, 30*time.Second, "a snapshot on n1", func() error {
		if len(harness.Snapshots(c.DataDir, "n1")) == 0 {
			return fmt.Errorf("none after %d requests", l.Done.Load())
		}
		return nil
	})
	if err := l.Finish(); err != nil {
		t.Fatal(err)
	}
	if err := c.Stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		what   string
		file   string
		damage func([]byte) []byte
		said   string
	}{
		{"raft log overwritten", "n1/raft.db", func(data []byte) []byte { copy(data, make([]byte, 16<<10)); return data }, "raft.db"},
		{"raft log cut", "n2/raft.db", func(data []byte) []byte { return data[:len(data)/3] }, "raft.db"},
		{"raft log empty", "n3/raft.db", func([]byte) []byte { return nil }, "raft.db"},
		{"marker damaged", "n1/node.json", func([]byte) []byte { return []byte("{") }, "node.json"},
		{"snapshot flipped", harness.Snapshots(c.DataDir, "n1")[0] + "/state.bin", harness.FlipMiddle, "snapshot"},
		{"snapshot cut", harness.Snapshots(c.DataDir, "n1")[0] + "/state.bin", func(data []byte) []byte { return data[:len(data)/2] }, "snapshot"},
	} {
		t.Run(test.what, func(t *testing.T) {
			defer harness.Damage(t, filepath.Join(c.DataDir, test.file), test.damage)()
			damaged := harness.StartDev(t, c.DataDir)
			defer damaged.Close()
			node, _, _ := strings.Cut(test.file, "/")
			damaged.ExpectErrors(node+" does not start: ", test.said)
		})
	}
	for what, files := range map[string][]string{
		"cluster marker": {"dev.json"}, "markers of two nodes": {"n1/node.json", "n3/node.json"},
	} {
		t.Run(what, func(t *testing.T) {
			for _, file := range files {
				defer harness.Damage(t, filepath.Join(c.DataDir, file), func([]byte) []byte { return []byte("{") })()
			}
			got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0")
			harness.ExpectRefusal(t, got, 1, files...)
			c.ExpectNothingRuns()
		})
	}
	again := harness.StartDev(t, c.DataDir) // with every file as it was
	l.Use(again)
	l.Verify(t)
}

// TestFolderOfAnotherNode starts a node with the folder of another node, which it refuses.
func TestFolderOfAnotherNode(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 2})
	if err := c.Stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	got := harness.RunProgram(t, harness.Demsd(), "node", "--id", "n2", "--data-dir", filepath.Join(c.DataDir, "n1"), "--listen", "127.0.0.1:0",
		"--peers", "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3", "--pki-dir", filepath.Join(c.DataDir, "pki"))
	harness.ExpectRefusal(t, got, 1, "n1", "n2")
}
