package timeline

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// Period returns the times of the first and the last sign of life in h. It disregards a clock that was wrong for a while
// in between. If the clock was wrong at either end, the period is too long rather than too short.
func (h *History) Period() (from, until time.Time) {
	times := h.times()
	if len(times) == 0 {
		return from, until
	}
	until = steadyEnd(times, time.Time.After)
	slices.Reverse(times)
	return steadyEnd(times, time.Time.Before), until
}

// times returns the times of h's own files, in the order of their indexes. They are in whole seconds, like the names of
// backups.
func (h *History) times() (times []time.Time) {
	type sign struct {
		index uint64
		at    time.Time
	}
	var signs []sign
	for _, part := range h.Parts {
		signs = append(signs, sign{part.After + 1, part.From}, sign{part.Last, part.Until})
	}
	for _, backup := range h.Backups {
		if backup.Cluster == h.Cluster {
			signs = append(signs, sign{backup.ID.Index, backup.At})
		}
	}

	slices.SortStableFunc(signs, func(a, b sign) int { return cmp.Compare(a.index, b.index) })
	for _, s := range signs {
		if s.at.UnixMilli() > 0 {
			times = append(times, s.at.UTC().Truncate(time.Second))
		}
	}
	return times
}

// steadyEnd returns the end of the longest subsequence of times that never turns back. The last of times is never
// beyond it.
func steadyEnd(times []time.Time, isBeyond func(a, b time.Time) bool) time.Time {
	var ends []time.Time // ends[i] is the nearest end of any such subsequence of length i+1
	for _, at := range times {
		if i := sort.Search(len(ends), func(i int) bool { return isBeyond(ends[i], at) }); i < len(ends) {
			ends[i] = at
		} else {
			ends = append(ends, at)
		}
	}
	return ends[len(ends)-1]
}
