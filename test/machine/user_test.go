//go:build linux

package machine

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestDataFolderNotWritable runs demsd as another user if the tests run as root, because
// permissions do not bind root.
func TestDataFolderNotWritable(t *testing.T) {
	t.Parallel()
	folder, err := os.MkdirTemp("", "dems-not-writable-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(folder)
	if err := os.Chmod(folder, 0o555); err != nil {
		t.Fatal(err)
	}
	got := harness.RunCommand(t, func(ctx context.Context) *exec.Cmd {
		command := exec.CommandContext(ctx, harness.Demsd(), "dev", "--data-dir", folder, "--listen", "127.0.0.1:0")
		if os.Geteuid() == 0 {
			const nobody = 65534
			command.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		}
		return command
	})
	harness.ExpectRefusal(t, got, exitFailed, folder, "permission denied")
}
