//go:build linux

package mirror

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestQueryAsAnotherUser reads a SQLite copy with the rights of a colleague, who must neither fail nor get in the owner's way.
func TestQueryAsAnotherUser(t *testing.T) {
	const owner, colleague = 65532, 65533 // arbitrary Unix user IDs without privileges

	t.Parallel()
	c := harness.StartDevOf(t, 1, t.TempDir())
	sell(&c.Cluster, customerRange{first: 1, last: 2})
	m := &mirror{t: t}
	m.use(&c.Cluster)

	// Other users cannot enter t.TempDir.
	directory, err := os.MkdirTemp("", "dems-shared-")
	harness.MustSucceed(t, err)
	t.Cleanup(func() { harness.MustSucceed(t, os.RemoveAll(directory)) })
	// Copy the binary to where both users can run it, and give the directory to the owner.
	harness.RunTool(t, directory, "sh", "-ec", `cp "$0" .; chmod 755 .; chown 65532 .`, harness.Demsmirror(t))
	m.target = filepath.Join(directory, "sales.db")

	expect := func(user uint32, status int, text string, flags ...string) {
		t.Helper()
		got := harness.RunCommand(t, func(ctx context.Context) *exec.Cmd {
			command := exec.CommandContext(ctx, filepath.Join(directory, "demsmirror"), append(flags, m.target)...)
			command.Env = m.environment()
			command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
			return command
		})
		if got.Status != status || !strings.Contains(got.Stdout+got.Stderr, text) {
			t.Fatalf("demsmirror %q as user %d: want exit status %d with %q, got %v", flags, user, status, text, got)
		}
	}
	count := []string{"--query", "select count(*) || ' tickets' from tickets"}

	expect(owner, exitOK, "Synced")
	expect(colleague, exitDatabaseError, "cannot read "+m.target, count...) // a new copy is private
	harness.MustSucceed(t, os.Chmod(m.target, 0o644))
	// Whether or not the colleague can write to the directory, a query must not leave SQLite's -wal and -shm files
	// there. The owner could not write to them.
	for _, mode := range []os.FileMode{0o755, 0o777 | os.ModeSticky} {
		harness.MustSucceed(t, os.Chmod(directory, mode))
		expect(colleague, exitOK, "2 tickets", count...)
		if left, err := filepath.Glob(m.target + "-*"); len(left) > 0 || err != nil {
			t.Errorf("in a directory with the mode %v, the query has left %q (%v)", mode, left, err)
		}
		expect(owner, exitOK, "Synced")
	}

	// Another SQL tool may leave such a file of the colleague's behind. The error must then name it.
	harness.RunTool(t, directory, "install", "--owner=65533", "--mode=644", "/dev/null", "sales.db-shm")
	expect(owner, exitDatabaseError, "cannot write to "+m.target+"-shm", "--follow")
	harness.MustSucceed(t, os.Remove(m.target+"-shm"))

	// The colleague also sees new sales while demsmirror --follow has the file open.
	harness.MustSucceed(t, os.Chmod(directory, 0o755))
	m.awaitLog(m.follow(), "up to date")
	sell(&c.Cluster, customerRange{first: 3, last: 3})
	m.await("select count(*) from tickets", "3")
	expect(colleague, exitOK, "3 tickets", count...)
}
