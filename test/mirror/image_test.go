//go:build linux

package mirror

import (
	"context"
	"os/exec"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestWithoutTemporaryDirectory runs demsmirror as the container image does: alone, and with one writable directory. The export
// is too large for SQLite to keep its temporary tables in memory.
func TestWithoutTemporaryDirectory(t *testing.T) {
	t.Parallel()
	root, url := t.TempDir(), startYear(t, 30_000, 1)
	harness.RunTool(t, root, "sh", "-ec", `cp "$0" .; chmod 755 .; install -d -o 65532 data`, harness.Demsmirror(t))

	got := harness.RunCommand(t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, "/demsmirror", "--endpoint", url, "--timeout", "1m", "/data/sales.db")
		command.Dir, command.Env = "/", []string{}
		command.SysProcAttr = &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: 65532, Gid: 65532}}
		return command
	})
	if got.Status != 0 {
		t.Error(got)
	}
}
