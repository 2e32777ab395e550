//go:build linux

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"dems/internal/stored/backupjob"
	"dems/internal/stored/logfile"
	"dems/test/conformance"
	"dems/test/internal/harness"
)

// copyingServer is the machine of the node n1. It copies its log archive into the directory vault.
type copyingServer struct {
	*harness.ProcessCluster
	disk, vault string // disk has the log archive and the stamp
	environment []string
	follower    *harness.Child
	sold        int
}

// newCopyingServer returns a server with an event, but without copy commands. Its continuous backup is not running yet.
func newCopyingServer(t *testing.T, nodes int, environment ...string) *copyingServer {
	dir := t.TempDir()
	s := &copyingServer{
		ProcessCluster: harness.StartProcesses(t, nodes, environment...),
		disk:           filepath.Join(dir, "disk"), vault: filepath.Join(dir, "vault"),
	}
	harness.MustSucceed(t, errors.Join(os.Mkdir(s.disk, 0o700), os.Mkdir(s.vault, 0o700)))
	s.environment = []string{"DEMS_ENDPOINTS=" + s.URL, "DEMS_KEY=" + s.TokenKey()}
	s.Environment = append(s.Environment, "DEMSD_BACKUP_STAMP="+s.stamp()) // for the processes that are restarted

	s.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "1000")
	return s
}

// startCopyingServer starts a server with the example in backup.conf. rsync is real, but its remote shell runs the other
// side in the directory vault, and fails while that is missing.
func startCopyingServer(t *testing.T, nodes int, environment ...string) *copyingServer {
	s := newCopyingServer(t, nodes, environment...)
	shell := filepath.Join(t.TempDir(), "remote-shell") // its arguments are -l USER HOST COMMAND...
	example, err := os.ReadFile("../../packaging/backup.conf")
	harness.MustSucceed(t, errors.Join(err, os.WriteFile(shell, []byte(`shift 3 && cd "`+s.vault+`" && exec "$@"`), 0o600)))
	s.environment = append(s.environment, "RSYNC_RSH=sh "+shell)
	s.useCommands(example, `(?m)^#(DEMSCTL_\w+=)'(.*)'$`)

	s.follow()
	s.sellAndAwaitCopy()
	return s
}

// useCommands sets the variables that pattern finds in text. Its two groups are the name with its "=", and the value.
func (s *copyingServer) useCommands(text []byte, pattern string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
		s.environment = append(s.environment, match[1]+match[2])
	}
}

func (s *copyingServer) stamp() string { return filepath.Join(s.disk, "succeeded") }

func (s *copyingServer) follow() {
	s.follower = harness.StartChild(s.T, filepath.Join(s.disk, "journal"), s.environment, harness.Demsctl(), "snapshot", "follow",
		filepath.Join(s.disk, "log"), "--stamp", s.stamp())
}

func (s *copyingServer) sell() (customer string) {
	s.sold++
	customer = fmt.Sprint("TORC:guest-", s.sold)
	s.Must(customer, conformance.Operation{"op": "bookEvent", "customerID": customer, "eventID": "TORM100531", "eventType": "seminar"})
	return customer
}

// sellAndAwait sells a seat, and waits until a log file in dir has that sale.
func (s *copyingServer) sellAndAwait(dir string) {
	_, name, _ := strings.Cut(s.sell(), ":")
	harness.Eventually(s.T, harness.ReadyDeadline, dir+" has "+name, func() error {
		if got := harness.RunProgram(s.T, "grep", "--recursive", "--quiet", "--include=*.demslog", name, dir); got.Status != 0 {
			return errors.New(harness.Tail(filepath.Join(s.disk, "journal/log")))
		}
		return nil
	})
}

func (s *copyingServer) sellAndAwaitCopy() { s.sellAndAwait(s.vault) }

// whileStopped stops the machine, runs script with its two directories as $0 and $1, and starts it again.
func (s *copyingServer) whileStopped(script string) {
	harness.MustSucceed(s.T, errors.Join(s.follower.End(syscall.SIGTERM), s.Child("fe1").End(syscall.SIGTERM),
		s.Child("n1").End(syscall.SIGTERM)))
	harness.RunTool(s.T, "", "sh", "-ec", script, s.disk, filepath.Join(s.DataDir, "n1"))
	s.Start("n1")
	s.Start("fe1")
	s.follow()
	s.WaitHealthy(harness.ReadyDeadline)
}

const (
	takeDiskSnapshot    = `rm "$0/journal/log"; for dir in "$0" "$1"; do cp -a "$dir" "$dir.snapshot"; done`
	putBackDiskSnapshot = `for dir in "$0" "$1"; do rm -r "$dir"; mv "$dir.snapshot" "$dir"; done`
)

// expectProof waits until the follower has checked the copies.
func (s *copyingServer) expectProof(want bool) {
	s.T.Helper()
	harness.Eventually(s.T, harness.ReadyDeadline, "the check of the copies", func() error {
		journal, err := os.ReadFile(filepath.Join(s.disk, "journal/log"))
		return errors.Join(err, checkContains(string(journal), " found="))
	})
	if lost, found := backupjob.Rollback(s.stamp()); found != want {
		s.T.Fatalf("the record of a rollback is %+v, want one: %t", lost, want)
	}
}

// awaitProblem waits until the status has a problem with code.
func (s *copyingServer) awaitProblem(code string) {
	s.T.Helper()
	harness.Eventually(s.T, harness.ReadyDeadline, "the problem "+code, func() error {
		return checkContains(s.Try("cluster", "status", "-o", "json").Stdout, code)
	})
}

// TestCopiesProveRollbackOfTheOnlyServer can reach the copies only when the nodes have compacted the lost indexes.
func TestCopiesProveRollbackOfTheOnlyServer(t *testing.T) {
	t.Parallel()
	s := startCopyingServer(t, 1, "DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=30", "DEMSD_TRAILING_LOGS=10")
	s.whileStopped(takeDiskSnapshot)
	s.expectProof(false)
	s.sellAndAwaitCopy()
	lastLost := s.Sequence()

	harness.MustSucceed(t, os.Rename(s.vault, s.vault+".unreachable"))
	s.whileStopped(putBackDiskSnapshot)
	s.sellAndAwait(s.disk)
	harness.Eventually(t, harness.ReadyDeadline, "the compaction", func() error {
		s.sell()
		_, body, err := s.Get("/v1/snapshot/log?after=0")
		if err != nil {
			return err
		}
		oldest, err := logfile.Decode(body)
		if err == nil && oldest.After <= lastLost {
			return fmt.Errorf("the log begins after %d", oldest.After)
		}
		return err
	})

	harness.MustSucceed(t, os.Rename(s.vault+".unreachable", s.vault))
	s.expectProof(true)
	s.awaitProblem("sales_stopped")
}

func TestCopiesProveNothingIfOneServerOfThreeIsRolledBack(t *testing.T) {
	t.Parallel()
	s := startCopyingServer(t, 3)
	s.whileStopped(takeDiskSnapshot)
	s.sellAndAwaitCopy()

	s.whileStopped(putBackDiskSnapshot)
	s.expectProof(false)
	s.sellAndAwaitCopy()
}

// TestEncryptedCopiesProveRollback follows the manual's recipe for cloud storage. rclone is real, but its remote cloud is a
// directory. Unlike the recipe for rsync, this one puts the log into a subdirectory for each server.
func TestEncryptedCopiesProveRollback(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/operating/backup-and-recovery.md")
	harness.MustSucceed(t, err)
	createKey := regexp.MustCompile("rclone mkdir cloud:[^`]*").Find(page)

	s := newCopyingServer(t, 1)
	config := "RCLONE_CONFIG=" + filepath.Join(t.TempDir(), "rclone.conf")
	harness.RunTool(t, "", "env", config, "sh", "-ec", `rclone config create cloud alias remote="$0"; `+string(createKey), s.vault)
	s.environment = append(s.environment, config)
	s.useCommands(page, `(?m)^ *(DEMSCTL_\w+=)'(rclone .*)'$`)
	sellAndAwaitCopy := func() {
		_, name, _ := strings.Cut(s.sell(), ":")
		harness.Eventually(t, harness.ReadyDeadline, "the copy of "+name, func() error {
			if got := harness.RunProgram(t, "env", config, "rclone", "cat", "vault:dems-log"); !strings.Contains(got.Stdout, name) {
				return errors.New(got.Stderr + harness.Tail(filepath.Join(s.disk, "journal/log")))
			}
			return nil
		})
	}

	s.follow()
	sellAndAwaitCopy()
	s.whileStopped(takeDiskSnapshot)
	s.expectProof(false)
	sellAndAwaitCopy()

	s.whileStopped(putBackDiskSnapshot)
	s.expectProof(true)
	s.awaitProblem("sales_stopped")
}
