package cluster_test

import (
	"slices"
	"testing"

	"dems"
	"dems/cluster"

	"pgregory.net/rapid"
)

// TestGapsCompareAsSets checks that comparing the gaps of two nodes shows whether one has segments that the other
// lacks.
func TestGapsCompareAsSets(t *testing.T) {
	numbers := rapid.SliceOfDistinct(rapid.Uint64Range(1, 12), rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		own, other := numbers.Draw(t, "own"), numbers.Draw(t, "other")
		slices.Sort(own)
		slices.Sort(other)
		others := append(cluster.SegmentGaps(other), "MTL.log")

		want := slices.ContainsFunc(own, func(number uint64) bool { return !slices.Contains(other, number) })
		got := slices.ContainsFunc(cluster.SegmentGaps(own), func(gap string) bool {
			return !cluster.LacksAll(others, gap)
		})
		if got != want || !cluster.LacksAll(others, "MTL.log") || cluster.LacksAll(others, "TOR.log") {
			t.Fatalf("%q against %q: %t", cluster.SegmentGaps(own), others, got)
		}
	})
}

func TestScatteredGapsFitIntoAStatus(t *testing.T) {
	var missing []uint64
	for number := range uint64(1000) {
		missing = append(missing, 2*number+1)
	}

	gaps := cluster.SegmentGaps(missing)
	if len(gaps)+dems.MaxCities > cluster.MaxRegistrations {
		t.Errorf("%d gaps", len(gaps))
	}
	for _, number := range missing {
		if !cluster.LacksAll(gaps, cluster.SegmentGaps([]uint64{number})[0]) {
			t.Fatalf("segment %d is left out", number)
		}
	}
}
