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

	"dems/internal/stored/backupjob"
	"dems/test/internal/harness"
)

func saveLog(c *harness.ProcessCluster, disk, stamp string) {
	environment := []string{"DEMS_ENDPOINTS=" + c.URL, "DEMS_KEY=" + c.TokenKey()}
	follower := harness.StartChild(c.T, filepath.Join(disk, "journal"), environment, harness.Demsctl(), "snapshot", "follow",
		filepath.Join(disk, "log"), "--stamp", stamp)
	sold := c.WaitEqual(harness.ReadyDeadline).Nodes[0].Applied
	harness.Eventually(c.T, harness.ReadyDeadline, "the sale is saved", func() error {
		if saved := backupjob.LastSaved(stamp); saved.Index < sold {
			return fmt.Errorf("entry %d is saved, want %d", saved.Index, sold)
		}
		return nil
	})
	harness.MustSucceed(c.T, follower.End(syscall.SIGTERM))
}

func saveHourlyBackup(c *harness.ProcessCluster, disk, stamp string) {
	c.Demsctl("snapshot", "rotate", filepath.Join(disk, "backups"), "--stamp", stamp)
}

// No backup job is running when the servers return, so only their own check can prevent the first sale.
func TestRolledBackDataDisksSellNothingUntilTheLossIsAccepted(t *testing.T) {
	for name, test := range map[string]struct {
		nodes int
		save  func(c *harness.ProcessCluster, disk, stamp string)
	}{
		"one node": {1, saveLog}, "three nodes": {3, saveLog}, "only hourly backups": {1, saveHourlyBackup},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := t.TempDir()
			stamp := filepath.Join(disk, "succeeded")
			c := harness.StartProcesses(t, test.nodes, "DEMSD_BACKUP_STAMP="+stamp)
			servers := c.Started()
			whileStopped := func(change func(dataDir, snapshot string) error) {
				for _, name := range servers {
					harness.MustSucceed(t, c.Child(name).End(syscall.SIGTERM))
				}
				for _, name := range servers {
					if strings.HasPrefix(name, "n") {
						harness.MustSucceed(t, change(filepath.Join(c.DataDir, name), filepath.Join(disk, name)))
					}
					c.Start(name)
				}
				c.WaitHealthy(harness.ReadyDeadline)
			}
			book := func(customer string) harness.Outcome {
				return c.Try("--timeout", "2s", "--user", customer, "book", "TORM100531", "seminar")
			}

			c.Demsctl("--user", "TORM0001", "event", "add", "TORM100531", "seminar", "--capacity", "1")
			whileStopped(func(dataDir, snapshot string) error { return os.CopyFS(snapshot, os.DirFS(dataDir)) })

			c.Demsctl("--user", "TORC0001", "book", "TORM100531", "seminar")
			test.save(c, disk, stamp)

			whileStopped(func(dataDir, snapshot string) error {
				return errors.Join(os.RemoveAll(dataDir), os.Rename(snapshot, dataDir))
			})
			if got := book("TORC0002"); got.Status == 0 {
				t.Fatalf("the only seat was sold twice: %s", got.Stdout)
			}
			harness.MustSucceed(t, checkContains(c.Try("cluster", "status", "-o", "json").Stdout, "sales_stopped"))

			// The new backup must not displace the proof.
			saveHourlyBackup(c, disk, stamp)
			whileStopped(func(_, _ string) error { return nil })
			if got := book("TORC0002"); got.Status == 0 {
				t.Fatalf("the only seat was sold twice after a backup: %s", got.Stdout)
			}

			c.Demsctl("cluster", "accept-loss", "--yes")
			c.Demsctl("--user", "TORC0002", "book", "TORM100531", "seminar")
		})
	}
}
