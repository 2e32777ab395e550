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
	const owner, colleague = 65532, 65533

	t.Parallel()
	c := harness.StartDevOf(t, 1, t.TempDir())
	sell(&c.Cluster, 1, 2)
	m := &mirror{t: t}
	m.use(&c.Cluster)

	// Other users cannot enter t.TempDir.
	directory, err := os.MkdirTemp("", "dems-shared-")
	harness.MustSucceed(t, err)
	t.Cleanup(func() { harness.MustSucceed(t, os.RemoveAll(directory)) })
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

	expect(owner, 0, "Synced")
	expect(colleague, 2, "cannot read "+m.target, count...)
	harness.MustSucceed(t, os.Chmod(m.target, 0o644))
	for _, mode := range []os.FileMode{0o755, 0o777 | os.ModeSticky} {
		harness.MustSucceed(t, os.Chmod(directory, mode))
		expect(colleague, 0, "2 tickets", count...)
		if left, err := filepath.Glob(m.target + "-*"); len(left) > 0 || err != nil {
			t.Errorf("in a directory with the mode %v, the query has left %q (%v)", mode, left, err)
		}
		expect(owner, 0, "Synced")
	}

	// Another SQL tool leaves these files behind.
	harness.RunTool(t, directory, "install", "--owner=65533", "--mode=644", "/dev/null", "sales.db-shm")
	expect(owner, 2, "cannot write to "+m.target+"-shm", "--follow")
	harness.MustSucceed(t, os.Remove(m.target+"-shm"))

	harness.MustSucceed(t, os.Chmod(directory, 0o755))
	m.awaitLog(m.follow(), "up to date")
	sell(&c.Cluster, 3, 3)
	m.await("select count(*) from tickets", "3")
	expect(colleague, 0, "3 tickets", count...)
}
