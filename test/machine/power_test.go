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
	"dems/internal/stored/durable"
	"dems/node/repair"
	"dems/node/storage"
	"dems/test/internal/harness"
	"dems/test/testscale"
)

// lastWriteOnly makes CheckAcknowledged check one write of each client: the last, which a power cut loses first.
const lastWriteOnly = 1

// frequentSnapshots keeps nodes busy with taking, sending and deleting snapshots.
var frequentSnapshots = []string{"DEMSD_SNAPSHOT_INTERVAL=20ms", "DEMSD_SNAPSHOT_THRESHOLD=8", "DEMSD_TRAILING_LOGS=4"}

// TestPowerLossUnderLoad cuts the power of the whole cluster. The leader stays down at first, so the
// followers' disks must have everything that was acknowledged.
func TestPowerLossUnderLoad(t *testing.T) {
	t.Parallel()
	c := newPowerCluster(t)
	c.bootstrap()

	for range testscale.Of(1, 20) {
		c.startLoad()
		leader := c.LeaderNow()
		c.cutAllPower()
		harness.MustSucceed(t, c.powerOn(c.nodesBut(leader)...))
		harness.MustSucceed(t, c.load.CheckAcknowledged(lastWriteOnly))
		c.expectRecovery()
	}
	c.ExpectNoAccusations()
}

// TestPowerLossDuringSnapshots cuts the power of a follower, and then that of the whole cluster while
// the follower catches up from a snapshot and the others take theirs.
func TestPowerLossDuringSnapshots(t *testing.T) {
	t.Parallel()
	c := newPowerCluster(t, frequentSnapshots...)
	c.bootstrap()

	for range testscale.Of(1, 30) {
		lagging := c.Follower()
		c.startLoad()
		c.CutPower(lagging)
		c.load.WaitFor(1500) // so the others discard the entries that it would need
		c.waitSnapshot(c.nodesBut(lagging)[0], completeSnapshot)

		c.Start(lagging)
		c.waitSnapshot(lagging, anySnapshot)
		c.WaitFlushes(lagging, rand.IntN(16)) // a random moment while it installs the snapshot
		c.cutAllPower()
		c.expectRecovery()
	}
	c.ExpectNoAccusations()
}

// TestPowerLossDuringFounding cuts the power during the first writes of a new cluster.
func TestPowerLossDuringFounding(t *testing.T) {
	t.Parallel()
	const flushesOfFounding = 80 // enough to set the feature level and write topology.json
	for _, flushes := range rand.Perm(flushesOfFounding)[:testscale.Of(1, flushesOfFounding)] {
		t.Run(fmt.Sprint("after flush ", flushes), func(t *testing.T) {
			c := newPowerCluster(t)
			for _, name := range c.Processes() {
				c.Start(name)
			}
			c.WaitFlushes("n3", flushes)
			c.CutPower(c.Processes()...)

			c.bootstrap()
			c.expectRecovery()
			c.ExpectNoAccusations()
		})
	}
}

// TestPowerLossDuringReplacement cuts the power of the whole cluster at the steps of a replacement.
func TestPowerLossDuringReplacement(t *testing.T) {
	t.Parallel()
	for _, step := range testscale.Of([]string{"empty-log", "voter-added"}, slices.Concat(repair.Steps, storage.Steps)) {
		t.Run(step, func(t *testing.T) {
			points := harness.Failpoints{Dir: t.TempDir()}
			c := newPowerCluster(t, append([]string{"DEMSD_FAILPOINTS=" + points.Dir}, frequentSnapshots...)...)
			c.bootstrap()
			c.startLoad()

			victim := c.LeaderNow() // only a leader takes every step
			points.Arm(t, step)
			c.Replace(victim)
			points.WaitReached(t, step)
			c.cutAllPower()
			points.Disarm(t)

			harness.MustSucceed(t, c.powerOn(c.Nodes...))
			const sinceStart = 0 // a log index
			c.WaitIncident("readdition", victim, sinceStart, harness.ReadyDeadline)
			c.expectRecovery()
			c.ExpectOnlyReplaced(victim, sinceStart)
		})
	}
}

// TestPowerLossDuringSweep cuts the power of the whole cluster while a node replaces its raft.db, at each step.
func TestPowerLossDuringSweep(t *testing.T) {
	t.Parallel()
	for _, step := range testscale.Of([]string{"rewrite-renamed"}, storage.RewriteSteps) {
		t.Run(step, func(t *testing.T) {
			points := harness.Failpoints{Dir: t.TempDir()}
			// The short interval shortens the turns. Too few entries arrive to make a snapshot due.
			c := newPowerCluster(t, "DEMSD_FAILPOINTS="+points.Dir, "DEMSD_SNAPSHOT_INTERVAL=100ms")
			c.bootstrap()

			// An erasure is overdue when the nodes start again. They leave the file alone while no contact changes.
			for _, name := range c.Nodes {
				disk := c.OpenDisk(name)
				overdue := []byte(`{"incarnation": 1, "oldest": "2020-01-01T00:00:00Z"}`)
				harness.MustSucceed(t, durable.Write(filepath.Join(c.MountPoint(name), "erasure.json"), 0o600, overdue))
				harness.MustSucceed(t, disk.Close())
			}
			c.CutPower(c.Processes()...)
			points.Arm(t, step)
			harness.MustSucceed(t, c.powerOn(c.Nodes...))

			c.load.Start()
			points.WaitReached(t, step)
			c.cutAllPower()
			points.Disarm(t)

			c.expectRecovery()
			c.ExpectNoAccusations()
		})
	}
}

// TestPowerLossAfterRaise cuts the power as soon as a cluster with data of level 1 has taken snapshots at the floor.
// Nothing can then write the city logs of level 1 again.
func TestPowerLossAfterRaise(t *testing.T) {
	t.Parallel()
	c := newPowerCluster(t)
	c.bootstrapAtLevel1()

	c.Environment = append(c.Environment, frequentSnapshots...)
	harness.MustSucceed(t, c.powerOn(c.Nodes...))
	c.cutPowerAfterSnapshots()

	// expectRecovery would reject the responses of level 1, which have fewer fields.
	harness.MustSucceed(t, c.checkRecovery())
	c.WaitEqual(30 * time.Second)
	c.SaveBackup(filepath.Join(t.TempDir(), "backup")) // checks that all history is there, with its digests
	c.ExpectNoAccusations()
}

// powerCluster is a cluster whose nodes have a disk each, and a load that remembers every answer.
type powerCluster struct {
	*harness.ProcessCluster
	load *harness.Traffic
}

func newPowerCluster(t *testing.T, environment ...string) *powerCluster {
	t.Helper()
	if !harness.CanMount() {
		t.Skip("dropping unsynced writes takes a file system for each node, and this machine lets the test mount none")
	}

	environment = append([]string{harness.DefaultElectionTimeout}, environment...)
	processes := &harness.ProcessCluster{
		Cluster: harness.NewCluster(t, t.TempDir(), 3), Environment: environment, Disks: true, Programs: map[string]string{},
	}
	processes.Prepare()
	return &powerCluster{ProcessCluster: processes}
}

func (c *powerCluster) nodesBut(other string) []string {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(name string) bool { return name == other })
}

// bootstrap starts the cluster and adds the events of the load.
func (c *powerCluster) bootstrap() {
	c.T.Helper()
	harness.MustSucceed(c.T, c.powerOn(c.Nodes...))
	c.load = harness.NewKeptTraffic(c.T, harness.TrafficWriters, c.REST())
}

// bootstrapAtLevel1 has the last release sell at level 1, and cuts the power before it takes a snapshot. So the next
// nodes that start have to write the city logs again.
func (c *powerCluster) bootstrapAtLevel1() {
	c.T.Helper()
	environment, released := c.Environment, filepath.Join(harness.ReleasedPrograms(c.T, harness.LastRelease), "demsd")
	c.Environment = []string{harness.DefaultElectionTimeout, "DEMSD_LEVEL=1"}
	for _, name := range c.Processes() {
		c.Programs[name] = released
	}

	c.bootstrap()
	c.startLoad()
	c.cutAllPower()
	c.Environment = environment
	clear(c.Programs)
}

// cutPowerAfterSnapshots starts the load, and cuts the power once every node has taken a snapshot.
func (c *powerCluster) cutPowerAfterSnapshots() {
	c.T.Helper()
	c.startLoad()
	for _, name := range c.Nodes {
		c.waitSnapshot(name, completeSnapshot)
	}
	c.cutAllPower()
}

// startLoad starts the load, which runs until cutAllPower.
func (c *powerCluster) startLoad() {
	c.T.Helper()
	c.load.Start()
	c.load.WaitFor(1000)
}

func (c *powerCluster) cutAllPower() {
	c.T.Helper()
	c.CutPower(c.Processes()...)
	c.load.FinishInOutage() // the requests in flight fail; expectRecovery repeats them
}

// Patterns for the names of snapshots. The name ends in .tmp while a snapshot is written.
const (
	anySnapshot      = "*-*"
	completeSnapshot = "*-*[0-9]"
)

// waitSnapshot waits until a node has a snapshot that it does not have now.
func (c *powerCluster) waitSnapshot(name, pattern string) {
	c.T.Helper()
	harness.MustSucceed(c.T, c.OpenDisk(name).Close())
	list := func() []string {
		found, err := filepath.Glob(filepath.Join(c.MountPoint(name), "snapshots", pattern))
		harness.MustSucceed(c.T, err)
		return found
	}

	before := list()
	isNew := func(snapshot string) bool { return !slices.Contains(before, snapshot) }
	if !harness.PollUntil(harness.ReadyDeadline, func() bool { return slices.ContainsFunc(list(), isNew) }) {
		c.T.Fatalf("%s has no new snapshot", name)
	}
}

// powerOn starts nodes and the front end, unless they run, and waits until those nodes are healthy.
// It returns an error if one of them refuses to start.
func (c *powerCluster) powerOn(nodes ...string) (refusal error) {
	c.T.Helper()
	for _, name := range append([]string{"fe1"}, nodes...) {
		if p := c.Child(name); p == nil || p.HasEnded() {
			c.Start(name)
		}
	}

	harness.Eventually(c.T, harness.ReadyDeadline, fmt.Sprint(nodes, " are healthy"), func() error {
		for _, name := range nodes {
			if c.Child(name).HasEnded() {
				log := harness.Tail(filepath.Join(c.DataDir, name, "log"))
				refusal = fmt.Errorf("%s has ended: %s", name, log[strings.LastIndexByte(log, '\n')+1:])
				return nil
			}
		}

		status, err := c.ClusterStatus()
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
func (c *powerCluster) checkRecovery() error {
	c.T.Helper()
	if err := c.powerOn(c.Nodes...); err != nil {
		return err
	}
	if err := c.load.CheckAcknowledged(lastWriteOnly); err != nil {
		return err
	}
	return c.checkCityLog()
}

// checkCityLog checks that some node's TOR.log has as many records as the snapshots say were written at level 1. A
// restarted node regenerates only the records after its snapshot, and has to fetch earlier ones from another node.
func (c *powerCluster) checkCityLog() error {
	c.T.Helper()
	var counted, kept uint64
	for _, name := range c.Nodes {
		files, err := filepath.Glob(filepath.Join(c.MountPoint(name), "snapshots", completeSnapshot, "state.bin"))
		harness.MustSucceed(c.T, err)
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

	for _, name := range c.Nodes {
		log, _ := os.ReadFile(filepath.Join(c.MountPoint(name), storage.Level1Folder, "TOR.log")) // a missing file has no records
		kept = max(kept, uint64(bytes.Count(log, []byte("\n"))))
	}
	if kept < counted {
		return fmt.Errorf("city log records are lost: a snapshot counts %d, and no node has more than %d", counted, kept)
	}
	return nil
}

// expectRecovery is checkRecovery, followed by a comparison of all bookings, states and city logs.
func (c *powerCluster) expectRecovery() {
	c.T.Helper()
	harness.MustSucceed(c.T, c.checkRecovery())
	c.load.Verify()
	c.load.Wrong.ExpectNone(c.T, "wrong answers")
	c.WaitEqual(30 * time.Second)

	// Each disk is mounted only in its node's namespace. Symbolic links give the comparison the layout that it expects.
	mounted := harness.Cluster{T: c.T, DataDir: c.T.TempDir(), Nodes: c.Nodes}
	for _, name := range c.Nodes {
		harness.MustSucceed(c.T, os.Symlink(c.MountPoint(name), filepath.Join(mounted.DataDir, name)))
	}
	mounted.ExpectEqualCityLogs()
	c.SaveBackup(filepath.Join(c.T.TempDir(), "backup")) // checks that all history is there, with its digests
}
