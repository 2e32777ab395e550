//go:build linux

package test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/fsm"
	"dems/internal/planted"
	"dems/node/repair"
	"dems/node/storage"
	"dems/test/conformance"
)

// frequentSnapshots keeps nodes busy with taking, sending and deleting snapshots.
var frequentSnapshots = []string{"DEMSD_SNAPSHOT_INTERVAL=20ms", "DEMSD_SNAPSHOT_THRESHOLD=8", "DEMSD_TRAILING_LOGS=4"}

// TestPowerLossUnderLoad cuts the power of the whole cluster. The leader stays down at first, so the
// followers' disks must have everything that was acknowledged.
func TestPowerLossUnderLoad(t *testing.T) {
	t.Parallel()
	b := newBlackout(t)
	b.found()

	for range scale(2, 20) {
		b.work()
		leader := b.leaderNow()
		b.cutAll()
		mustSucceed(t, b.powerOn(b.nodesBut(leader)...))
		mustSucceed(t, b.checkAcknowledged())
		b.expectRecovery()
	}
	b.expectNoAccusations()
}

// TestPowerLossDuringSnapshots cuts the power of a follower, and then that of the whole cluster while
// the follower catches up from a snapshot and the others take theirs.
func TestPowerLossDuringSnapshots(t *testing.T) {
	t.Parallel()
	b := newBlackout(t, frequentSnapshots...)
	b.found()

	for range scale(2, 30) {
		lagging := b.follower()
		b.work()
		b.cutPower(lagging)
		b.load.waitFor(t, 300)
		b.waitSnapshot(b.nodesBut(lagging)[0], completeSnapshot)

		b.start(lagging)
		b.waitSnapshot(lagging, anySnapshot)
		b.waitFlushes(lagging, rand.IntN(16))
		b.cutAll()
		b.expectRecovery()
	}
	b.expectNoAccusations()
}

// TestPowerLossDuringFounding cuts the power during the first writes of a new cluster.
func TestPowerLossDuringFounding(t *testing.T) {
	t.Parallel()
	const flushesOfFounding = 80 // up to the first level and topology.json
	for _, flushes := range rand.Perm(flushesOfFounding)[:scale(2, flushesOfFounding)] {
		t.Run(fmt.Sprint("after flush ", flushes), func(t *testing.T) {
			b := newBlackout(t)
			for _, name := range b.processes() {
				b.start(name)
			}
			b.waitFlushes("n3", flushes)
			b.cutPower(b.processes()...)

			b.found()
			b.expectRecovery()
			b.expectNoAccusations()
		})
	}
}

// TestPowerLossDuringReplacement cuts the power of the whole cluster at the steps of a replacement.
func TestPowerLossDuringReplacement(t *testing.T) {
	t.Parallel()
	for _, step := range scale([]string{"empty-log", "voter-added"}, slices.Concat(repair.Steps, storage.Steps)) {
		t.Run(step, func(t *testing.T) {
			points := failpoints{t.TempDir()}
			b := newBlackout(t, append([]string{"DEMSD_FAILPOINTS=" + points.dir}, frequentSnapshots...)...)
			b.found()
			b.work()

			victim := b.leaderNow() // only a leader takes every step
			points.arm(t, step)
			b.replace(victim)
			points.waitReached(t, step)
			b.cutAll()
			points.disarm(t)

			mustSucceed(t, b.powerOn(b.nodes...))
			b.waitIncident("readdition", victim, 0, readyDeadline)
			b.expectRecovery()
			b.expectOnlyReplaced(victim, 0)
		})
	}
}

// TestPowerLossFindsMissingSyncs shows that the checks above fail for each sync that is left out.
func TestPowerLossFindsMissingSyncs(t *testing.T) {
	t.Parallel()
	findings := map[planted.Bug]string{
		planted.UnsyncedLog:      `acknowledged request is lost|has ended.*raft\.db`,
		planted.UnsyncedSnapshot: `snapshot.* (is damaged|are missing)`,
		planted.UnsyncedCityLog:  `city log records are lost`,
		planted.UnsyncedFile:     `has ended.*node\.json is damaged`,
	}
	for _, bug := range planted.SyncBugs() {
		t.Run(string(bug), func(t *testing.T) {
			// The kernel may write the data of its own accord just before the cut.
			var err error
			for attempt := 0; attempt < 3 && err == nil; attempt++ {
				err = losePowerWith(t, bug)
			}

			finding, known := findings[bug]
			if err == nil || !known || !regexp.MustCompile(finding).MatchString(err.Error()) {
				t.Fatalf("found %v, want %s", err, finding)
			}
			t.Log(err)
		})
	}
}

// losePowerWith returns what the checks find after a cluster with a bug has lost power.
func losePowerWith(t *testing.T, bug planted.Bug) error {
	b := newBlackout(t, "DEMS_BUG="+string(bug))
	defer b.close()
	for _, name := range b.nodes {
		b.programs[name] = plantedDemsd(t)
	}
	if bug != planted.UnsyncedLog {
		b.environment = append(b.environment, frequentSnapshots...)
	}
	if bug == planted.UnsyncedCityLog { // from level 2 on, nothing depends on these files
		b.environment = append(b.environment, "DEMSD_LEVEL=1")
	}
	b.found()

	if bug == planted.UnsyncedLog {
		// Freezing syncs a disk. The nodes can then start again, and only the answers show the loss.
		for _, name := range b.nodes {
			b.freeze(name)()
		}
		b.work()
	} else {
		b.work()
		for _, name := range b.nodes {
			b.waitSnapshot(name, completeSnapshot)
		}
	}

	b.cutAll()
	return b.checkRecovery()
}

// blackout is a cluster whose nodes have a disk each, and a load that remembers every answer.
type blackout struct {
	*processCluster
	load *load
}

func newBlackout(t *testing.T, environment ...string) *blackout {
	t.Helper()
	if !canMount() {
		t.Skip("dropping unsynced writes takes a file system for each node, and this machine lets the test mount none")
	}

	c := &processCluster{
		members: newCluster(t, t.TempDir(), 3), environment: environment, disks: true, programs: map[string]string{},
	}
	c.prepare()
	return &blackout{processCluster: c}
}

func (b *blackout) nodesBut(other string) []string {
	return slices.DeleteFunc(slices.Clone(b.nodes), func(name string) bool { return name == other })
}

// found starts the cluster and adds the events of the load.
func (b *blackout) found() {
	b.t.Helper()
	mustSucceed(b.t, b.powerOn(b.nodes...))
	b.load = newLoad(b)
}

// work starts the load, which runs until cutAll.
func (b *blackout) work() {
	b.t.Helper()
	b.load.start(b.t)
	b.load.waitFor(b.t, 200)
}

func (b *blackout) cutAll() {
	b.t.Helper()
	b.cutPower(b.processes()...)
	_ = b.load.finish() // the requests in flight fail; expectRecovery repeats them
}

// Patterns for the names of snapshots. The name ends in .tmp while a snapshot is written.
const (
	anySnapshot      = "*-*"
	completeSnapshot = "*-*[0-9]"
)

// waitSnapshot waits until a node has a snapshot that it does not have now.
func (b *blackout) waitSnapshot(name, pattern string) {
	b.t.Helper()
	mustSucceed(b.t, b.openDisk(name).Close())
	list := func() []string {
		found, err := filepath.Glob(filepath.Join(b.mountPoint(name), "snapshots", pattern))
		mustSucceed(b.t, err)
		return found
	}

	before := list()
	isNew := func(snapshot string) bool { return !slices.Contains(before, snapshot) }
	if !watchClosely(readyDeadline, func() bool { return slices.ContainsFunc(list(), isNew) }) {
		b.t.Fatalf("%s has no new snapshot", name)
	}
}

// powerOn starts nodes and the front end, unless they run, and waits until those nodes are healthy.
// It returns an error if one of them refuses to start.
func (b *blackout) powerOn(nodes ...string) (refusal error) {
	b.t.Helper()
	for _, name := range append([]string{"fe1"}, nodes...) {
		if p := b.child(name); p == nil || p.hasEnded() {
			b.start(name)
		}
	}

	eventually(b.t, readyDeadline, fmt.Sprint(nodes, " are healthy"), func() error {
		for _, name := range nodes {
			if b.child(name).hasEnded() {
				log := tail(filepath.Join(b.dataDir, name, "log"))
				refusal = fmt.Errorf("%s has ended: %s", name, log[strings.LastIndexByte(log, '\n')+1:])
				return nil
			}
		}

		status, err := b.clusterStatus()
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

// checkAcknowledged repeats each client's last acknowledged request, which a cut log loses first.
// The cluster must remember it at the same index.
func (b *blackout) checkAcknowledged() error {
	b.t.Helper()
	for _, w := range b.load.workers {
		for _, r := range slices.Backward(w.requests) {
			if !r.done {
				continue
			}

			var again conformance.Answer
			eventually(b.t, readyDeadline, "a definite answer", func() (err error) {
				again, err = b.rest().Do(b.t.Context(), r.as, r.operation)
				if again.Status >= 500 {
					return fmt.Errorf("%+v", again)
				}
				return err
			})
			if !again.Replayed || again.Sequence != r.answer.Sequence {
				return fmt.Errorf("an acknowledged request is lost: %v got %+v, and now %+v", r.operation, r.answer, again)
			}
			break
		}
	}
	return nil
}

// checkRecovery starts all nodes and returns an error if anything is lost.
func (b *blackout) checkRecovery() error {
	b.t.Helper()
	if err := b.powerOn(b.nodes...); err != nil {
		return err
	}
	if err := b.checkAcknowledged(); err != nil {
		return err
	}
	return b.checkCityLog()
}

// checkCityLog checks that some node has all level-1 records that the snapshots count. Nodes write the records
// after their snapshot again, and can get earlier ones only from each other.
func (b *blackout) checkCityLog() error {
	b.t.Helper()
	var counted, kept uint64
	for _, name := range b.nodes {
		files, err := filepath.Glob(filepath.Join(b.mountPoint(name), "snapshots", completeSnapshot, "state.bin"))
		mustSucceed(b.t, err)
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

	for _, name := range b.nodes {
		log, _ := os.ReadFile(filepath.Join(b.mountPoint(name), "logs", "TOR.log")) // a missing file has no records
		kept = max(kept, uint64(bytes.Count(log, []byte("\n"))))
	}
	if kept < counted {
		return fmt.Errorf("city log records are lost: a snapshot counts %d, and no node has more than %d", counted, kept)
	}
	return nil
}

// expectRecovery is checkRecovery, followed by a comparison of all bookings, states and city logs.
func (b *blackout) expectRecovery() {
	b.t.Helper()
	mustSucceed(b.t, b.checkRecovery())
	b.load.settle(b.t)
	b.load.verify(b.t)
	b.waitEqual(30 * time.Second)

	mounted := members{t: b.t, dataDir: b.t.TempDir(), nodes: b.nodes}
	for _, name := range b.nodes {
		mustSucceed(b.t, os.Symlink(b.mountPoint(name), filepath.Join(mounted.dataDir, name)))
	}
	mounted.expectEqualCityLogs()
	b.saveBackup(filepath.Join(b.t.TempDir(), "backup")) // checks that all history is there, with its digests
}
