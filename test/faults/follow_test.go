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

func TestContinuousBackupOutlastsKills(t *testing.T) {
	t.Parallel()
	c := harness.StartProcesses(t, 1)
	dir := t.TempDir()
	backups, copies := filepath.Join(dir, "backups"), filepath.Join(dir, "copies")
	harness.MustSucceed(t, os.Mkdir(copies, 0o700))
	c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "100")
	c.Demsctl("snapshot", "rotate", backups)

	follow := func() *harness.Child {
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
			return lacking(got.String(), fmt.Sprintf("bookings: %d\n", sold), "recoverable: ", "last entry: ")
		})
	}

	follower := follow()
	sellAndAwaitCopy()
	sell()
	follower.Kill()
	follower = follow()
	sellAndAwaitCopy()
	sell()
	c.Crash()
	sellAndAwaitCopy()
	harness.MustSucceed(t, errors.Join(follower.End(syscall.SIGTERM), follower.Status))

	// The command that recover prints for a damaged file works.
	files, _ := filepath.Glob(filepath.Join(copies, "*", "*"))
	last := files[len(files)-1]
	harness.Damage(t, last, harness.FlipMiddle)
	got := runScript(t, dir, harness.Programs, command+"--to now.backup")
	harness.ExpectRefusal(t, got, 1, filepath.Base(last))
	lines := strings.Split(strings.TrimSpace(got.Stderr), "\n")
	if got = runScript(t, dir, harness.Programs, lines[len(lines)-1]+"\ndemsd restore --from now.backup --data-dir n1"); got.Status != 0 {
		t.Error(got)
	}
}
