package cluster

import (
	"fmt"
	"slices"
)

const (
	// segmentGap is the format of an element of NodeStatus.Gaps that describes a range of missing history segments.
	// Other nodes parse it, so it must not change.
	segmentGap = "segments %d to %d"
	// maxSegmentGaps is the maximum number of such ranges in a status. NodeStatus.Gaps has a limited length, and must
	// also have room for the log file of every city.
	maxSegmentGaps = 128
)

// SegmentGaps returns the elements of NodeStatus.Gaps for the sealed segments whose numbers are in missing, which must
// be in ascending order. Each element describes a range of consecutive numbers. If that would take more than
// maxSegmentGaps ranges, the last one covers all remaining numbers, and thus includes segments that are not missing.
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

// LacksAll reports whether a node whose NodeStatus.Gaps are gaps lacks all of the history that gap describes. gap is
// one element of another node's Gaps.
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
