package cluster

import (
	"fmt"
	"slices"
)

const (
	// segmentGap is the entry of NodeStatus.Gaps for a run of segments.
	segmentGap = "segments %d to %d"
	// maxSegmentGaps bounds the runs in a status, which leaves room for a gap in the log of every city.
	maxSegmentGaps = 128
)

// SegmentGaps returns the entries of NodeStatus.Gaps for a node that lacks some sealed segments, in
// ascending order. If there are too many runs, the last one includes segments that the node has.
func SegmentGaps(missing []uint64) (gaps []string) {
	for len(missing) > 0 {
		count := 1
		for count < len(missing) && missing[count] == missing[count-1]+1 {
			count++
		}
		if len(gaps) == maxSegmentGaps-1 {
			count = len(missing)
		}

		gaps = append(gaps, fmt.Sprintf(segmentGap, missing[0], missing[count-1]))
		missing = missing[count:]
	}
	return gaps
}

// LacksAll reports whether a node with some gaps lacks everything that another node's gap names.
func LacksAll(gaps []string, gap string) bool {
	first, last, isRun := parseSegmentGap(gap)
	if !isRun {
		return slices.Contains(gaps, gap)
	}

	return slices.ContainsFunc(gaps, func(own string) bool {
		ownFirst, ownLast, isRun := parseSegmentGap(own)
		return isRun && ownFirst <= first && last <= ownLast
	})
}

func parseSegmentGap(gap string) (first, last uint64, isRun bool) {
	_, err := fmt.Sscanf(gap, segmentGap, &first, &last)
	return first, last, err == nil
}
