package node

import (
	"path"
	"strconv"

	"dems/cluster"
	"dems/node/citylog"
	"dems/node/internal/history"
	"dems/node/storage"
)

// gaps returns the parts of the history that this node lacks, for cluster.NodeStatus.
func (s *stateMachine) gaps() (files []string) {
	for _, gap := range s.logs.Gaps() {
		files = append(files, gap.File)
	}
	return append(files, cluster.SegmentGaps(s.segments.Lacking())...)
}

// historyProblems returns the problems of the history that this node lacks.
func (s *stateMachine) historyProblems() (problems []cluster.Problem) {
	isRaised := s.segments.View().Raised != 0
	for _, gap := range s.logs.Gaps() {
		problems = append(problems, level1Problem(gap, isRaised))
	}

	gaps := s.segments.Gaps()
	if len(gaps.Missing) > 0 {
		problems = append(problems, cluster.Problemf(cluster.HistoryMissing,
			"It lacks history and is fetching it from its peers: %s.", describeSegments(gaps.Missing)))
	}
	if len(gaps.Lost) > 0 {
		latest := gaps.Lost[len(gaps.Lost)-1].Latest
		problems = append(problems, cluster.Problemf(cluster.HistoryLost,
			"No node has this history any more: %s, up to %s. Put a copy back, or trim the history.",
			describeSegments(gaps.Lost), latest.UTC().Format("2006-01-02T15:04:05.000Z")))
	}
	return problems
}

func level1Problem(gap citylog.Gap, isRaised bool) cluster.Problem {
	file := path.Join(storage.CityLogFolder, gap.File)
	if isRaised {
		file = path.Join(storage.Level1Folder, gap.File)
	}

	switch {
	case isRaised && gap.Lost:
		return cluster.Problemf(cluster.HistoryLost,
			"No node has all records of %s any more. Put a copy back, or trim the history up to the raise.", file)
	case !isRaised && gap.Lasting:
		return cluster.Problemf(cluster.HistoryMissing, "%s lacks records, and no peer has supplied them. The node "+
			"takes no snapshot; put a copy of the file back, or raise the level.", file)
	}
	return cluster.Problemf(cluster.HistoryMissing, "%s lacks records and is being repaired.", file)
}

// describeSegments names the first of some segments, and counts the rest.
func describeSegments(all []cluster.Segment) string {
	first := path.Join(storage.HistoryFolder, history.Name(all[0]))
	if len(all) == 1 {
		return first
	}
	return first + " and " + strconv.Itoa(len(all)-1) + " more"
}
