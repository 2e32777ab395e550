//go:build linux

package test

import (
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/internal/planted"
)

const (
	oldVersion = "before"
	// buildDeadline bounds compiling one program.
	buildDeadline = 5 * time.Minute
)

// buildDemsd builds demsd from a source folder and returns the program. It uses the build flags of
// the other programs here, so that the libraries come from the build cache.
func buildDemsd(t *testing.T, source string, flags ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "demsd")
	runTool(t, source, "go", slices.Concat([]string{"build", "-o", program}, flags, []string{"./cmd/demsd"})...)
	return program
}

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

// TestRollingUpgrade runs a cluster of the release, replaces its nodes by this version one after the
// other, and goes back, under load through a front end of either version. The data folders stay.
// No request fails.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	old := filepath.Join(releasedPrograms(t), "demsd")
	environment := []string{"DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=200", "DEMSD_TRAILING_LOGS=100"}
	c := &processCluster{members: newCluster(t, t.TempDir(), 3), environment: environment, programs: map[string]string{"fe1": old}}
	for _, name := range c.nodes {
		c.programs[name] = old
	}
	c.startAll()
	before, after := newTraffic(t, trafficWriters/2, c.rest()), (*traffic)(nil)
	before.start()
	before.waitFor(2000)
	newer := c.startFrontEnd("fe2") // a front end of this version, while all nodes have the previous one
	after = newTrafficFrom(t, trafficWriters/2, trafficWriters/2, newer.rest())
	after.start()
	after.waitFor(500)
	if versions, err := c.versions(); err != nil || versions["n1"] != oldVersion || versions["fe1"] != oldVersion || versions["fe2"] == oldVersion {
		t.Fatalf("%v, %v: no mixture of versions", versions, err)
	}
	for _, name := range append([]string{c.follower()}, c.nodes...) { // one of them twice: the second time it starts from files of the new version
		c.switchTo(demsd(), name)
		before.waitFor(300)
		after.waitFor(300)
	}

	// On the way back, a node of each version is replaced by two nodes of the other version.
	replace := func(name string) {
		since := c.sequence()
		c.replace(name)
		c.waitIncident("readdition", name, since, readyDeadline)
		c.waitHealthy(readyDeadline)
	}
	c.switchTo(old, "n1")
	replace("n1")
	c.switchTo(old, "n2")
	replace("n3")
	c.switchTo(old, "n3")
	before.waitFor(300)
	after.waitFor(300)

	for _, tr := range []*traffic{before, after} {
		tr.finish()
		tr.verify()
		tr.expectClean()
	}
	c.switchTo(demsd(), "fe1") // alone: its clients use the other front end meanwhile
	newer.waitEqual(20 * time.Second)
	before.verify()
	before.expectClean()
	c.expectSnapshots()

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
