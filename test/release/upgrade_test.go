//go:build linux

package release

import (
	"crypto/rand"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/internal/release"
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

// switchTo stops a process with SIGTERM and starts another demsd in its place.
func switchTo(c *harness.ProcessCluster, program, name string) {
	c.T.Helper()
	c.Programs[name] = program
	c.Restart(name)
	c.WaitHealthy(harness.ReadyDeadline)
	harness.Eventually(c.T, harness.ReadyDeadline, name+" is registered with its version", func() error {
		versions, err := versions(&c.Cluster)
		isOld, wantOld := versions[name] == harness.OldVersion, program != harness.Demsd()
		if err == nil && isOld != wantOld {
			err = errors.New("still " + versions[name])
		}
		return err
	})
}

// newOlderTraffic is like NewTrafficFrom, but doesn't expect the fields that a front end of r lacks.
func newOlderTraffic(t *testing.T, r release.Release, first, writers int, targets ...conformance.REST) *harness.Traffic {
	tr := &harness.Traffic{Every: harness.Pace, T: t, Targets: targets, Run: rand.Text(), Unsent: unsentFields[r.Level]}
	return tr.Prepare(first, writers)
}

// unsentFields are the response fields that a release does not send, by its level.
var unsentFields = map[int][]string{
	1: {"held", "waiting", "holds", "waits", "released", "checkedIn", "ticket", "inside"},
	2: {"checkedIn", "ticket", "inside"},
	3: {"inside"},
}

// rollingUpgrade is a cluster of a release, with a second front end of this version.
type rollingUpgrade struct {
	*harness.ProcessCluster
	from        release.Release
	rounds      int                // how often offerSeat has run
	old         string             // the demsd of the release
	newer       *harness.Cluster   // the same cluster, through the second front end
	steady      []*harness.Traffic // through each front end; none of their requests may fail
	duringCrash *harness.Traffic   // runs while everything is killed
	guests      *guests            // nil if the release has no contacts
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
	if c.from.Level < 2 {
		return
	}

	event := c.offerSeat()
	if c.from.Level >= 3 {
		c.expectMixedSale()
	}
	if c.guests != nil {
		c.guests.expectKnown(&c.Cluster)
		c.guests.expectKnown(c.newer)
	}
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

// upgradeAndRaise upgrades all servers. The raise is refused until the last one runs this version.
func (c *rollingUpgrade) upgradeAndRaise() {
	c.step(func() {
		switchTo(c.ProcessCluster, harness.Demsd(), "n1")
		switchTo(c.ProcessCluster, harness.Demsd(), "n2")
		for _, leader := range []string{"n3", "n1"} { // an old leader, then a new one
			c.Lead(leader)
			expectRaiseBlocked(c.newer, c.from.Level, "node n3 runs version")
		}

		switchTo(c.ProcessCluster, harness.Demsd(), "n3")
		expectRaiseBlocked(c.newer, c.from.Level, "front end fe1")
	})

	switchTo(c.ProcessCluster, harness.Demsd(), "fe1") // without load: its clients have no other front end
	c.step(func() {
		harness.MustSucceed(c.T, c.Child("n2").End(syscall.SIGTERM))
		expectRaiseBlocked(&c.Cluster, c.from.Level, "node n2 does not respond")
		if c.from.Level == 1 {
			harness.ExpectRefusal(c.T, c.Try("city", "add", "VAN", "Vancouver"), exitFailed, "upgrade_required", "cluster upgrade")
		}
		c.Start("n2")
		c.WaitHealthy(harness.ReadyDeadline)
	})

	c.step(func() { c.Demsctl("cluster", "upgrade", "--yes") })
	c.ExpectLevel(harness.HighestLevel)
	c.newer.ExpectLevel(harness.HighestLevel)
}

// upgrade upgrades all servers of a cluster that has the highest level already.
func (c *rollingUpgrade) upgrade() {
	for _, name := range c.Started() {
		if c.Programs[name] == c.old {
			switchTo(c.ProcessCluster, harness.Demsd(), name)
		}
	}
	c.ExpectLevel(c.from.Level)
}

// expectNoAlarm polls /healthz/all of both front ends until stop is called. It leaves out the releases that lack the
// route: the nodes of 0.5.0 sometimes report a false broken_state, and the alarm is right to pass that on.
func (c *rollingUpgrade) expectNoAlarm() (stop func()) {
	if status, _, _ := c.Get("/healthz/all"); status == http.StatusNotFound {
		return func() {}
	}

	stopNewer := c.newer.ExpectNoAlarm()
	stopOlder := c.ExpectNoAlarm()
	return func() {
		stopOlder()
		stopNewer()
	}
}

// TestRollingUpgrade runs a cluster of each release, replaces its nodes by this version one after the
// other, goes back, upgrades again and raises the level if that is due, under load through a front end
// of either version. The data folders stay. No request fails, and no alarm is raised. Mail that the release
// could not send at the start is delivered at the end.
func TestRollingUpgrade(t *testing.T) { harness.EachBuiltRelease(t, upgradeFrom) }

func upgradeFrom(t *testing.T, r release.Release) {
	old := filepath.Join(harness.ReleasedPrograms(t, r), "demsd")
	c := &rollingUpgrade{from: r, old: old, ProcessCluster: &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 3), Environment: append([]string{harness.DefaultElectionTimeout}, harness.ShortLogs...),
		Programs: map[string]string{"n1": old, "n2": old, "n3": old, "fe1": old},
	}}
	oldDemsctl := filepath.Join(harness.ReleasedPrograms(t, r), "demsctl")
	if r.HasContacts() {
		c.guests = newGuests(c.ProcessCluster)
	}
	c.StartAll()
	expectSeatsAndKeysIn := c.SellSeats()

	// The three traffics need separate ranges of writers, each given by its first number and its size.
	const steadyWriters, crashWriters = harness.TrafficWriters / 2, 4
	const firstViaOld, firstViaNew, firstDuringCrash = 0, steadyWriters, 2 * steadyWriters
	viaOld := newOlderTraffic(t, r, firstViaOld, steadyWriters, c.REST())
	viaOld.Start()
	viaOld.WaitFor(2000)
	if c.guests != nil {
		c.guests.store(&c.Cluster, oldDemsctl)
	}

	c.newer = c.AddFrontEnd("fe2")
	c.newer.WaitHealthy(harness.ReadyDeadline)
	stopPolling := c.expectNoAlarm()
	defer stopPolling()
	viaNew := harness.NewTrafficFrom(t, firstViaNew, steadyWriters, c.newer.REST())
	viaOld.Finish()
	c.expectMonitorGetsNoBackup()
	if c.guests != nil { // the new front end accepts a code of the old one, and the old one accepts the resulting token
		c.guests.expectToken(&c.Cluster, c.guests.signIn(&c.Cluster, c.newer, "late@example.org"), http.StatusOK)
	}
	c.steady = []*harness.Traffic{viaOld, viaNew}
	c.duringCrash = newOlderTraffic(t, r, firstDuringCrash, crashWriters, c.REST(), c.newer.REST())
	versions, err := versions(&c.Cluster)
	if err != nil || versions["n1"] != harness.OldVersion || versions["fe1"] != harness.OldVersion || versions["fe2"] == harness.OldVersion {
		t.Fatalf("%v, %v: no mixture of versions", versions, err)
	}

	for _, name := range c.Nodes {
		c.step(func() {
			viaNew.WaitFor(200)
			switchTo(c.ProcessCluster, harness.Demsd(), name)
		})
	}
	c.downgrade()
	expectSnapshots(c.ProcessCluster)
	if r.Level < harness.HighestLevel {
		c.upgradeAndRaise()
		stopPolling()
		expectOldServersRefused(c.ProcessCluster, old)
		if r.Level >= 2 {
			expectDataReportedAsNewer(c.ProcessCluster, harness.ReleasedPrograms(t, r), r.Level)
		}
	} else {
		c.upgrade()
	}

	if c.guests != nil {
		c.guests.expectKnown(&c.Cluster)
		c.guests.expectDelivered(&c.Cluster, oldDemsctl)
	}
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
