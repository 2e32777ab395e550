//go:build linux

package mirror

import (
	"context"
	"os/exec"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestWithoutTemporaryDirectory runs demsmirror as the container image does: in a file system that has only the binary
// and a writable /data, and so no /tmp.
func TestWithoutTemporaryDirectory(t *testing.T) {
	const (
		tickets = 30_000 // too many for SQLite to keep its temporary tables in memory
		nodes   = 1
		user    = 65532 // the unprivileged USER in the Dockerfile, who owns /data
	)

	t.Parallel()
	root, url := t.TempDir(), startYear(t, tickets, nodes)
	harness.RunTool(t, root, "sh", "-ec", `cp "$0" .; chmod 755 .; install -d -o 65532 data`, harness.Demsmirror(t))

	got := harness.RunCommand(t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, "/demsmirror", "--endpoint", url, "--timeout", "1m", "/data/sales.db")
		command.Dir, command.Env = "/", []string{}
		command.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: user, Gid: user}}
		return command
	})
	if got.Status != 0 {
		t.Error(got)
	}
}
