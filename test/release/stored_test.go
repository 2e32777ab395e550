//go:build linux

package release

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"dems/backup"
	"dems/cluster"
	"dems/test/conformance"
	"dems/test/internal/harness"
	"dems/test/internal/release"
	"dems/test/testscale"
)

// These tests open the data that each release has frozen in test/frozen/testdata, and that of the prototype. The cluster
// must raise itself to the floor, show the same as the last release does after a raise by hand, and sell. The customers,
// events and nodes that they expect come from test/frozen/regenerate.sh.
//
// The short scale opens the directories and the backup of every format, and spreads the other cases over the formats. The
// full scale runs every case with every format.

const floor = int(cluster.Floor)

// isChosen reports whether a case runs with r. The short scale runs it only with the first release of each of levels.
func isChosen(r release.Release, levels ...int) bool {
	return testscale.Full || slices.ContainsFunc(levels, func(level int) bool { return r == release.Introducing(level) })
}

// chosenReleases returns the releases for which isChosen is true.
func chosenReleases(levels ...int) []release.Release {
	return slices.DeleteFunc(slices.Clone(release.All), func(r release.Release) bool { return !isChosen(r, levels...) })
}

func runInParallel(t *testing.T, name string, test func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		test(t)
	})
}

// TestStoredDirectories opens the three data directories of each release.
func TestStoredDirectories(t *testing.T) {
	harness.EachRelease(t, func(t *testing.T, r release.Release) {
		data := directoriesOf(r)
		want := referenceView(t, data)

		runInParallel(t, "all nodes", func(t *testing.T) { open(t, data, want).expectWhole() })
		if isChosen(r, 2) {
			runInParallel(t, "leftover flag", func(t *testing.T) { open(t, data, want, "--level", "3").expectWhole() })
		}
		if isChosen(r, 1) {
			runInParallel(t, "late node gets a snapshot", func(t *testing.T) { testMissingNode(t, data, want, true) })
		}
		if isChosen(r, 5) {
			runInParallel(t, "late node gets the log", func(t *testing.T) { testMissingNode(t, data, want, false) })
		}
		runKills(t, data, want)
	})
}

// TestStoredSoleDirectory opens the data directory of a cluster of one node.
func TestStoredSoleDirectory(t *testing.T) {
	harness.EachOf(t, chosenReleases(1, 6), func(t *testing.T, r release.Release) {
		data := soleDirectoryOf(t, r, nil)
		want := referenceView(t, data)
		runInParallel(t, "undisturbed", func(t *testing.T) { open(t, data, want).expectWhole() })
		if testscale.Full {
			runKills(t, data, want)
		}
	})
}

// TestStoredBackups restores the backup of each format.
func TestStoredBackups(t *testing.T) {
	harness.EachOf(t, append([]release.Release{prototype}, release.All...), func(t *testing.T, r release.Release) {
		data := backupOf(r)
		want := testRestored(t, data, isChosen(r, 1, 10))
		if testscale.Full {
			runKills(t, data, want)
		}
	})
}

// TestStoredSurvivor restores a cluster from one data directory of each format. The prototype's can only be opened that way.
func TestStoredSurvivor(t *testing.T) {
	harness.EachOf(t, append([]release.Release{prototype}, release.All...), func(t *testing.T, r release.Release) {
		testRestored(t, survivorOf(r), testscale.Full || r == prototype)
	})
}

// TestStoredLogArchives restores a cluster from the log archive of each release that has one.
func TestStoredLogArchives(t *testing.T) {
	releases := slices.DeleteFunc(slices.Clone(release.All), func(r release.Release) bool { return !r.HasLogArchive() })
	harness.EachOf(t, releases, func(t *testing.T, r release.Release) { testRestored(t, logArchiveOf(r), isChosen(r, 9)) })
}

// testRestored opens data on one node, and also on three if onThreeNodes. It returns what the last release shows.
func testRestored(t *testing.T, data storedData, onThreeNodes bool) (want view) {
	want = referenceView(t, data)
	runInParallel(t, "one node", func(t *testing.T) { open(t, data, want).expectWhole() })
	if onThreeNodes {
		runInParallel(t, "three nodes", func(t *testing.T) { open(t, data.onThreeNodes(), want).expectWhole() })
	}
	return want
}

// TestStoredPrototypeDirectory checks that a node refuses the prototype's directory, and advises what TestStoredSurvivor
// does.
func TestStoredPrototypeDirectory(t *testing.T) {
	t.Parallel()
	files := prototypeFiles(t)
	data := storedData{Release: prototype, nodes: harness.NodeNames(3), write: func(t *testing.T, _, dataDir string, _ []string) {
		harness.RunTool(t, files, "cp", "-a", "killed", filepath.Join(dataDir, "n2"))
	}}
	c := data.prepare(t, harness.Demsd())
	harness.ExpectRefusal(t, c.RunToEnd("n2"), exitFailed, "demsd recover", "demsd restore")
	harness.RunTool(t, files, "diff", "-r", "killed", filepath.Join(c.DataDir, "n2"))
}

// TestStoredLogArchiveContinues lets this version continue a log archive from below the floor. A recovery from the old
// backup then has to replay the raise.
func TestStoredLogArchiveContinues(t *testing.T) {
	t.Parallel()
	r := release.Introducing(floor - 1)
	data, archive := directoriesOf(r), unpacked(t, r, "log-archive.tar.gz")
	c := data.prepare(t, harness.Demsd())
	startAll(c)
	follower := harness.StartChild(t, t.TempDir(), []string{"DEMS_KEY=" + c.TokenKey()},
		harness.Demsctl(), "--endpoint", c.URL, "--log-dir", "none", "snapshot", "follow", filepath.Join(archive, "log"))
	defer follower.Kill()
	c.Must("TORC0100", keyedBooking("TORC0100"))
	sold := c.WaitEqual(harness.ReadyDeadline).Nodes[0].Applied

	var recovered string
	harness.Eventually(t, harness.ReadyDeadline, "an archive with the sale", func() error {
		recovered = filepath.Join(t.TempDir(), "recovered.backup")
		got := harness.RunProgram(t, harness.Demsd(), "recover", "--to", recovered,
			"--backups", filepath.Join(archive, "backups"), "--log", filepath.Join(archive, "log"))
		if got.Status != exitOK || indexOfBackup(t, recovered) < sold {
			return fmt.Errorf("want index %d: %v", sold, got)
		}
		return nil
	})

	restored := restoredFrom(r, func(*testing.T, string) string { return recovered }).prepare(t, harness.Demsd())
	startAll(restored)
	_, want, err := c.Get("/v1/export")
	harness.MustSucceed(t, err)
	if _, got, err := restored.Get("/v1/export"); err != nil || string(got) != string(want) || !strings.Contains(string(got), "TORC0100") {
		t.Errorf("the restored cluster exports\n%s\nwant\n%s\n%v", got, want, err)
	}
}

func indexOfBackup(t *testing.T, path string) uint64 {
	file, err := os.Open(path)
	harness.MustSucceed(t, err)
	defer file.Close()
	reader, err := backup.NewReader(file)
	harness.MustSucceed(t, err)
	return reader.Head().ID.Index
}

// TestStoredEarlierClosings checks that the leader logs the same events that the last release lists before a raise by hand.
// The frozen data has closeWhenOver from level 7 on, and closeAtEnd from level 8 on.
func TestStoredEarlierClosings(t *testing.T) {
	harness.EachOf(t, []release.Release{release.Introducing(7), release.Introducing(8)}, func(t *testing.T, r release.Release) {
		event := regexp.MustCompile(`play/VAN:\w+`)
		var want []string
		data := soleDirectoryOf(t, r, func(c *harness.ProcessCluster) {
			run := func(arguments string) harness.Outcome {
				return harness.RunProgram(t, "env", append([]string{"DEMS_KEY=" + c.TokenKey(), lastReleased(t, "demsctl"),
					"--endpoint", c.URL, "--log-dir", "none"}, strings.Fields(arguments)...)...)
			}
			for id, end := range map[string]string{"evening": "23:00", "midnight": "00:00", "late": "01:00"} {
				if got := run("--user VANM:eve event add play/VAN:" + id + " --capacity 9 --date 2099-06-01 --end-date 2099-06-03 " +
					"--start-time 22:00 --end-time " + end); got.Status != exitOK {
					t.Fatal(got)
				}
			}
			listed := run("cluster upgrade")
			if want = event.FindAllString(listed.Stdout+listed.Stderr, -1); len(want) == 0 || slices.Contains(want, "play/VAN:evening") {
				t.Fatalf("want some of the events to close earlier: %v", listed)
			}
		})

		c := data.prepare(t, harness.Demsd())
		startAll(c)
		awaitLevel(&c.Cluster, floor)
		harness.MustSucceed(t, c.Child("n1").End(syscall.SIGTERM))
		log, err := os.ReadFile(filepath.Join(c.DataDir, "n1", "log"))
		harness.MustSucceed(t, err)
		var got []string
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, "closes the sales of an event earlier") {
				got = append(got, event.FindString(line))
			}
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("the leader has logged the events %q, want %q", got, want)
		}
	})
}

// eagerSnapshots has nodes take a Raft snapshot soon after each entry, and drop the log before it.
var eagerSnapshots = []string{"DEMSD_SNAPSHOT_INTERVAL=200ms", "DEMSD_SNAPSHOT_THRESHOLD=1", "DEMSD_TRAILING_LOGS=1"}

// testMissingNode starts two of three nodes. They must raise the level and sell. The third one then catches up, from a
// Raft snapshot if isCompacted, and otherwise from the log.
func testMissingNode(t *testing.T, data storedData, want view, isCompacted bool) {
	c := newOpening(t, data, want)
	if isCompacted {
		c.Environment = eagerSnapshots
	}
	late, others := c.Nodes[0], c.Nodes[1:]
	for _, name := range append(slices.Clone(others), "fe1") {
		c.Start(name)
	}
	c.expectRaised()
	c.expectFrozenSales()

	if isCompacted {
		for _, name := range others {
			c.awaitSnapshot(name)
		}
	}
	c.Environment = nil
	startAll(c.ProcessCluster)
	c.expectSameNodes()
	if installed := c.Logged([]string{late}, "installed a snapshot from the leader") > 0; installed != isCompacted {
		t.Errorf("%s has installed a snapshot: %t, want %t", late, installed, isCompacted)
	}

	// Without one of the others, every response needs the late node's vote.
	c.Kill(others[0])
	c.Must("TORC0101", keyedBooking("TORC0101"))
	if got := c.CustomersOf("seminar/TORM100530"); len(got) != 8 {
		t.Errorf("booked by %v, want six old customers and two new ones", got)
	}
}

// awaitSnapshot waits until a node has a Raft snapshot of all that it has applied so far.
func (c *opening) awaitSnapshot(name string) {
	status, err := c.ClusterStatus()
	harness.MustSucceed(c.T, err)
	applied := status.Nodes[slices.Index(c.Nodes, name)].Applied
	harness.Eventually(c.T, harness.ReadyDeadline, "a snapshot on "+name, func() error {
		entries, err := os.ReadDir(filepath.Join(c.DataDir, name, "snapshots"))
		for _, entry := range entries {
			var term, index uint64
			if _, err := fmt.Sscanf(entry.Name(), "%d-%d-", &term, &index); err == nil && index >= applied && filepath.Ext(entry.Name()) == "" {
				return nil
			}
		}
		return fmt.Errorf("want index %d: %v, %v", applied, entries, err)
	})
}

// An opening is a cluster of this version on stored data.
type opening struct {
	*harness.ProcessCluster
	data   storedData
	want   view
	before map[string]nodeFiles // of each node, before its first start
	id     string               // the ID that the cluster must keep, or "" if it has none yet
}

func newOpening(t *testing.T, data storedData, want view) *opening {
	c := &opening{ProcessCluster: data.prepare(t, harness.Demsd()), data: data, want: want, before: map[string]nodeFiles{}}
	for _, name := range c.Nodes {
		c.before[name] = readNodeFiles(c.ProcessCluster, name)
	}
	c.id = c.before[c.Nodes[0]].Cluster
	return c
}

// open starts a cluster on data. flags are for its nodes.
func open(t *testing.T, data storedData, want view, flags ...string) *opening {
	c := newOpening(t, data, want)
	c.NodeFlags = flags
	startAll(c.ProcessCluster)
	return c
}

// expectWhole makes all checks. It needs all nodes.
func (c *opening) expectWhole() {
	c.expectRaised()
	c.expectFrozenSales()
	c.expectSameNodes()
	c.expectLaterLevels()
}

// expectRaised checks that the cluster reaches the floor, keeps its ID if it had one, and shows what the last release shows.
func (c *opening) expectRaised() {
	if status := awaitLevel(&c.Cluster, floor); c.id != "" && status.ID != c.id {
		c.T.Errorf("the cluster has the ID %s, want %s", status.ID, c.id)
	}
	expectView(&c.Cluster, c.data, c.want)
}

// expectFrozenSales compares the cluster with what the release has recorded, and books a seat.
func (c *opening) expectFrozenSales() {
	t, r := c.T, c.data.Release
	if r == prototype {
		c.Must("TORC0100", conformance.Operation{"op": "bookEvent", "customerID": "TORC0100", "eventID": "TORE110130", "eventType": "seminar"})
		want := []string{"OTWC0002", "MTLC0009", "TORC0001", "TORC0005", "TORC0100"}
		if got := c.CustomersOf("seminar/TORE110130"); !slices.Equal(got, want) {
			t.Errorf("booked by %v, want %v", got, want)
		}
		return
	}

	if r.Level >= 2 {
		expectReleasedPages(&c.Cluster, r)
		expectReleasedHold(&c.Cluster)
	}
	if r.Level >= 2 && c.data.isCopy && c.id == "" { // otherwise the last release has run it since the restore
		expectNumbersSkipped(&c.Cluster)
	}
	c.Must("TORC0100", keyedBooking("TORC0100"))

	// The first three are in the snapshot, the next three in the log after it, and the last was just made.
	want := []string{"MTLC0005", "OTWC0003", "TORC0004", "OTWC0009", "MTLC0007", "TORC0008", "TORC0100"}
	if got := c.CustomersOf("seminar/TORM100530"); !slices.Equal(got, want) {
		t.Errorf("booked by %v, want %v", got, want)
	}
	// The release has also swapped a booking of MTLC0002 to this event, and revoked the tokens of MTLC0666.
	if got := fmt.Sprint(c.Must("MTLC0002", harness.ScheduleOf("MTLC0002"))); !strings.Contains(got, "OTWA110530") {
		t.Errorf("the swap is lost: %s", got)
	}
	_, revocations, err := c.Get("/v1/revocations")
	if err != nil || !strings.Contains(string(revocations), "MTLC0666") {
		t.Errorf("the revocation is lost: %s, %v", revocations, err)
	}

	saved := c.SaveBackup(filepath.Join(t.TempDir(), "backup"))
	if saved.Records["TOR"] != 12 {
		t.Errorf("city log records %v, want 11 old ones and a new one in TOR", saved.Records)
	}
}

// expectNumbersSkipped checks the first ticket of a restored cluster, which a waiting customer gets when a hold expires.
// It must not have a number that the release's cluster may have issued after the backup.
func expectNumbersSkipped(c *harness.Cluster) {
	var page struct{ Bookings []struct{ Ticket uint64 } }
	c.DecodeAs("OTWM0001", "/v1/events/seminar/OTWM130530/bookings", &page)
	if len(page.Bookings) != 1 || page.Bookings[0].Ticket < 1_000_000 {
		c.T.Errorf("want one ticket with a number above a million: %+v", page.Bookings)
	}
}

// expectSameNodes checks that the nodes have equal states and city logs, that their directories are at the floor, and
// that none was accused or replaced.
func (c *opening) expectSameNodes() {
	t := c.T
	status := c.WaitEqual(harness.ReadyDeadline)
	for _, n := range status.Nodes {
		want := nodeFiles{Format: floor, Level: floor, Cluster: status.ID, Incarnation: cmp.Or(c.before[n.ID].Incarnation, 1)}
		if got := readNodeFiles(c.ProcessCluster, n.ID); got != want || n.Incarnation != want.Incarnation || n.Strikes != 0 {
			t.Errorf("%s has the files %+v and the status %+v, want %+v", n.ID, got, n, want)
		}
	}
	c.ExpectEqualCityLogs()

	incidents, err := c.Incidents(0)
	harness.MustSucceed(t, err)
	for _, incident := range harness.Accusations(incidents) {
		if incident.Time.After(began) {
			t.Errorf("all nodes are correct, but: %v", incident)
		}
	}
}

// expectLaterLevels uses what the release has stored of the levels from 2 on. It must follow expectFrozenSales.
func (c *opening) expectLaterLevels() {
	r, outbox := c.data.Release, "on"
	switch {
	case r.Level < 2:
		return
	case c.data.isCopy:
		outbox = "paused"
		expectCursorOfAnotherCluster(&c.Cluster, r)
	default:
		expectCursorResumes(&c.Cluster, r)
	}
	if r.Level >= 3 {
		expectReleasedTicketsMove(&c.Cluster, r)
	}
	if r.HasContacts() {
		expectReleasedErasures(&c.Cluster)
		expectReleasedMail(c.ProcessCluster, r, outbox)
	}
}
