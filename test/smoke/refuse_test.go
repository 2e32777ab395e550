//go:build linux

package smoke

import (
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
	// These arguments are valid. A case repeats one flag to override it. Nothing needs to listen at the peers'
	// addresses.
	node := []string{"node", "--id", "n1", "--data-dir", t.TempDir(), "--listen", "127.0.0.1:0", "--peers", "n1=127.0.0.1:1"}
	for _, test := range []struct {
		args        []string
		wantInError string
	}{
		{[]string{"fly"}, "fly"},
		{[]string{"dev", "--no-such-flag"}, "no-such-flag"},
		{[]string{"dev", "argument"}, "argument"},
		{[]string{"dev", "--nodes", "0"}, "--nodes"},
		{[]string{"dev", "--cities", "Toronto"}, "TOR=Toronto"}, // the error shows the right form
		{[]string{"dev", "--listen", "0.0.0.0:0", "--data-dir", t.TempDir()}, "can be reached from other machines"},
		{[]string{"dev", "--level", "99"}, "from 1 to 11"},
		{append(node, "--level", "0"), "--level 0"},
		{[]string{"dev", "--election-timeout", "1000"}, "--election-timeout"}, // it needs a unit
		{append(node, "--election-timeout", "499ms"), "500ms to 1m"},
		{append(node, "--election-timeout", "500m"), "500ms to 1m"},
		{[]string{"node"}, "required"},
		{append(node, "--id", "N1"), "--id"}, // IDs are lowercase
		{[]string{"frontend", "--id", "FE1", "--nodes", "127.0.0.1:1"}, "--id"},
		{append(node, "--listen", "7000"), "--listen"},
		{append(node, "--peers", "n2=127.0.0.1:1"), "n1"}, // the peers must include the node itself
		{append(node, "--peers", "n1=127.0.0.1"), "HOST:PORT"},
		{[]string{"frontend"}, "--nodes"},
		// Without TLS, a front end listens on all interfaces only with --plain-http.
		{[]string{"frontend", "--nodes", "127.0.0.1:1", "--listen", "0.0.0.0:8080"}, "--plain-http"},
		{[]string{"frontend", "--nodes", "127.0.0.1:1", "--listen", "[::]:8080"}, "--plain-http"},
		{[]string{"frontend", "--nodes", "127.0.0.1:1", "--listen", ":8080"}, "--plain-http"},
	} {
		t.Run(strings.Join(test.args, " "), func(t *testing.T) {
			harness.ExpectRefusal(t, harness.RunProgram(t, harness.Demsd(), test.args...), exitUsage, test.wantInError)
		})
	}
}

// TestPlainHTTP shows that --plain-http lets a front end listen on any address: the start fails
// only later, because a certificate is missing.
func TestPlainHTTP(t *testing.T) {
	t.Parallel()
	got := harness.RunProgram(t, harness.Demsd(), "frontend", "--nodes", "127.0.0.1:1", "--listen", "0.0.0.0:0", "--plain-http", "--pki-dir", t.TempDir())
	harness.ExpectRefusal(t, got, exitFailed, "demsd pki") // the command that creates certificates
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
	harness.ExpectRefusal(t, got, exitFailed, "demsd pki")
}

func TestPortInUse(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", t.TempDir(), "--listen", listener.Addr().String())
	harness.ExpectRefusal(t, got, exitFailed, listener.Addr().String(), "in use")
}

func TestDataFolderIsAFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, folder := range []string{file, filepath.Join(file, "below")} {
		harness.ExpectRefusal(t, harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", folder, "--listen", "127.0.0.1:0"), exitFailed, file)
	}
}

func TestDataFolderInUse(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	got := harness.RunProgram(t, harness.Demsd(), "dev", "--data-dir", c.DataDir, "--listen", "127.0.0.1:0")
	harness.ExpectRefusal(t, got, exitFailed, c.DataDir, "in use")
	c.WaitEqual(10 * time.Second) // the first cluster still works
}

// TestDataFolderOfAnotherNode starts a node with the folder of another node, which it refuses.
func TestDataFolderOfAnotherNode(t *testing.T) {
	t.Parallel()
	c := harness.StartDev(t, t.TempDir())
	c.Must("TORM0001", conformance.Operation{"op": "addEvent", "eventID": "TORM100519", "eventType": "seminar", "capacity": 2})
	if err := c.Stop(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	got := harness.RunProgram(t, harness.Demsd(), "node", "--id", "n2", "--data-dir", filepath.Join(c.DataDir, "n1"), "--listen", "127.0.0.1:0",
		"--peers", "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3", "--pki-dir", filepath.Join(c.DataDir, "pki"))
	harness.ExpectRefusal(t, got, exitFailed, "n1", "n2")
}
