//go:build linux

package release

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"dems/test/internal/harness"
	"dems/test/internal/release"
)

// expectRaiseBlocked checks that raising the feature level fails with reason, and that the cluster stays at level.
func expectRaiseBlocked(c *harness.Cluster, level int, reason string) {
	c.T.Helper()
	var got harness.Outcome
	harness.Eventually(c.T, harness.ReadyDeadline, "a raise that is blocked by "+reason, func() error {
		got = c.Try("cluster", "upgrade", "--yes")
		if got.Status != exitOK && !strings.Contains(got.Stderr, reason) { // an election or a stalled node came first
			return errors.New(got.String())
		}
		return nil
	})
	harness.ExpectRefusal(c.T, got, exitFailed, "upgrade_blocked", reason)
	c.ExpectLevel(level)
}

// expectOldServersRefused starts servers in a cluster whose level they do not know.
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
	c.Kill("fe3")

	// An old node refuses to open the data directory, and asks for the version that wrote it.
	c.Kill("n1")
	c.Programs["n1"] = old
	harness.ExpectRefusal(t, c.RunToEnd("n1"), exitFailed, "that wrote it")

	// With an empty folder it starts, and the others refuse it.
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

// expectDataReportedAsNewer passes a data directory and a backup to the binaries in the directory old, which support
// only knownLevel. They must say that the data is newer, not that it is damaged.
func expectDataReportedAsNewer(c *harness.ProcessCluster, old string, knownLevel int) {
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
	switch {
	case knownLevel == 2: // version 0.2.0 begins every failure to save with "damaged or incomplete", and then names the cause
		harness.ExpectRefusal(c.T, got, exitUnavailable, "nothing was saved", "a newer version")
	case got.Status != 0 || !strings.Contains(got.Stderr, "is newer than this demsctl"): // later ones save it, and warn
		c.T.Error(got)
	}
}

var mentionsDamage = regexp.MustCompile(`(?i)damage|corrupt`)

// TestRaiseFromPreviousLevel upgrades a cluster of PreviousLevelRelease, and raises it by one level. TestRollingUpgrade
// has no level to raise after the newest release until this version adds one.
func TestRaiseFromPreviousLevel(t *testing.T) {
	t.Parallel()
	r := harness.PreviousLevelRelease
	old := filepath.Join(harness.ReleasedPrograms(t, r), "demsd")
	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 3), Programs: map[string]string{"n1": old, "n2": old, "n3": old, "fe1": old},
		Environment: []string{harness.DefaultElectionTimeout}, // the release has no other
	}
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()

	for _, name := range []string{"fe1", "n1", "n2"} {
		switchTo(c, harness.Demsd(), name)
	}
	for _, leader := range []string{"n3", "n1"} { // an old leader, then a new one
		c.Lead(leader)
		expectRaiseBlocked(&c.Cluster, r.Level, "node n3 runs version")
	}
	switchTo(c, harness.Demsd(), "n3")
	c.Demsctl("cluster", "upgrade", "--yes")
	c.ExpectLevel(harness.HighestLevel)
	c.WaitEqual(harness.ReadyDeadline) // every data directory now has the new level
	useContacts(&c.Cluster)

	expectOldServersRefused(c, old)
	expectDataReportedAsNewer(c, harness.ReleasedPrograms(t, r), r.Level)
	expectSameSeatsIn(&c.Cluster)
	c.ExpectNoAccusations()
}

// TestMixedFounding founds a cluster with one node of version 0.1.0. It stays at level 1 until an
// operator raises it. All processes are killed in the middle of that.
func TestMixedFounding(t *testing.T) {
	t.Parallel()
	c := &harness.ProcessCluster{Cluster: harness.NewCluster(t, t.TempDir(), 3)}
	c.Environment = []string{harness.DefaultElectionTimeout} // the release has no other
	c.Programs = map[string]string{"n2": filepath.Join(harness.ReleasedPrograms(t, release.Introducing(1)), "demsd")}
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()
	c.ExpectLevel(1)

	// Neither upgrading the last old node nor a restart raises the level.
	switchTo(c, harness.Demsd(), "n2")
	c.Crash()
	c.Must("TORC0001", harness.ScheduleOf("TORC0001"))
	c.ExpectLevel(1)

	marker := filepath.Join(c.DataDir, c.Leader(), "node.json")
	unmarked, err := os.ReadFile(marker)
	harness.MustSucceed(t, err)

	// The leader rewrites node.json just before it stores the raise, so that is the moment to crash.
	isMarked := func() bool {
		now, err := os.ReadFile(marker)
		return err == nil && string(now) != string(unmarked)
	}
	var raising sync.WaitGroup
	var raiseStatus int
	raising.Go(func() {
		harness.PollUntil(harness.ReadyDeadline, func() bool { // an election can interrupt a raise
			raiseStatus, _, _ = c.Send(http.MethodPost, "/v1/cluster/upgrade", nil)
			return raiseStatus == http.StatusOK || isMarked()
		})
	})
	if !harness.PollUntil(harness.ReadyDeadline, isMarked) {
		t.Fatal("the leader has not marked its folder")
	}
	c.Crash()
	raising.Wait()

	if raiseStatus != http.StatusOK { // the crash may have lost the raise
		c.Demsctl("cluster", "upgrade", "--yes")
	}
	expectSameSeatsIn(&c.Cluster)
	c.ExpectLevel(harness.HighestLevel)
	c.ExpectNoAccusations()
}

// TestDevLevel founds a development cluster at level 1, which 0.1.0 opens, and raises it as
// dev advises.
func TestDevLevel(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	c := harness.StartDev(t, folder, "DEMSD_LEVEL=1")
	expectSameSeatsIn := c.SellSeats()
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	c = harness.StartDevWith(t, filepath.Join(harness.ReleasedPrograms(t, release.Introducing(1)), "demsd"), 3, folder)
	c.WaitEqual(harness.ReadyDeadline)
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	c = harness.StartDev(t, folder)
	c.ExpectLevel(1)
	c.Follow(c.Advice())
	c.ExpectLevel(harness.HighestLevel)
	harness.MustSucceed(t, c.Stop(syscall.SIGTERM))

	// The setting applies only to a new cluster, and never lowers the level.
	c = harness.StartDev(t, folder, "DEMSD_LEVEL=1")
	c.ExpectNoUpgradeDue()
	expectSameSeatsIn(&c.Cluster)
}
