//go:build linux

package test

import (
	"crypto/rand"
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/planted"
	"dems/test/conformance"
	"dems/test/internal/release"
)

const (
	oldVersion = "before"
	// buildDeadline bounds compiling one program.
	buildDeadline = 5 * time.Minute
)

// runTool runs a program that has to succeed, and returns what it wrote to standard output.
func runTool(t *testing.T, folder, name string, arguments ...string) string {
	t.Helper()
	var stdout, stderr strings.Builder
	command := exec.Command(name, arguments...)
	command.Dir, command.Stdout, command.Stderr = folder, &stdout, &stderr
	command.WaitDelay = time.Second
	timer := time.AfterFunc(buildDeadline, func() { _ = command.Process.Kill() })
	defer timer.Stop()
	if err := command.Run(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(command.Args, " "), err, stderr.String())
	}
	return strings.TrimSpace(stdout.String())
}

// versions returns the registered version of each node and front end.
func (c *members) versions() (map[string]string, error) {
	var registry struct {
		Nodes, FrontEnds []struct{ ID, Version string }
	}
	if err := c.decode("/v1/registry", &registry); err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, server := range append(registry.Nodes, registry.FrontEnds...) {
		versions[server.ID] = server.Version
	}
	return versions, nil
}

// switchTo stops a process with SIGTERM and starts another demsd in its place.
func (c *processCluster) switchTo(program, name string) {
	c.t.Helper()
	c.programs[name] = program
	c.restart(name)
	c.waitHealthy(readyDeadline)
	eventually(c.t, readyDeadline, name+" is registered with its version", func() error {
		versions, err := c.versions()
		if err == nil && (versions[name] == oldVersion) == (program == demsd()) {
			err = errors.New("still " + versions[name])
		}
		return err
	})
}

// shortLogs has nodes take snapshots and cut their logs within a short test.
var shortLogs = []string{
	"DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=200", "DEMSD_TRAILING_LOGS=100",
}

// newOlderTraffic is newTrafficFrom for front ends of which one is of a release.
func newOlderTraffic(t *testing.T, r release.Release, first, writers int, targets ...conformance.REST) *traffic {
	tr := &traffic{every: scale(10*time.Millisecond, 0), t: t, targets: targets, run: rand.Text(), unsent: unsentMembers[r.Level]}
	return tr.prepare(first, writers)
}

// unsentMembers are the members of answers that a release does not send, by its level.
var unsentMembers = map[int][]string{
	1: {"held", "waiting", "holds", "waits", "released", "checkedIn", "ticket"},
	2: {"checkedIn", "ticket"},
}

// dropMembers removes some members from all objects of an answer.
func dropMembers(body any, names []string) {
	switch body := body.(type) {
	case map[string]any:
		for _, name := range names {
			delete(body, name)
		}
		for _, value := range body {
			dropMembers(value, names)
		}
	case []any:
		for _, value := range body {
			dropMembers(value, names)
		}
	}
}

// rollingUpgrade is a cluster of a release, with a second front end of this version.
type rollingUpgrade struct {
	*processCluster
	from   release.Release
	rounds int        // of expectMixedBoxOffice
	old    string     // the demsd of the release
	newer  *members   // as clients of the second front end see them
	steady []*traffic // through each front end; none of their requests may fail
	struck *traffic   // runs while everything is killed
}

// step does something under load. Then it kills all processes with requests in flight, and checks
// that no acknowledged request is lost.
func (c *rollingUpgrade) step(do func()) {
	c.t.Helper()
	for _, tr := range c.steady {
		tr.start()
	}
	do()
	if c.from.Level >= 2 {
		c.expectMixedBoxOffice()
	}
	if c.from.Level >= 3 {
		c.expectMixedSale()
	}
	for _, tr := range c.steady {
		tr.waitFor(300)
		tr.finish()
	}

	c.struck.start()
	c.struck.waitFor(50)
	c.crash()
	c.newer.waitHealthy(readyDeadline)
	c.struck.finish()

	c.struck.verify()
	c.struck.wrong.expectNone(c.t, "wrong answers around the crash")
	for _, tr := range c.steady {
		tr.verify()
		tr.expectClean()
	}
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// goBack returns to the release. A node of each version is replaced by two nodes of the other one.
func (c *rollingUpgrade) goBack() {
	replace := func(name string) {
		since := c.sequence()
		c.replace(name)
		c.waitIncident("readdition", name, since, readyDeadline)
		c.waitHealthy(readyDeadline)
	}

	c.step(func() {
		c.switchTo(c.old, "n1")
		replace("n1")
	})
	c.step(func() {
		c.switchTo(c.old, "n2")
		replace("n3")
	})
	c.step(func() { c.switchTo(c.old, "n3") })
}

// upgradeAndRaise upgrades all servers. The raise is refused until the last one runs this version.
func (c *rollingUpgrade) upgradeAndRaise() {
	c.step(func() {
		c.switchTo(demsd(), "n1")
		c.switchTo(demsd(), "n2")
		for _, leader := range []string{"n3", "n1"} {
			c.lead(leader)
			c.newer.expectBlocked(c.from.Level, "node n3 runs version")
		}

		c.switchTo(demsd(), "n3")
		c.newer.expectBlocked(c.from.Level, "front end fe1")
	})

	c.switchTo(demsd(), "fe1") // without load: its clients have no other front end
	c.step(func() {
		mustSucceed(c.t, c.child("n2").end(syscall.SIGTERM))
		c.expectBlocked(c.from.Level, "node n2 does not answer")
		if c.from.Level == 1 {
			expectRefusal(c.t, c.try("city", "add", "VAN", "Vancouver"), 1, "upgrade_required", "cluster upgrade")
		}
		c.start("n2")
		c.waitHealthy(readyDeadline)
	})

	c.step(func() { c.demsctl("cluster", "upgrade", "--yes") })
	c.expectLevel(highestLevel)
	c.newer.expectLevel(highestLevel)
}

// upgrade upgrades all servers of a cluster that has the highest level already.
func (c *rollingUpgrade) upgrade() {
	for _, name := range c.started() {
		if c.programs[name] == c.old {
			c.switchTo(demsd(), name)
		}
	}
	c.expectLevel(c.from.Level)
}

// TestRollingUpgrade runs a cluster of each release, replaces its nodes by this version one after the
// other, goes back, upgrades again and raises the level if that is due, under load through a front end
// of either version. The data folders stay. No request fails.
func TestRollingUpgrade(t *testing.T) { eachRelease(t, upgradeFrom) }

func upgradeFrom(t *testing.T, r release.Release) {
	old := filepath.Join(releasedPrograms(t, r), "demsd")
	c := &rollingUpgrade{from: r, old: old, processCluster: &processCluster{
		members: newCluster(t, t.TempDir(), 3), environment: shortLogs,
		programs: map[string]string{"n1": old, "n2": old, "n3": old, "fe1": old},
	}}
	c.startAll()
	expectSeatsAndKeysIn := c.sellSeats()
	before := newOlderTraffic(t, r, 0, trafficWriters/2, c.rest())
	before.start()
	before.waitFor(2000)

	c.newer = c.addFrontEnd("fe2")
	c.newer.waitHealthy(readyDeadline)
	after := newTrafficFrom(t, trafficWriters/2, trafficWriters/2, c.newer.rest())
	before.finish()
	c.steady = []*traffic{before, after}
	c.struck = newOlderTraffic(t, r, trafficWriters, 4, c.rest(), c.newer.rest())
	versions, err := c.versions()
	if err != nil || versions["n1"] != oldVersion || versions["fe1"] != oldVersion || versions["fe2"] == oldVersion {
		t.Fatalf("%v, %v: no mixture of versions", versions, err)
	}

	for _, name := range c.nodes {
		c.step(func() {
			after.waitFor(200)
			c.switchTo(demsd(), name)
		})
	}
	c.goBack()
	c.expectSnapshots()
	if r.Level < highestLevel {
		c.upgradeAndRaise()
		c.expectOldServersRefused(old)
		if r.Level >= 2 {
			c.expectCalledNewer(releasedPrograms(t, r))
		}
	} else {
		c.upgrade()
	}

	expectSeatsAndKeysIn(&c.members)
	runTool(t, "", "env", "DEMS_KEY="+c.tokenKey(), filepath.Join(releasedPrograms(t, r), "demsctl"),
		"--endpoint", c.url, "--log-dir", c.dataDir, "--user", "OTWC0777", "book", "TORM100519", "seminar")
	if seats := c.soldSeats(); !strings.Contains(seats, "OTWC0777") {
		t.Errorf("the booking of the old demsctl is missing: %s", seats)
	}
	c.waitEqual(20 * time.Second)

	all, err := c.incidents(0)
	mustSucceed(t, err)
	var got []string
	for _, i := range accusations(all) {
		got = append(got, i.Kind+" "+i.Node)
	}
	want := []string{"conviction n1", "removal n1", "readdition n1", "conviction n3", "removal n3", "readdition n3"}
	if !slices.Equal(got, want) {
		t.Errorf("incidents %q, want only those of the two replacements", got)
	}
	t.Logf("%d answers, from the start on to the last process", before.done.Load()+after.done.Load())
}

// expectSnapshots checks that every node has taken snapshots, so that the upgrade covered snapshots
// as well as the log.
func (c *processCluster) expectSnapshots() {
	c.t.Helper()
	for _, name := range c.nodes {
		if found, err := filepath.Glob(filepath.Join(c.dataDir, name, "snapshots", "*-*")); err != nil || len(found) == 0 {
			c.t.Errorf("%s has no snapshot: %v", name, err)
		}
	}
}

// TestWrongVersionIsVotedOut upgrades one node to a version that counts monthly limits incorrectly.
// Clients notice nothing. The node is replaced repeatedly, because every incarnation is wrong,
// until it is quarantined; its results never enter the state. Then the upgrade is reverted.
func TestWrongVersionIsVotedOut(t *testing.T) {
	t.Parallel()
	wrong := plantedDemsd(t)
	c := startProcesses(t, 3, "DEMS_BUG="+string(planted.MonthlyLimit)) // which ordinary programs ignore
	tr := newTraffic(t, trafficWriters, c.rest())
	tr.start()
	tr.waitFor(1000)
	victim := c.leader()
	before := c.sequence()
	c.programs = map[string]string{victim: wrong}
	c.restart(victim)
	c.waitIncident("quarantine", victim, before, 2*time.Minute)
	c.expectOnlyReplaced(victim, before)
	tr.waitFor(500)
	delete(c.programs, victim)
	c.restart(victim)
	c.replace(victim)
	c.waitHealthy(readyDeadline)
	tr.waitFor(500)
	tr.finish()
	tr.verify()
	tr.expectClean()
	c.expectOnlyReplaced(victim, before)
	for _, n := range c.waitEqual(30 * time.Second).Nodes {
		if incarnations := uint64(cluster.MaxReplacementsPerHour + 2); n.ID == victim && n.Incarnation != incarnations || n.ID != victim && n.Incarnation != 1 {
			t.Errorf("%s has incarnation %d", n.ID, n.Incarnation)
		}
	}
	t.Logf("%d answers; the wrong version was replaced %d times and then kept out", tr.done.Load(), cluster.MaxReplacementsPerHour)
}
