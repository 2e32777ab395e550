//go:build linux

package release

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dems/cluster"
	"dems/test/internal/harness"
	"dems/test/internal/release"
)

const belowFloor = int(cluster.Floor) - 1

// TestLastReleaseBelowTheFloor tries a rolling upgrade of a cluster whose operator has never raised its level to the floor.
func TestLastReleaseBelowTheFloor(t *testing.T) {
	t.Parallel()
	c := clusterOf(t, lastReleased(t, "demsd"))
	c.NodeFlags = []string{"--level", fmt.Sprint(belowFloor)} // it stays for this version, which must ignore it
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()

	expectNodeStops(c)
	newer := expectFrontEndWaits(c)
	newer.ExpectLevel(belowFloor) // it still serves the status and backups
	newer.SaveBackup(filepath.Join(t.TempDir(), "backup"))

	followUpgradeStep(c)
	expectSameSeatsIn(&c.Cluster)
	c.ExpectNoAccusations()
}

// TestReleaseWithoutTheFloor tries a rolling upgrade from a release that has no protocol in common with this version.
func TestReleaseWithoutTheFloor(t *testing.T) {
	t.Parallel()
	old := harness.ReleasedPrograms(t, release.Introducing(belowFloor))
	c := clusterOf(t, filepath.Join(old, "demsd"))
	c.Environment = []string{harness.DefaultElectionTimeout} // the release has no other
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()

	expectNodeStops(c)
	expectFrontEndWaits(c)

	followUpgradeStep(c)
	expectOldServersRefused(c, filepath.Join(old, "demsd"))
	expectDataReportedAsNewer(c, old)
	expectSameSeatsIn(&c.Cluster)
	c.ExpectNoAccusations()
}

// expectNodeStops upgrades only n1, in a cluster below the floor. It must exit with the upgrade step and leave its files as
// they are, so that the old version can continue with them.
func expectNodeStops(c *harness.ProcessCluster) {
	t, old, dataDir := c.T, c.Programs["n1"], filepath.Join(c.DataDir, "n1")
	harness.MustSucceed(t, c.Child("n1").End(syscall.SIGTERM))
	before := checksumsIn(t, dataDir)

	c.Programs["n1"] = harness.Demsd()
	harness.ExpectRefusal(t, c.RunToEnd("n1"), exitFailed, cluster.UpgradeStep)
	if diff := cmp.Diff(before, checksumsIn(t, dataDir)); diff != "" {
		t.Errorf("the node has changed its data directory (-before +after):\n%s", diff)
	}

	c.Programs["n1"] = old
	c.Start("n1")
	c.WaitEqual(harness.ReadyDeadline)
	c.ExpectLevel(belowFloor)
}

// checksumsIn returns the SHA-256 of each file below dir, by its path.
func checksumsIn(t *testing.T, dir string) map[string]string {
	checksums, files := map[string]string{}, os.DirFS(dir)
	harness.MustSucceed(t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		checksums[name] = fmt.Sprintf("%x", sha256.Sum256(content))
		return err
	}))
	return checksums
}

// expectFrontEndWaits adds a front end of this version to a cluster below the floor, and returns it. It must reject requests
// and log the upgrade step. It must write nothing, not even its registration.
func expectFrontEndWaits(c *harness.ProcessCluster) *harness.Cluster {
	t, seats := c.T, c.SoldSeats()
	newer := c.AddFrontEnd("fe2")
	c.WaitForLog("fe2", cluster.UpgradeStep)

	for _, command := range []string{"book seminar/TORM100519", "schedule"} {
		got := newer.Try(strings.Fields("--user TORC0002 --timeout 3s " + command)...)
		harness.ExpectRefusal(t, got, exitUnavailable, "unavailable", cluster.UpgradeStep)
	}
	newer.ExpectPage("/livez", http.StatusOK)
	newer.ExpectPage("/readyz", http.StatusServiceUnavailable)

	if registered, err := versions(&c.Cluster); err != nil || registered["fe2"] != "" {
		t.Errorf("got the registry %v, %v; want no fe2", registered, err)
	}
	if got := c.SoldSeats(); got != seats {
		t.Errorf("got the bookings %s, want %s", got, seats)
	}
	c.ExpectLevel(belowFloor)
	return newer
}

// followUpgradeStep stops all servers, and starts them with this version. The cluster must raise itself and keep its ID.
func followUpgradeStep(c *harness.ProcessCluster) {
	before := c.WaitEqual(harness.ReadyDeadline)
	for _, name := range c.Started() {
		harness.MustSucceed(c.T, c.Child(name).End(syscall.SIGTERM))
	}
	clear(c.Programs)
	for _, name := range c.Started() {
		c.Start(name)
	}

	c.ExpectLevel(int(cluster.Floor))
	c.ExpectPage("/readyz", http.StatusOK)
	if after := c.WaitEqual(harness.ReadyDeadline); after.ID != before.ID {
		c.T.Errorf("the cluster has the ID %s, want %s", after.ID, before.ID)
	}
}

// expectOldServersRefused starts servers with the demsd old, which doesn't know the level of c. The nodes log the upgrade step.
func expectOldServersRefused(c *harness.ProcessCluster, old string) {
	t := c.T
	c.Programs["fe3"] = old
	refused := c.AddFrontEnd("fe3", "--deadline", "1s") // so that the read fails quickly
	c.WaitForLog("fe3", refused.URL)                    // it is listening
	response, err := refused.REST().Do(t.Context(), "TORC0001", harness.ScheduleOf("TORC0001"))
	if err != nil || response.Status != http.StatusServiceUnavailable {
		t.Errorf("a read through an old front end: %+v, %v", response, err)
	}
	refused.ExpectPage("/readyz", http.StatusServiceUnavailable)
	c.WaitForLog("n2", cluster.UpgradeStep)
	c.Kill("fe3")

	// An old node refuses to open the data directory, and asks for the version that wrote it.
	c.Kill("n1")
	c.Programs["n1"] = old
	harness.ExpectRefusal(t, c.RunToEnd("n1"), exitFailed, "that wrote it")

	// With an empty directory it starts, and the others refuse it.
	folder := filepath.Join(c.DataDir, "n1")
	harness.MustSucceed(t, os.Rename(folder, folder+".kept"))
	c.Start("n1")
	c.WaitForLog("n1", "waiting for peers")
	c.WaitDown("n1")
	c.Kill("n1")

	// Give n1 its data and the current binary back.
	harness.MustSucceed(t, errors.Join(os.RemoveAll(folder), os.Rename(folder+".kept", folder)))
	delete(c.Programs, "n1")
	c.Start("n1")
	c.WaitHealthy(harness.ReadyDeadline)
}

// expectDataReportedAsNewer passes a data directory and a backup to the binaries in the directory old, which don't know
// the cluster's level. They must say that the data is newer, not that it is damaged.
func expectDataReportedAsNewer(c *harness.ProcessCluster, old string) {
	saved := c.SaveBackup(filepath.Join(c.T.TempDir(), "backup")).File
	oldDemsd, oldDemsctl := filepath.Join(old, "demsd"), filepath.Join(old, "demsctl")
	c.Kill("n1")
	defer c.Start("n1")

	for _, command := range [][]string{
		{oldDemsd, "recover", "--data-dir", filepath.Join(c.DataDir, "n1"), "--to", saved + ".recovered"},
		{oldDemsd, "restore", "--from", saved, "--data-dir", c.T.TempDir()},
		{oldDemsctl, "snapshot", "verify", saved},
	} {
		got := harness.RunProgram(c.T, command[0], command[1:]...)
		if got.Status == 0 || !strings.Contains(got.Stderr, "newer") || mentionsDamage.MatchString(got.Stderr) {
			c.T.Error(got)
		}
	}

	got := harness.RunProgram(c.T, "env", "DEMS_KEY="+c.TokenKey(), oldDemsctl, "--endpoint", c.URL, "snapshot", "save", saved+".again")
	if got.Status != 0 || !strings.Contains(got.Stderr, "is newer than this demsctl") { // it saves the backup, and warns
		c.T.Error(got)
	}
}

var mentionsDamage = regexp.MustCompile(`(?i)damage|corrupt`)
