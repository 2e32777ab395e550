package quorum

import (
	"slices"
	"testing"

	"dems/cluster"
)

// Nodes with lower versions are asked again, for higher ones. Wrong nodes may claim versions that do not exist, so they
// are not all asked for the highest one. Sort the versions, and count up to a majority: nodes below that version are
// asked for it, and the others for the next higher one that a node claims. Until a majority has answered, nobody is
// asked.
func TestLaggingVersions(t *testing.T) {
	for name, test := range map[string]struct {
		voters   int
		versions []uint64       // in the order of the nodes
		late     map[int]uint64 // by node number, from 1: the version that it is asked for
	}{
		"one answer":                   {voters: 3, versions: []uint64{5}},
		"two, one may be lagging":      {voters: 3, versions: []uint64{5, 3}, late: map[int]uint64{2: 5}},
		"three, one may be wrong":      {voters: 3, versions: []uint64{9, 5, 3}, late: map[int]uint64{2: 9, 3: 5}},
		"three, two alike":             {voters: 3, versions: []uint64{9, 5, 5}, late: map[int]uint64{2: 9, 3: 9}},
		"two of five":                  {voters: 5, versions: []uint64{9, 5}},
		"three of five":                {voters: 5, versions: []uint64{9, 5, 3}, late: map[int]uint64{2: 9, 3: 9}},
		"four of five, one is missing": {voters: 5, versions: []uint64{9, 5, 3, 2}, late: map[int]uint64{2: 9, 3: 5, 4: 5}},
		"five, two may be wrong":       {voters: 5, versions: []uint64{9, 8, 3, 2, 1}, late: map[int]uint64{2: 9, 3: 8, 4: 3, 5: 3}},
		"one":                          {voters: 1, versions: []uint64{9}},
	} {
		t.Run(name, func(t *testing.T) {
			var tally ReadTally
			for i, version := range test.versions {
				tally.Add(ReadAnswer{Voter: cluster.Incarnation{Node: id(i + 1)}, Answer: cluster.Answer{Version: version}})
			}
			for _, want := range []map[int]uint64{test.late, nil} { // a second call must not repeat the retries
				var got map[int]uint64
				for _, asked := range tally.Lagging(Majority(test.voters)) {
					if got == nil {
						got = map[int]uint64{}
					}
					at := slices.IndexFunc(tally, func(a ReadAnswer) bool { return a.Voter.Node == asked.Node })
					got[at+1] = asked.Version
				}
				equal(t, want, got)
			}
		})
	}
}

// Decide needs a majority with the same version and result. The index that it returns is the lowest that those voters
// have applied, but no lower than the version.
func TestReadDecision(t *testing.T) {
	answer := func(node cluster.NodeID, version uint64, result string, applied uint64) ReadAnswer {
		return ReadAnswer{
			Voter: cluster.Incarnation{Node: node}, Answer: cluster.Answer{Version: version, Result: []byte(result)}, Applied: applied,
		}
	}
	for name, test := range map[string]struct {
		answers  []ReadAnswer
		agreeing int // 0 without a majority
		index    uint64
	}{
		"all agree": {
			answers:  []ReadAnswer{answer("n1", 5, "a", 8), answer("n2", 5, "a", 7), answer("n3", 5, "a", 9)},
			agreeing: 3,
			index:    7,
		},
		"one claims too much": {
			answers: []ReadAnswer{answer("n1", 5, "a", 1<<60), answer("n2", 5, "a", 7)}, agreeing: 2, index: 7,
		},
		"one claims too few":  {answers: []ReadAnswer{answer("n1", 5, "a", 1), answer("n2", 5, "a", 7)}, agreeing: 2, index: 5},
		"another result":      {answers: []ReadAnswer{answer("n1", 5, "b", 9), answer("n2", 5, "a", 7)}, agreeing: 0},
		"another version":     {answers: []ReadAnswer{answer("n1", 6, "a", 9), answer("n2", 5, "a", 7)}, agreeing: 0},
		"the same node twice": {answers: []ReadAnswer{answer("n1", 5, "a", 9), answer("n1", 5, "a", 9)}, agreeing: 0},
	} {
		var tally ReadTally
		for _, a := range test.answers {
			tally.Add(a)
		}
		if _, agreeing, index := tally.Decide(Majority(3)); agreeing != test.agreeing || index != test.index {
			t.Errorf("%s: %d agree at %d, want %d at %d", name, agreeing, index, test.agreeing, test.index)
		}
	}
}
