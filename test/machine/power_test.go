//go:build linux

package machine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/fsm"
	"dems/node/repair"
	"dems/node/storage"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// frequentSnapshots keeps nodes busy with taking, sending and deleting snapshots.
var frequentSnapshots = []string{"DEMSD_SNAPSHOT_INTERVAL=20ms", "DEMSD_SNAPSHOT_THRESHOLD=8", "DEMSD_TRAILING_LOGS=4"}

// TestPowerLossUnderLoad cuts the power of the whole cluster. The leader stays down at first, so the
// followers' disks must have everything that was acknowledged.
func TestPowerLossUnderLoad(t *testing.T) {
	t.Parallel()
	b := newBlackout(t)
	b.found()

	for range testscale.Of(1, 20) {
		b.work()
		leader := b.LeaderNow()
		b.cutAll()
		harness.MustSucceed(t, b.powerOn(b.nodesBut(leader)...))
		harness.MustSucceed(t, b.load.CheckAcknowledged(1))
		b.expectRecovery()
	}
	b.ExpectNoAccusations()
}

// TestPowerLossDuringSnapshots cuts the power of a follower, and then that of the whole cluster while
// the follower catches up from a snapshot and the others take theirs.
func TestPowerLossDuringSnapshots(t *testing.T) {
	t.Parallel()
	b := newBlackout(t, frequentSnapshots...)
	b.found()

	for range testscale.Of(1, 30) {
		lagging := b.Follower()
		b.work()
		b.CutPower(lagging)
		b.load.WaitFor(1500)
		b.waitSnapshot(b.nodesBut(lagging)[0], completeSnapshot)

		b.Start(lagging)
		b.waitSnapshot(lagging, anySnapshot)
		b.WaitFlushes(lagging, rand.IntN(16))
		b.cutAll()
		b.expectRecovery()
	}
	b.ExpectNoAccusations()
}

// TestPowerLossDuringFounding cuts the power during the first writes of a new cluster.
func TestPowerLossDuringFounding(t *testing.T) {
	t.Parallel()
	const flushesOfFounding = 80 // up to the first level and topology.json
	for _, flushes := range rand.Perm(flushesOfFounding)[:testscale.Of(1, flushesOfFounding)] {
		t.Run(fmt.Sprint("after flush ", flushes), func(t *testing.T) {
			b := newBlackout(t)
			for _, name := range b.Processes() {
				b.Start(name)
			}
			b.WaitFlushes("n3", flushes)
			b.CutPower(b.Processes()...)

			b.found()
			b.expectRecovery()
			b.ExpectNoAccusations()
		})
	}
}

// TestPowerLossDuringReplacement cuts the power of the whole cluster at the steps of a replacement.
func TestPowerLossDuringReplacement(t *testing.T) {
	t.Parallel()
	for _, step := range testscale.Of([]string{"empty-log", "voter-added"}, slices.Concat(repair.Steps, storage.Steps)) {
		t.Run(step, func(t *testing.T) {
			points := harness.Failpoints{Dir: t.TempDir()}
			b := newBlackout(t, append([]string{"DEMSD_FAILPOINTS=" + points.Dir}, frequentSnapshots...)...)
			b.found()
			b.work()

			victim := b.LeaderNow() // only a leader takes every step
			points.Arm(t, step)
			b.Replace(victim)
			points.WaitReached(t, step)
			b.cutAll()
			points.Disarm(t)

			harness.MustSucceed(t, b.powerOn(b.Nodes...))
			b.WaitIncident("readdition", victim, 0, harness.ReadyDeadline)
			b.expectRecovery()
			b.ExpectOnlyReplaced(victim, 0)
		})
	}
}

// blackout is a cluster whose nodes have a disk each, and a load that remembers every answer.
type blackout struct {
	*harness.ProcessCluster
	load *harness.Traffic
}

func newBlackout(t *testing.T, environment ...string) *blackout {
	t.Helper()
	if !harness.CanMount() {
		t.Skip("dropping unsynced writes takes a file system for each node, and this machine lets the test mount none")
	}

	c := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 3), Environment: environment, Disks: true, Programs: map[string]string{},
	}
	c.Prepare()
	return &blackout{ProcessCluster: c}
}

func (b *blackout) nodesBut(other string) []string {
	return slices.DeleteFunc(slices.Clone(b.Nodes), func(name string) bool { return name == other })
}

// found starts the cluster and adds the events of the load.
func (b *blackout) found() {
	b.T.Helper()
	harness.MustSucceed(b.T, b.powerOn(b.Nodes...))
	b.load = harness.NewKeptTraffic(b.T, harness.TrafficWriters, b.REST())
}

// work starts the load, which runs until cutAll.
func (b *blackout) work() {
	b.T.Helper()
	b.load.Start()
	b.load.WaitFor(1000)
}

func (b *blackout) cutAll() {
	b.T.Helper()
	b.CutPower(b.Processes()...)
	b.load.FinishInOutage() // the requests in flight fail; expectRecovery repeats them
}

// Patterns for the names of snapshots. The name ends in .tmp while a snapshot is written.
const (
	anySnapshot      = "*-*"
	completeSnapshot = "*-*[0-9]"
)

// waitSnapshot waits until a node has a snapshot that it does not have now.
func (b *blackout) waitSnapshot(name, pattern string) {
	b.T.Helper()
	harness.MustSucceed(b.T, b.OpenDisk(name).Close())
	list := func() []string {
		found, err := filepath.Glob(filepath.Join(b.MountPoint(name), "snapshots", pattern))
		harness.MustSucceed(b.T, err)
		return found
	}

	before := list()
	isNew := func(snapshot string) bool { return !slices.Contains(before, snapshot) }
	if !harness.WatchClosely(harness.ReadyDeadline, func() bool { return slices.ContainsFunc(list(), isNew) }) {
		b.T.Fatalf("%s has no new snapshot", name)
	}
}

// powerOn starts nodes and the front end, unless they run, and waits until those nodes are healthy.
// It returns an error if one of them refuses to start.
func (b *blackout) powerOn(nodes ...string) (refusal error) {
	b.T.Helper()
	for _, name := range append([]string{"fe1"}, nodes...) {
		if p := b.Child(name); p == nil || p.HasEnded() {
			b.Start(name)
		}
	}

	harness.Eventually(b.T, harness.ReadyDeadline, fmt.Sprint(nodes, " are healthy"), func() error {
		for _, name := range nodes {
			if b.Child(name).HasEnded() {
				log := harness.Tail(filepath.Join(b.DataDir, name, "log"))
				refusal = fmt.Errorf("%s has ended: %s", name, log[strings.LastIndexByte(log, '\n')+1:])
				return nil
			}
		}

		status, err := b.ClusterStatus()
		healthy := 0
		for _, n := range status.Nodes {
			if n.State == "healthy" && n.Suffrage == "voter" {
				healthy++
			}
		}
		if healthy < len(nodes) || status.Leader == "" {
			return errors.Join(err, fmt.Errorf("%+v", status))
		}
		return nil
	})
	return refusal
}

// checkRecovery starts all nodes and returns an error if anything is lost.
func (b *blackout) checkRecovery() error {
	b.T.Helper()
	if err := b.powerOn(b.Nodes...); err != nil {
		return err
	}
	if err := b.load.CheckAcknowledged(1); err != nil {
		return err
	}
	return b.checkCityLog()
}

// checkCityLog checks that some node has all level-1 records that the snapshots count. Nodes write the records
// after their snapshot again, and can get earlier ones only from each other.
func (b *blackout) checkCityLog() error {
	b.T.Helper()
	var counted, kept uint64
	for _, name := range b.Nodes {
		files, err := filepath.Glob(filepath.Join(b.MountPoint(name), "snapshots", completeSnapshot, "state.bin"))
		harness.MustSucceed(b.T, err)
		for _, file := range files {
			data, err := os.ReadFile(file)
			if errors.Is(err, os.ErrNotExist) {
				continue // a newer one has replaced it
			}
			state, err := fsm.Restore(bytes.NewReader(data), dems.DefaultCities())
			if err != nil {
				return fmt.Errorf("snapshot %s is damaged: %w", file, err)
			}
			records, _ := state.CityLog(dems.City{'T', 'O', 'R'})
			counted = max(counted, records)
		}
	}

	for _, name := range b.Nodes {
		log, _ := os.ReadFile(filepath.Join(b.MountPoint(name), "logs", "TOR.log")) // a missing file has no records
		kept = max(kept, uint64(bytes.Count(log, []byte("\n"))))
	}
	if kept < counted {
		return fmt.Errorf("city log records are lost: a snapshot counts %d, and no node has more than %d", counted, kept)
	}
	return nil
}

// expectRecovery is checkRecovery, followed by a comparison of all bookings, states and city logs.
func (b *blackout) expectRecovery() {
	b.T.Helper()
	harness.MustSucceed(b.T, b.checkRecovery())
	b.load.Verify()
	b.load.Wrong.ExpectNone(b.T, "wrong answers")
	b.WaitEqual(30 * time.Second)

	mounted := harness.Cluster{T: b.T, DataDir: b.T.TempDir(), Nodes: b.Nodes}
	for _, name := range b.Nodes {
		harness.MustSucceed(b.T, os.Symlink(b.MountPoint(name), filepath.Join(mounted.DataDir, name)))
	}
	mounted.ExpectEqualCityLogs()
	b.SaveBackup(filepath.Join(b.T.TempDir(), "backup")) // checks that all history is there, with its digests
}
