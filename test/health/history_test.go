package health_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node"
)

var toronto = dems.City{'T', 'O', 'R'}

// sealSegment adds a record that is a day later than those before, which seals their segment.
func (h *harness) sealSegment() {
	h.t.Helper()
	h.shift += cluster.SegmentSpan
	h.write(1)
}

// startWithSegments starts the nodes, and gives them three sealed segments of four records each, from three consecutive
// days.
func (h *harness) startWithSegments() {
	h.t.Helper()
	h.shift = -10 * cluster.SegmentSpan // start ten days ago, because each seal advances a day, and nodes reject future times
	h.start()
	for range 3 {
		h.write(3)
		h.sealSegment()
	}

	h.write(3)
	time.Sleep(time.Second)
	if files := h.segments("n1"); len(files) != 3 {
		h.t.Fatalf("the segments are %v", files)
	}
}

func (h *harness) segments(id cluster.NodeID) []string {
	paths, err := filepath.Glob(filepath.Join(h.Dir(id), "history", "*.zst"))
	h.must(err)
	return paths
}

// level1File returns where a node keeps the records that Toronto's city log had when the cluster left level 1.
func (h *harness) level1File(id cluster.NodeID) string {
	return filepath.Join(h.Dir(id), "history", "level1", "TOR.log")
}

// segmentContents returns the content of all segments of a node.
func (h *harness) segmentContents(id cluster.NodeID) (all []string) {
	for _, path := range h.segments(id) {
		data, _ := os.ReadFile(path) // it may have been trimmed just now
		all = append(all, string(data))
	}
	return all
}

func (h *harness) awaitSegments(id cluster.NodeID, want []string) {
	h.t.Helper()
	h.Eventually("the segments of "+string(id), func(context.Context) error {
		if got := h.segmentContents(id); !slices.Equal(got, want) {
			time.Sleep(100 * time.Millisecond) // poll less often than Eventually does
			return fmt.Errorf("it has %v", h.segments(id))
		}
		return nil
	})
}

func (h *harness) change(change cluster.Change) {
	h.t.Helper()
	changed, err := h.core.Change(h.t.Context(), change)
	if err != nil || changed.Code != dems.OK {
		h.t.Fatalf("%+v, %v", changed, err)
	}
}

// trimAll trims the whole history.
func (h *harness) trimAll() {
	h.t.Helper()
	h.change(cluster.Change{Kind: cluster.TrimHistory, Before: time.Now().Add(h.shift + time.Millisecond)})
}

// replace has a node replaced, and waits until it is a voting member again.
func (h *harness) replace(id cluster.NodeID) {
	h.t.Helper()
	before := h.Status(id).Incarnation
	h.must(h.core.Replace(h.t.Context(), id))

	h.Eventually("the next incarnation votes", func(ctx context.Context) error {
		status, _ := h.Node("n1").Status(ctx)
		for _, member := range status.Members {
			if member.ID == id && member.Incarnation > before && member.Suffrage == cluster.Voter {
				return nil
			}
		}
		return fmt.Errorf("%+v", status.Members)
	})
}

// wantSnapshots checks that all nodes take a snapshot.
func (h *harness) wantSnapshots() {
	h.t.Helper()
	pattern := filepath.Join(filepath.Dir(h.Dir("n1")), "n?", "snapshots", "*")
	before, _ := filepath.Glob(pattern)
	h.write(3)
	time.Sleep(time.Second)

	after, _ := filepath.Glob(pattern)
	after = slices.DeleteFunc(after, func(path string) bool { return slices.Contains(before, path) })
	for _, id := range h.IDs() {
		h.wantLine(strings.Join(after, "\n"), h.Dir(id))
	}
}

// shortLog makes nodes take Raft snapshots constantly and discard their log, so that a replay can't rebuild lost files.
func shortLog(config *node.Config) {
	frequentSnapshots(config)
	config.TrailingLogs = 1
}

func TestDamagedSegmentsAreRepaired(t *testing.T) {
	simulate(t, shortLog, func(h *harness) {
		h.startWithSegments()
		want, files := h.segmentContents("n1"), h.segments("n2")

		// The first peer that n2 asks has a damaged copy, too.
		h.must(os.WriteFile(h.segments("n1")[0], []byte(want[1]), 0o600))
		h.must(errors.Join(os.Remove(files[0]), os.Truncate(files[1], 10)))

		// A bit flips, and neither size nor time show it.
		info, err := os.Stat(files[2])
		flipped := []byte(want[2])
		flipped[len(flipped)/2] ^= 1
		h.must(errors.Join(err, os.WriteFile(files[2], flipped, 0o600)))
		h.must(os.Chtimes(files[2], info.ModTime(), info.ModTime()))

		h.awaitSegments("n1", want)
		h.awaitSegments("n2", want)
		h.wantLine(h.Log.Of("n2"), "level=ERROR", "damaged", files[2])
		h.wantMetric("n2", "dems_node_history_fetched_segments_total 3")

		h.StopNode("n3")
		h.must(os.RemoveAll(filepath.Join(h.Dir("n3"), "history")))
		h.StartNode("n3")
		h.awaitSegments("n3", want)
		h.write(1)
		h.wantCompleteCityLogs()
	})
}

func TestCrashLosesNoSegment(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.startWithSegments()
		want := h.segmentContents("n1")

		for _, id := range h.IDs() {
			h.KillNode(id)
			files := h.segments(id)
			// Leave the files as a crash might: missing, not yet renamed, and empty. The Raft log rebuilds them.
			h.must(errors.Join(os.Remove(files[2]), os.Rename(files[1], files[1]+".tmp"), os.Truncate(files[0], 0)))
		}
		for _, id := range h.IDs() {
			h.StartNode(id)
		}

		for _, id := range h.IDs() {
			h.awaitSegments(id, want)
		}
		h.write(1)
		h.wantCompleteCityLogs()
	})
}

func TestReplacedNodeVotesBeforeItHasTheHistory(t *testing.T) {
	simulate(t, shortLog, func(h *harness) {
		h.startWithSegments()
		want := h.segmentContents("n1")

		// Only n2 has the first segment, and it sends wrong ones. n3 would serve its copy until it learns of its removal.
		h.must(h.Node("n2").Inject(h.t.Context(), cluster.Fault{Kind: cluster.WrongResults}))
		h.must(errors.Join(os.Remove(h.segments("n1")[0]), os.Remove(h.segments("n3")[0])))
		h.replace("n3")
		h.awaitStates("healthy history_missing, healthy, healthy history_missing")
		h.wantProblemShown("n3", "history_missing", "history/0000000001-")
		h.wantMetric("n3", "dems_node_history_missing_segments 1")
		if gaps := h.Status("n3").Gaps; !slices.Equal(gaps, cluster.SegmentGaps([]uint64{1})) {
			h.t.Errorf("the gaps are %q", gaps)
		}

		h.must(h.Node("n2").Inject(h.t.Context(), cluster.Fault{Kind: cluster.NoFault}))
		h.awaitSegments("n3", want)
		h.awaitSegments("n1", want)
		h.wantCompleteCityLogs()
	})
}

func TestSegmentLostEverywhere(t *testing.T) {
	const lost = "healthy history_lost"
	simulate(t, shortLog, func(h *harness) {
		h.startWithSegments()
		want, path := h.segmentContents("n1"), h.segments("n1")[0]
		lose := func() {
			for _, id := range h.IDs() {
				h.must(os.Remove(h.segments(id)[0]))
			}
			h.awaitStates(lost + ", " + lost + ", " + lost)
		}

		lose()
		h.wantProblemShown("n2", "history_lost", filepath.Base(path))
		h.wantSnapshots()

		h.must(os.WriteFile(path, []byte(want[0]), 0o600))
		h.awaitSegments("n3", want)
		h.wantCompleteCityLogs()

		// A replaced node's log has what is left.
		lose()
		h.replace("n3")
		h.awaitStates(lost + ", " + lost + ", " + lost)
		if got, all := h.read(h.cityLog("n3")), h.read(h.cityLog("n1")); !strings.HasSuffix(all, got) ||
			strings.Count(got, "\n") != int(h.writes)-4 { // the lost segment had four records
			h.t.Errorf("n3 has\n%s\nof\n%s", got, all)
		}

		h.trimAll()
		h.awaitStates(allHealthy)
	})
}

func TestTrimDeletesSegmentsAndLeavesTheCityLogs(t *testing.T) {
	simulate(t, nil, func(h *harness) {
		h.startWithSegments()
		kept := h.segmentContents("n1")[2:]

		h.StopNode("n3")
		thirdDay := time.Now().Add(h.shift - cluster.SegmentSpan - time.Hour) // an hour before the third segment begins
		h.change(cluster.Change{Kind: cluster.TrimHistory, Before: thirdDay})
		h.awaitSegments("n1", kept)
		h.awaitSegments("n2", kept)

		h.write(2) // n3 learns of these records together with their trim
		h.trimAll()
		h.StartNode("n3")
		for _, id := range h.IDs() {
			h.awaitSegments(id, nil)
		}

		// The replay seals them again.
		h.KillNode("n2")
		h.StartNode("n2")
		h.write(1)
		h.wantCompleteCityLogs()
		h.awaitSegments("n2", nil)
	})
}

func TestCityLogsMayBeRotated(t *testing.T) {
	simulate(t, shortLog, func(h *harness) {
		h.startWithSegments()
		for _, rotate := range []func(path string) error{
			func(path string) error { return os.Rename(path, path+".1") },
			func(path string) error { return os.Truncate(path, 0) },
			func(path string) error { return os.RemoveAll(filepath.Dir(path)) },
		} {
			for _, id := range h.IDs() {
				h.must(rotate(h.cityLog(id)))
			}
			h.KillNode("n2")
			h.StartNode("n2")
			h.wantSnapshots()

			h.awaitStates(allHealthy)
			for _, id := range h.IDs() {
				if log := h.read(h.cityLog(id)); strings.Count(log, "\n") != 3 || log != h.read(h.cityLog("n1")) { // only the three writes of wantSnapshots
					h.t.Fatalf("%s has\n%s", id, log)
				}
			}
		}

		h.replace("n3")
		h.awaitStates(allHealthy)
		time.Sleep(time.Second)
		if log := h.read(h.cityLog("n3")); strings.Count(log, "\n") != int(h.writes) {
			h.t.Errorf("after %d writes the replaced node has\n%s", h.writes, log)
		}
	})
}

func TestLevel1RecordsMoveAtTheRaise(t *testing.T) {
	simulate(t, shortLog, func(h *harness) {
		before := h.startFromLevel1()
		h.KillNode("n2")
		h.write(5)
		h.StartNode("n2")
		h.wantCompleteCityLogs()

		h.replace("n3")
		h.must(os.Truncate(h.level1File("n2"), 100)) // n2 has to fetch the rest from a peer
		h.wantLevel1Records(before)
		if log := h.read(h.cityLog("n3")); !strings.HasPrefix(log, before) {
			h.t.Errorf("the city log of n3 does not begin with the records of level 1:\n%s", log)
		}

		h.trimAll()
		h.wantCompleteCityLogs()
		for _, id := range h.IDs() {
			if _, err := os.Stat(h.level1File(id)); !errors.Is(err, os.ErrNotExist) {
				h.t.Errorf("%s keeps trimmed records: %v", id, err)
			}
		}
	})
}

// n3 has missed the last writes at level 1, and is down during the raise.
func TestRaiseIsLearnedFromASnapshot(t *testing.T) {
	simulate(t, shortLog, func(h *harness) {
		old := h.level1Data()
		old.Write("n3")
		for range 3 {
			old.Do(h.nextWrite())
		}
		old.Write(n1AndN2...)

		h.startAndSettle(n1AndN2...)
		h.write(5)
		time.Sleep(time.Second)

		h.StartNode("n3")
		h.wantLevel1Records(string(old.CityLog(toronto)))
		h.wantLine(h.Log.Of("n3"), "installed a snapshot")
	})
}

func TestRaiseWithoutLevel1Records(t *testing.T) {
	const lost = "healthy history_lost"
	simulate(t, frequentSnapshots, func(h *harness) {
		h.level1Data().Write()
		for _, id := range h.IDs() {
			h.must(os.Truncate(h.cityLog(id), 0))
		}

		h.StartAll()
		h.awaitStates(lost + ", " + lost + ", " + lost)
		h.wantProblemShown("n1", "history_lost", "history/level1/TOR.log")
		h.wantSnapshots()
		if log := h.read(h.cityLog("n2")); strings.Count(log, "\n") != 3 { // only the three writes of wantSnapshots
			h.t.Errorf("n2 has\n%s", log)
		}

		h.trimAll()
		h.awaitStates(allHealthy)
	})
}
