//go:build linux

package machine

import (
	"archive/tar"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// followManual runs the first example on a page of docs/operating that contains part.
func (c *composeCluster) followManual(page, part string) {
	c.T.Helper()
	text, err := os.ReadFile("../../docs/operating/" + page)
	harness.MustSucceed(c.T, err)

	forThisCluster := strings.NewReplacer(
		"docker compose", strings.Join(c.command, " "),
		"dems_", c.project+"_",
		"COMPOSE_FILE=docker-compose.yml", "COMPOSE_FILE="+strings.Join(c.files, ":"),
	)
	for _, block := range regexp.MustCompile("(?s)```sh[^\n]*\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		if strings.Contains(block[1], part) {
			c.run("sh", "-ec", forThisCluster.Replace(block[1]))
			return
		}
	}
	c.T.Fatalf("%s has no example with %q", page, part)
}

// checkLostAuthority removes two volumes, as docker volume prune does if no container uses them: that of the CA, and the
// certificates of the spare node n5. The next start must fail, and the manual must lead to a new CA.
func checkLostAuthority(t *testing.T, c *composeCluster) {
	c.run("docker", "rm", "--force", c.container("pki"), c.container("backup"), c.container("backup-log"))
	c.run("docker", "volume", "rm", c.project+"_authority", c.project+"_pki-n5")

	got, err := c.try(slices.Concat(c.command, []string{"up", "-d"})...)
	if said := c.compose("logs", "pki"); err != nil || got.Status == 0 || !strings.Contains(said, "is missing from /authority") {
		t.Fatalf("up: %v %v\n%s", got, err, said)
	}

	c.followManual("containers.md", "dems_authority")
	harness.MustSucceed(t, os.Remove(c.TokenKey()))
	*c.Client = *harness.NewSigningClient(t, c.TokenKey()) // in place, because the later subtests share this client
	c.awaitReady()
	c.demsctl("--user", "TORM0001", "event", "show", "seminar/TORM100519")
}

// useCopyOfCheckout lets the manual's recipes write files into the checkout.
func (c *composeCluster) useCopyOfCheckout(t *testing.T) {
	c.dir = t.TempDir()
	harness.RunTool(t, "../..", "sh", "-ec", `cp -R --parents docker-compose.yml packaging test/machine/testdata "$1"; ln -s "$PWD/bin" "$1"`,
		"sh", c.dir)
}

// checkBackups loses the nodes' volumes of a cluster without any set-up, and restores a sale that only the log has.
func checkBackups(t *testing.T, c *composeCluster) {
	c.useCopyOfCheckout(t)
	c.demsctl("--user", "TORC0077", "book", "seminar/TORM100519")
	c.awaitStamp("succeeded.log", time.Now())
	c.awaitStamp("succeeded", time.Time{})

	c.compose("--profile", "second", "down")
	c.run("docker", "volume", "rm", c.project+"_n1", c.project+"_n2", c.project+"_n3")
	c.followManual("containers.md", "docker cp")
	c.followManual("containers.md", "demsd recover")
	c.followManual("restore.md", "docker volume rm")
	c.awaitReady()
	if schedule := c.demsctl("--user", "TORC0077", "schedule"); !strings.Contains(schedule, "TORM100519") {
		t.Errorf("the last sale is gone:\n%s", schedule)
	}
}

// checkBackupsInDirectory follows the recipe for that, and lets its token expire.
func checkBackupsInDirectory(t *testing.T, c *composeCluster) {
	c.useCopyOfCheckout(t)
	c.command = c.plainCommand // the recipe chooses the Compose files
	defer c.try(slices.Concat(c.command, []string{"rm", "--stop", "--force", "backup", "backup-log"})...)

	c.followManual("containers.md", "compose.backup.yml")
	c.awaitReady()
	c.awaitStamp("succeeded", time.Time{}) // the directory is new
	c.awaitStamp("succeeded.log", time.Now())
	c.run("bin/demsd", "recover", "--backups", "dems-backups/full", "--log", "dems-backups/log", "--check")

	expiring := c.run("bin/demsd", "pki", "token", "--key", c.TokenKey(), "--auditor", "backup", "--for", "1s")
	harness.MustSucceed(t, os.WriteFile(filepath.Join(c.dir, "dems-backups/token"), []byte(expiring), 0o600))
	harness.Eventually(t, harness.ReadyDeadline, "the alarm about the expired token", func() error {
		c.run("docker", "restart", c.container("backup")) // instead of waiting for an hour
		got, err := c.try(harness.Demsctl(), "--endpoint", c.URL, "cluster", "status", "--check", "-o", "json")
		if got.Status == 0 || !strings.Contains(got.Stdout, "backup_failing") {
			return fmt.Errorf("%v %v", got, err)
		}
		return nil
	})
}

// awaitStamp waits until the file name in the status directory of n1 is newer than moment. The backup services touch
// "succeeded" after a backup, and "succeeded.log" when they have saved the Raft log.
func (c *composeCluster) awaitStamp(name string, moment time.Time) {
	c.T.Helper()
	harness.Eventually(c.T, harness.ReadyDeadline, "the stamp "+name, func() error {
		got, err := c.try("docker", "cp", c.container("n1")+":/backup-status/"+name, "-")
		if err != nil || got.Status != 0 {
			return fmt.Errorf("%v %v", got, err)
		}
		stamp, err := tar.NewReader(strings.NewReader(got.Stdout)).Next()
		if err == nil && !stamp.ModTime.After(moment.Add(time.Second)) { // the archive may round the time up
			return fmt.Errorf("it is from %v", stamp.ModTime)
		}
		return err
	})
}
