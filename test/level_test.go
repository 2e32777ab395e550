//go:build linux

package test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"dems/cluster"
	"dems/test/internal/release"
)

const highestLevel = int(cluster.MaxLevel)

// expectLevel waits until the cluster reports its level, and checks it.
func (c *members) expectLevel(want int) {
	c.t.Helper()
	var status clusterStatus
	eventually(c.t, readyDeadline, "the level is known", func() (err error) {
		status, err = c.clusterStatus()
		if status.Level == 0 {
			return errors.Join(err, fmt.Errorf("%+v", status))
		}
		return nil
	})

	if status.Level != want || (status.ID == "") != (want == 1) {
		c.t.Fatalf("level %d and ID %q, want level %d", status.Level, status.ID, want)
	}
}

// expectBlocked checks that a raise is refused because of a server, and that the level stays.
func (c *members) expectBlocked(level int, reason string) {
	c.t.Helper()
	expectRefusal(c.t, c.try("cluster", "upgrade", "--yes"), 1, "upgrade_blocked", reason)
	c.expectLevel(level)
}

// waitSaid waits until a server has logged a text.
func (c *members) waitSaid(name, text string) {
	c.t.Helper()
	eventually(c.t, readyDeadline, name+" logs "+text, func() error {
		if c.logged([]string{name}, text) == 0 {
			return errors.New(tail(filepath.Join(c.dataDir, name, "log")))
		}
		return nil
	})
}

// crash kills all processes at once, and starts them again.
func (c *processCluster) crash() {
	c.t.Helper()
	names := c.started()
	for _, name := range names {
		mustSucceed(c.t, c.child(name).command.Process.Kill())
	}

	for _, name := range names {
		<-c.child(name).ended
		c.start(name)
	}
	c.waitHealthy(readyDeadline)
}

// expectOldServersRefused starts servers in a cluster whose level they do not know.
func (c *processCluster) expectOldServersRefused(old string) {
	t := c.t
	c.programs["fe3"] = old
	c.environment = append(slices.Clone(c.environment), "DEMSD_DEADLINE=1s")
	refused := c.addFrontEnd("fe3")
	c.waitSaid("fe3", refused.url)
	answer, err := refused.rest().Do(t.Context(), "TORC0001", scheduleOf("TORC0001"))
	if err != nil || answer.Status != http.StatusServiceUnavailable {
		t.Errorf("a read through an old front end: %+v, %v", answer, err)
	}
	refused.expectPage("/readyz", http.StatusServiceUnavailable)
	c.kill("fe3")

	c.kill("n1")
	c.programs["n1"] = old
	expectRefusal(t, c.runToEnd("n1"), 1, "use the program that wrote it")

	// With an empty folder it starts, and the others refuse it.
	folder := filepath.Join(c.dataDir, "n1")
	mustSucceed(t, os.Rename(folder, folder+".kept"))
	c.start("n1")
	c.waitSaid("n1", "waiting for peers")
	c.waitDown("n1")
	c.kill("n1")

	mustSucceed(t, errors.Join(os.RemoveAll(folder), os.Rename(folder+".kept", folder)))
	delete(c.programs, "n1")
	c.start("n1")
	c.waitHealthy(readyDeadline)
}

// expectCalledNewer gives a folder and a backup to programs that do not know their level.
func (c *processCluster) expectCalledNewer(old string) {
	saved := c.saveBackup(filepath.Join(c.t.TempDir(), "backup")).File
	oldDemsd, oldDemsctl := filepath.Join(old, "demsd"), filepath.Join(old, "demsctl")
	c.kill("n1")
	defer c.start("n1")

	for _, command := range [][]string{
		{oldDemsd, "recover", "--data-dir", filepath.Join(c.dataDir, "n1"), "--to", saved + ".recovered"},
		{oldDemsd, "restore", "--from", saved, "--data-dir", c.t.TempDir()},
		{oldDemsctl, "snapshot", "verify", saved},
	} {
		got := runProgram(c.t, command[0], command[1:]...)
		if got.status == 0 || !strings.Contains(got.stderr, "newer") || callsDamaged.MatchString(got.stderr) {
			c.t.Error(got)
		}
	}

	// Version 0.2.0 begins every failure to save with "damaged or incomplete", and then names the cause.
	got := runProgram(c.t, "env", "DEMS_KEY="+c.tokenKey(), oldDemsctl, "--endpoint", c.url, "snapshot", "save", saved+".again")
	expectRefusal(c.t, got, 3, "nothing was saved", "a newer version")
}

var callsDamaged = regexp.MustCompile(`(?i)damage|corrupt`)

// TestRaiseBesideOlderServers raises a cluster to level 2 while a node and a front end know no higher one.
func TestRaiseBesideOlderServers(t *testing.T) {
	t.Parallel()
	old := filepath.Join(releasedPrograms(t, release.Introducing(2)), "demsd")
	c := &processCluster{
		members: newCluster(t, t.TempDir(), 3), nodeFlags: []string{"--level", "1"},
		programs: map[string]string{"n2": old, "fe2": old},
	}
	c.startAll()
	older := c.addFrontEnd("fe2")
	older.waitHealthy(readyDeadline)
	expectIn := c.sellSeats()

	c.lead("n1")
	c.expectBlocked(1, `node n2 runs version "`+oldVersion+`"; front end fe2`)
	expectRefusal(t, older.try("cluster", "upgrade", "--yes", "--to", "3"), 2, "malformed_request")

	// The old leader would take any raise for one to level 2, also from a follower that passes it on.
	c.lead("n2")
	c.expectBlocked(1, "node n2 runs version")
	c.fault("n2", "partition", map[string]any{"peers": []string{cluster.FrontEnds}, "lastsMilliseconds": 5000})
	c.waitDown("n2")
	c.expectBlocked(1, "node n2 runs version")
	c.waitHealthy(readyDeadline)

	c.lead("n1")
	c.demsctl("cluster", "upgrade", "--yes", "--to", "2")
	c.expectLevel(2)
	expectIn(older)
	older.demsctl("cluster", "upgrade", "--yes") // it means the highest level that it knows
	c.expectBlocked(2, "front end fe2")
	c.waitEqual(readyDeadline)
	c.expectNoAccusations()
}

// TestMixedFounding founds a cluster with one node of version 0.1.0. It stays at level 1 until an
// operator raises it. All processes are killed in the middle of that.
func TestMixedFounding(t *testing.T) {
	t.Parallel()
	c := &processCluster{members: newCluster(t, t.TempDir(), 3)}
	c.programs = map[string]string{"n2": filepath.Join(releasedPrograms(t, release.Introducing(1)), "demsd")}
	c.startAll()
	expectIn := c.sellSeats()
	c.expectLevel(1)

	c.switchTo(demsd(), "n2")
	c.crash()
	c.must("TORC0001", scheduleOf("TORC0001"))
	c.expectLevel(1)

	marker := filepath.Join(c.dataDir, c.leader(), "node.json")
	unmarked, err := os.ReadFile(marker)
	mustSucceed(t, err)

	var raising sync.WaitGroup
	var answer int
	raising.Go(func() { answer, _, _ = c.send(http.MethodPost, "/v1/cluster/upgrade", nil) })

	// The leader marks its folder just before it stores the raise.
	isMarked := func() bool {
		now, err := os.ReadFile(marker)
		return err == nil && string(now) != string(unmarked)
	}
	if !watchClosely(readyDeadline, isMarked) {
		t.Fatal("the leader has not marked its folder")
	}
	c.crash()
	raising.Wait()

	if answer != http.StatusOK {
		c.demsctl("cluster", "upgrade", "--yes")
	}
	expectIn(&c.members)
	c.expectLevel(highestLevel)
	c.expectNoAccusations()
}

// TestDevLevel founds a development cluster at level 1, which 0.1.0 opens, and raises it as
// dev advises.
func TestDevLevel(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	c := startDev(t, folder, "DEMSD_LEVEL=1")
	expectIn := c.sellSeats()
	mustSucceed(t, c.stop(syscall.SIGTERM))

	c = startDevWith(t, filepath.Join(releasedPrograms(t, release.Introducing(1)), "demsd"), 3, folder)
	c.waitEqual(readyDeadline)
	mustSucceed(t, c.stop(syscall.SIGTERM))

	c = startDev(t, folder)
	c.expectLevel(1)
	c.follow(c.advice())
	c.expectLevel(highestLevel)
	mustSucceed(t, c.stop(syscall.SIGTERM))

	c = startDev(t, folder, "DEMSD_LEVEL=1")
	c.expectNoUpgradeDue()
	expectIn(&c.members)
}

func (c *devCluster) expectNoUpgradeDue() {
	c.t.Helper()
	c.expectLevel(highestLevel)
	if strings.Contains(c.errors(), "upgrade") {
		c.t.Errorf("no upgrade is due, but dev says:\n%s", c.errors())
	}
}
