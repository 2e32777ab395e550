//go:build linux

package release

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"dems/test/internal/harness"
	"dems/test/planted"
	"dems/test/testscale"
)

// A raiseStep is a moment during the raise to the floor, at which testdata/killer can kill a node.
type raiseStep struct {
	name string
	// The call of the killer goes before the text anchor in file. In call, STEP stands for the name.
	file, anchor, call string
	// isMarked and isRecorded say whether node.json and topology.json are at the floor by then.
	isMarked, isRecorded bool
	// leaves is a pattern for a file that the killed node's directory must have, or "".
	leaves string
	// The short scale kills all nodes at this step for one level, and only the first node for another.
	allAt, firstAt int
}

const (
	movingLogs     = "level 1's city logs half moved"
	beforeSnapshot = "before the next snapshot"
	afterSnapshot  = "after the next snapshot"
)

// raiseSteps are in the order in which a node passes them. It writes node.json before it stores the entry, so no node can
// have applied the raise without that.
var raiseSteps = []raiseStep{
	{
		name: "before the proposal", allAt: 2,
		file: "node/internal/changes/changer.go", anchor: "_, err := c.Log.Propose(ctx,", call: "killer.AtLevel(STEP, change.Level)",
	},
	{
		name: "marked but not stored", isMarked: true, allAt: 3,
		file: "node/storage/log.go", anchor: "l.noteRaise(raiseIn(entry))", call: "killer.AtRaise(STEP, entry.Data)",
	},
	{
		name: "stored but not committed", isMarked: true, allAt: 4, firstAt: 1,
		file: "node/storage/log.go", anchor: "l.deletion.stored(entries)", call: "for _, e := range entries { killer.AtRaise(STEP, e.Data) }",
	},
	{
		name: "committed but not applied", isMarked: true, allAt: 7,
		file: "node/internal/state/applier.go", anchor: "applied, err := a.applyOne(entry)", call: "killer.AtRaise(STEP, entry.Data)",
	},
	{
		name: "applied but not recorded", isMarked: true, allAt: 8,
		file: "node/internal/state/applier.go", anchor: "if err := a.KeepTopology(topology)", call: "killer.AtLevel(STEP, topology.Level)",
	},
	{
		name: movingLogs, isMarked: true, isRecorded: true, leaves: "logs/OTW.index", allAt: 1,
		file: "node/citylog/move.go", anchor: "if err := moveFile(filepath.Join(from, name),", call: `if name == "OTW.index" { killer.At(STEP) }`,
	},
	{
		name: beforeSnapshot, isMarked: true, isRecorded: true, leaves: "snapshots/*.tmp", allAt: 6,
		file: "node/storage/snapshots.go", anchor: "if err := s.SnapshotSink.Close();", call: "killer.AtLevel(STEP, s.head.level())",
	},
	{
		name: afterSnapshot, isMarked: true, isRecorded: true, allAt: 9,
		file: "node/storage/snapshots.go", anchor: "return s.report(s.snapshots.commit(s.ID()))", call: "killer.AtLevel(STEP, s.head.level())",
	},
}

// killableDemsd returns a demsd that calls the killer at all raiseSteps.
func killableDemsd(t *testing.T) string {
	var edits []planted.Edit
	for _, step := range raiseSteps {
		if imported := planted.Import(step.file, "dems/test/release/testdata/killer"); !slices.Contains(edits, imported) {
			edits = append(edits, imported)
		}
		call := strings.ReplaceAll(step.call, "STEP", strconv.Quote(step.name))
		edits = append(edits, planted.Edit{File: step.file, Old: step.anchor, New: call + "; " + step.anchor})
	}
	return harness.DemsdWith(t, edits...)
}

// runKills runs a subtest for each step of the raise and each way to be killed there.
func runKills(t *testing.T, data storedData, want view) {
	for _, step := range raiseSteps {
		if data.Level >= floor || step.name == movingLogs && data.Level > 1 {
			continue
		}
		if isChosen(data.Release, step.allAt) {
			runInParallel(t, "all killed "+step.name, func(t *testing.T) { testKill(t, data, want, step, true) })
		}
		if len(data.nodes) > 1 && (testscale.Full || step.firstAt == data.Level) {
			runInParallel(t, "one killed "+step.name, func(t *testing.T) { testKill(t, data, want, step, false) })
		}
	}
}

// testKill kills the first node that reaches step. If killsAll, no other node gets past the step, and all processes are
// killed and started again. Otherwise the others must finish the raise before that node returns.
func testKill(t *testing.T, data storedData, want view, step raiseStep, killsAll bool) {
	c, marks := newOpening(t, data, want), t.TempDir()
	c.Use(killableDemsd(t))
	for _, name := range c.Processes() {
		mark := filepath.Join(marks, "any")
		if killsAll {
			mark = filepath.Join(marks, name)
		}
		c.Environment = []string{"KILL_AT=" + step.name, "KILL_MARK=" + mark}
		if step.name == beforeSnapshot || step.name == afterSnapshot {
			c.Environment = append(c.Environment, eagerSnapshots...)
		}
		c.Start(name)
	}
	victim := c.awaitKilled()
	if killsAll {
		for _, name := range c.Processes() {
			c.Kill(name)
		}
	} else {
		awaitLevel(&c.Cluster, floor)
	}
	c.expectKilledAt(victim, step)

	// At level 1, the raise gives the cluster its ID. It must stay once any node has recorded it.
	for _, name := range c.Nodes {
		c.id = cmp.Or(c.id, readNodeFiles(c.ProcessCluster, name).Cluster)
	}

	c.Use(harness.Demsd())
	c.Environment = nil
	startAll(c.ProcessCluster)
	c.expectRaised()
	c.expectFrozenSales()
	c.expectSameNodes()
}

// awaitKilled waits until a node has died of SIGKILL, and returns its name.
func (c *opening) awaitKilled() string {
	var at int
	harness.Eventually(c.T, harness.ReadyDeadline, "a node reaches the step", func() error {
		if at = slices.IndexFunc(c.Nodes, func(name string) bool { return c.Child(name).HasEnded() }); at < 0 {
			return errors.New("all nodes are running")
		}
		return nil
	})

	name := c.Nodes[at]
	if state := c.Child(name).Command.ProcessState; state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		c.T.Fatalf("%s was not killed: %v", name, state)
	}
	return name
}

// expectKilledAt checks that the directory of a node is as it must be at step.
func (c *opening) expectKilledAt(name string, step raiseStep) {
	files := readNodeFiles(c.ProcessCluster, name)
	if (files.Format == floor) != step.isMarked || (files.Level == floor) != step.isRecorded {
		c.T.Fatalf("%s was killed with the files %+v", name, files)
	}
	if step.leaves == "" {
		return
	}
	if found, err := filepath.Glob(filepath.Join(c.DataDir, name, step.leaves)); len(found) == 0 {
		c.T.Fatalf("%s was killed without leaving %s (%v)", name, step.leaves, err)
	}
}
