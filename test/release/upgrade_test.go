//go:build linux

package release

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems/test/internal/harness"
)

// versions returns the registered version of each node and front end.
func versions(c *harness.Cluster) (map[string]string, error) {
	var registry struct {
		Nodes, FrontEnds []struct{ ID, Version string }
	}
	if err := c.Decode("/v1/registry", &registry); err != nil {
		return nil, err
	}
	versions := map[string]string{}
	for _, server := range append(registry.Nodes, registry.FrontEnds...) {
		versions[server.ID] = server.Version
	}
	return versions, nil
}

func isReleased(version string) bool { return strings.HasSuffix(version, harness.ReleasedSuffix) }

// clusterOf describes three nodes and a front end that run the given demsd. It starts nothing.
func clusterOf(t *testing.T, demsd string) *harness.ProcessCluster {
	return &harness.ProcessCluster{
		Cluster:  harness.NewCluster(t, t.TempDir(), 3),
		Programs: map[string]string{"n1": demsd, "n2": demsd, "n3": demsd, "fe1": demsd},
	}
}

// switchTo stops a process with SIGTERM and starts another demsd in its place.
func switchTo(c *harness.ProcessCluster, program, name string) {
	c.T.Helper()
	c.Programs[name] = program
	c.Restart(name)
	c.WaitHealthy(harness.ReadyDeadline)
	harness.Eventually(c.T, harness.ReadyDeadline, name+" is registered with its version", func() error {
		versions, err := versions(&c.Cluster)
		isOld, wantOld := isReleased(versions[name]), program != harness.Demsd()
		if err == nil && isOld != wantOld {
			err = errors.New("still " + versions[name])
		}
		return err
	})
}

// rollingUpgrade is a cluster of the last release, with a second front end of this version.
type rollingUpgrade struct {
	*harness.ProcessCluster
	rounds      int                // how often offerSeat has run
	old         string             // the demsd of the release
	newer       *harness.Cluster   // the same cluster, through the second front end
	steady      []*harness.Traffic // through each front end; none of their requests may fail
	duringCrash *harness.Traffic   // runs while everything is killed
	guests      *guests
}

// step does something under load. Then it kills all processes with requests in flight, and checks
// that no acknowledged request is lost.
func (c *rollingUpgrade) step(do func()) {
	c.T.Helper()
	for _, tr := range c.steady {
		tr.Start()
	}
	do()
	c.expectMixedClients()
	for _, tr := range c.steady {
		tr.WaitFor(150) // both run during both waits
	}
	for _, tr := range c.steady {
		tr.Finish()
	}

	c.duringCrash.Start()
	c.duringCrash.WaitFor(50)
	c.Crash()
	c.newer.WaitHealthy(harness.ReadyDeadline)
	c.duringCrash.Finish()

	c.duringCrash.Verify()
	c.duringCrash.Wrong.ExpectNone(c.T, "wrong answers around the crash")
	for _, tr := range c.steady {
		tr.Verify()
		tr.ExpectClean()
	}
	if c.T.Failed() {
		c.T.FailNow()
	}
}

// expectMixedClients uses the features of the release through both front ends.
func (c *rollingUpgrade) expectMixedClients() {
	event := c.offerSeat()
	c.expectMixedSale()
	c.guests.expectKnown(&c.Cluster)
	c.guests.expectKnown(c.newer)
	c.expectOfferExpires(event)
}

// downgrade returns the nodes to the release, one by one. On the way, an old node is replaced and gets its state from
// two new ones, and then a new node from two old ones.
func (c *rollingUpgrade) downgrade() {
	replace := func(name string) {
		since := c.Sequence()
		c.Replace(name)
		c.WaitIncident("readdition", name, since, harness.ReadyDeadline)
		c.WaitHealthy(harness.ReadyDeadline)
	}

	c.step(func() {
		switchTo(c.ProcessCluster, c.old, "n1")
		replace("n1")
	})
	c.step(func() {
		switchTo(c.ProcessCluster, c.old, "n2")
		replace("n3")
	})
	c.step(func() { switchTo(c.ProcessCluster, c.old, "n3") })
}

// upgrade upgrades the nodes under load, and then the first front end.
func (c *rollingUpgrade) upgrade() {
	c.step(func() {
		for _, name := range c.Nodes {
			switchTo(c.ProcessCluster, harness.Demsd(), name)
		}
	})
	switchTo(c.ProcessCluster, harness.Demsd(), "fe1") // without load: its clients have no other front end
	c.ExpectLevel(harness.LastRelease.Level)
}

// expectRaiseBlockedBy checks that the operator cannot raise the level while server runs the release.
func (c *rollingUpgrade) expectRaiseBlockedBy(server string) {
	c.T.Helper()
	harness.ExpectRefusal(c.T, c.newer.Try("cluster", "upgrade", "--yes"), exitFailed, "upgrade_blocked", server)
	c.ExpectLevel(harness.LastRelease.Level)
}

// raise raises the level by hand, under load.
func (c *rollingUpgrade) raise() {
	c.step(func() {
		// A node may still have the connection of a front end that was stopped a moment ago.
		harness.Eventually(c.T, harness.ReadyDeadline, "a raise by hand", func() error {
			if got := c.Try("cluster", "upgrade", "--yes"); got.Status != 0 {
				return fmt.Errorf("%+v", got)
			}
			return nil
		})
	})
	c.ExpectLevel(harness.HighestLevel)
	c.newer.ExpectLevel(harness.HighestLevel)
}

// TestRollingUpgrade runs a cluster of the last release, replaces its nodes by this version one after the other, downgrades
// them, upgrades again, and raises the level, under load through a front end of either version. The data directories
// stay. No request fails, no alarm is raised, and no correct node is accused. Mail that the release could not send at
// the start is delivered at the end.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	old, oldDemsctl := lastReleased(t, "demsd"), lastReleased(t, "demsctl")
	c := &rollingUpgrade{old: old, ProcessCluster: clusterOf(t, old)}
	c.Environment = append([]string{harness.DefaultElectionTimeout}, harness.ShortLogs...)
	c.guests = newGuests(c.ProcessCluster)
	c.StartAll()
	expectSeatsAndKeysIn := c.SellSeats()

	// The three traffics need separate ranges of writers, each given by its first number and its size.
	const steadyWriters, crashWriters = harness.TrafficWriters / 2, 4
	const firstViaOld, firstViaNew, firstDuringCrash = 0, steadyWriters, 2 * steadyWriters
	viaOld := harness.NewTrafficFrom(t, firstViaOld, steadyWriters, c.REST())
	viaOld.Start()
	viaOld.WaitFor(2000)
	c.guests.store(&c.Cluster, oldDemsctl)

	c.newer = c.AddFrontEnd("fe2")
	c.newer.WaitHealthy(harness.ReadyDeadline)
	defer c.ExpectNoAlarm()()
	defer c.newer.ExpectNoAlarm()()
	viaNew := harness.NewTrafficFrom(t, firstViaNew, steadyWriters, c.newer.REST())
	viaOld.Finish()
	c.expectMonitorGetsNoBackup()
	// The new front end accepts a code of the old one, and the old one accepts the resulting token.
	c.guests.expectToken(&c.Cluster, c.guests.signIn(&c.Cluster, c.newer, "late@example.org"), http.StatusOK)
	c.steady = []*harness.Traffic{viaOld, viaNew}
	c.duringCrash = harness.NewTrafficFrom(t, firstDuringCrash, crashWriters, c.REST(), c.newer.REST())
	versions, err := versions(&c.Cluster)
	if err != nil || !isReleased(versions["n1"]) || !isReleased(versions["fe1"]) || isReleased(versions["fe2"]) {
		t.Fatalf("%v, %v: no mixture of versions", versions, err)
	}

	for _, name := range c.Nodes {
		c.expectRaiseBlockedBy("node " + name)
		c.step(func() {
			viaNew.WaitFor(200)
			switchTo(c.ProcessCluster, harness.Demsd(), name)
		})
	}
	c.expectRaiseBlockedBy("front end fe1")
	c.downgrade()
	expectSnapshots(c.ProcessCluster)
	c.upgrade()
	c.raise()

	c.guests.expectKnown(&c.Cluster)
	c.guests.expectDelivered(&c.Cluster, oldDemsctl)
	expectSeatsAndKeysIn(&c.Cluster)
	harness.RunTool(t, "", "env", "DEMS_KEY="+c.TokenKey(), oldDemsctl,
		"--endpoint", c.URL, "--log-dir", c.DataDir, "--user", "OTWC0777", "book", "TORM100519", "seminar")
	if seats := c.SoldSeats(); !strings.Contains(seats, "OTWC0777") {
		t.Errorf("the booking of the old demsctl is missing: %s", seats)
	}
	c.WaitEqual(20 * time.Second)

	all, err := c.Incidents(0)
	harness.MustSucceed(t, err)
	var got []string
	for _, i := range harness.Accusations(all) {
		got = append(got, i.Kind+" "+i.Node)
	}
	want := []string{"conviction n1", "removal n1", "readdition n1", "conviction n3", "removal n3", "readdition n3"}
	if !slices.Equal(got, want) {
		t.Errorf("incidents %q, want only those of the two replacements in downgrade", got)
	}
	t.Logf("%d answers, from the start on to the last process", viaOld.Done.Load()+viaNew.Done.Load())
}

// expectSnapshots checks that every node has taken snapshots, so that the upgrade covered snapshots
// as well as the log.
func expectSnapshots(c *harness.ProcessCluster) {
	c.T.Helper()
	for _, name := range c.Nodes {
		if found, err := filepath.Glob(filepath.Join(c.DataDir, name, "snapshots", "*-*")); err != nil || len(found) == 0 {
			c.T.Errorf("%s has no snapshot: %v", name, err)
		}
	}
}

// TestMixedBootstrap creates a cluster in which one node runs the last release. Upgrading that node doesn't change the level.
func TestMixedBootstrap(t *testing.T) {
	t.Parallel()
	c := clusterOf(t, harness.Demsd())
	c.Programs["n2"] = lastReleased(t, "demsd")
	c.StartAll()
	expectSameSeatsIn := c.SellSeats()
	c.ExpectLevel(harness.LastRelease.Level)

	switchTo(c, harness.Demsd(), "n2")
	c.Crash()
	expectSameSeatsIn(&c.Cluster)
	c.ExpectLevel(harness.LastRelease.Level)
	c.ExpectNoAccusations()
}
