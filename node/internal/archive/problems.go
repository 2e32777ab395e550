package archive

import (
	"path"
	"strconv"
	"time"

	"dems/cluster"
	"dems/node/citylog"
	"dems/node/internal/history"
	"dems/node/storage"
)

// Gaps returns the parts of the history that this node lacks, for cluster.NodeStatus.
func (a *Archive) Gaps() (files []string) {
	for _, gap := range a.logs.Gaps() {
		files = append(files, gap.File)
	}
	return append(files, cluster.SegmentGaps(a.segments.Lacking())...)
}

// Recheck has all segment files verified before the nodes in leaving are removed, and reports whether that is still in
// progress. See history.Store.Recheck.
func (a *Archive) Recheck(leaving []cluster.NodeID) bool { return a.segments.Recheck(leaving) }

// Problems returns the problems HistoryMissing and HistoryLost for the parts of the history that this node lacks.
func (a *Archive) Problems() (problems []cluster.Problem) {
	if a.awaitsDrop() {
		return nil
	}

	kept := a.segments.View().History
	for _, gap := range a.logs.Gaps() {
		problems = append(problems, level1Problem(gap, &kept))
	}

	gaps := a.segments.Gaps()
	if len(gaps.Missing) > 0 {
		problems = append(problems, cluster.Problemf(cluster.HistoryMissing,
			"It is missing part of the history, and is fetching it from the other nodes: %s.", describeSegments(gaps.Missing)))
	}
	if len(gaps.Lost) > 0 {
		problems = append(problems, lostProblem(gaps.Lost, &kept))
	}
	return problems
}

// HindersSnapshots reports whether a gap in the city log records from feature level 1 prevents Raft snapshots. It does
// so only at level 1.
func (a *Archive) HindersSnapshots() bool {
	return len(a.logs.Gaps()) > 0 && !a.segments.View().HasBegun()
}

// lostProblem returns the problem HistoryLost for lost, the segments that no node has, in ascending order. The text
// includes the command that trims them from kept, the current history.
func lostProblem(lost []cluster.Segment, kept *cluster.History) cluster.Problem {
	// A trim deletes segments from the oldest on, and stops at the first one with a fact at or after the given time.
	// The clocks of front ends differ, so an earlier segment can have a later timestamp than the last lost one. The
	// time must be after all of them.
	last := lost[len(lost)-1]
	latest := last.Latest
	for _, earlier := range kept.Sealed {
		if earlier.Number < last.Number && earlier.Latest.After(latest) {
			latest = earlier.Latest
		}
	}

	return cluster.Problemf(cluster.HistoryLost, "No node has this history any more: %s. Restore a copy, "+
		"or delete it and all earlier history with: %s", describeSegments(lost), trimCommand(latest))
}

// trimCommand returns the command that trims the history up to and including latest. It omits --yes, so the command
// first shows what it would delete.
func trimCommand(latest time.Time) string {
	return "demsctl history trim --before " + latest.Add(time.Millisecond).UTC().Format("2006-01-02T15:04:05.000Z")
}

func level1Problem(gap citylog.Gap, kept *cluster.History) cluster.Problem {
	isRaised := kept.HasBegun()
	file := path.Join(storage.CityLogFolder, gap.File)
	if isRaised {
		file = path.Join(storage.Level1Folder, gap.File)
	}

	switch {
	case isRaised && gap.Lost:
		return cluster.Problemf(cluster.HistoryLost, "No node has all records of %s any more. Restore a copy, "+
			"or delete all records from feature level 1 with: %s", file, trimCommand(kept.Level1End))
	case !isRaised && gap.Lasting:
		return cluster.Problemf(cluster.HistoryMissing, "%s is missing records, and no other node has supplied them. "+
			"The node takes no Raft snapshots until you restore a copy of the file or raise the feature level.", file)
	}
	return cluster.Problemf(cluster.HistoryMissing, "%s is missing records and is being repaired.", file)
}

// describeSegments returns the file name of the first segment in all, and the number of the others.
func describeSegments(all []cluster.Segment) string {
	first := path.Join(storage.HistoryFolder, history.Name(all[0]))
	if len(all) == 1 {
		return first
	}
	return first + " and " + strconv.Itoa(len(all)-1) + " more"
}
