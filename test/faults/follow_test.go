//go:build linux

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
)

// TestContinuousBackupOutlastsKills kills demsctl snapshot follow, and later the cluster, just after a sale. The copies
// of the log must still get every sale.
func TestContinuousBackupOutlastsKills(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 1)
	dir := t.TempDir()
	backups, copies := filepath.Join(dir, "backups"), filepath.Join(dir, "copies")
	harness.MustSucceed(t, os.Mkdir(copies, 0o700))
	c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "100")
	c.Demsctl("snapshot", "rotate", backups)

	startArchiver := func() *harness.Child {
		// DEMSCTL_COPY is meant for snapshot rotate. If snapshot follow ran it, the backups would be gone, and the test
		// would fail.
		environment := []string{"DEMS_ENDPOINTS=" + c.URL, "DEMS_KEY=" + c.TokenKey(), "DEMSCTL_COPY=rm -r " + backups}
		return harness.StartChild(t, t.TempDir(), environment, harness.Demsctl(), "snapshot", "follow",
			filepath.Join(dir, "log"), "--copy-log", `cp -ru "$1" `+copies)
	}
	sold := 0
	sell := func() {
		sold++
		c.Demsctl("--wait", "--user", fmt.Sprintf("TORC%04d", sold), "book", "TORM100531", "seminar")
	}
	const command = "demsd recover --backups backups --log copies "
	sellAndAwaitCopy := func() {
		sell()
		harness.Eventually(t, harness.ReadyDeadline, "the copies have every sale", func() error {
			got := runScript(t, dir, harness.Programs, command+"--check")
			return checkContains(got.String(), fmt.Sprintf("bookings: %d\n", sold), "recoverable: ", "last entry: ")
		})
	}

	archiver := startArchiver()
	sellAndAwaitCopy()
	sell()
	archiver.Kill()
	archiver = startArchiver()
	sellAndAwaitCopy()
	sell()
	c.Crash()
	sellAndAwaitCopy()
	harness.MustSucceed(t, errors.Join(archiver.End(syscall.SIGTERM), archiver.Status))

	// The command that recover prints for a damaged file works.
	files, _ := filepath.Glob(filepath.Join(copies, "*", "*"))
	last := files[len(files)-1]
	harness.Damage(t, last, harness.FlipMiddle)
	got := runScript(t, dir, harness.Programs, command+"--to now.backup")
	harness.ExpectRefusal(t, got, exitFailed, filepath.Base(last))
	lines := strings.Split(strings.TrimSpace(got.Stderr), "\n")
	if got = runScript(t, dir, harness.Programs, lines[len(lines)-1]+"\ndemsd restore --from now.backup --data-dir n1"); got.Status != 0 {
		t.Error(got)
	}
}
