package rollback

import (
	"testing"

	"dems/cluster"
	"dems/internal/lineage"
)

// A lineage lists the terms of a node's committed entries. n3 contradicts this node, by claiming that term 1 began at
// another time. n2 doesn't know term 1, and shares its later terms with n3. But it also has this node's last entry, so
// it must not be counted on n3's side.
func TestOneFalseHistoryIsNoMajority(t *testing.T) {
	first, second := lineage.Span{Term: 1, First: 1, Last: 9, Began: 10}, lineage.Span{Term: 2, First: 10, Last: 19, Began: 20}
	third, invented := lineage.Span{Term: 3, First: 20, Last: 29, Began: 30}, lineage.Span{Term: 1, First: 1, Last: 9, Began: 11}

	const majority = 2
	got := compare(lineage.Lineage{first, second}, map[cluster.NodeID]answer{
		"n2": {answered: true, committed: lineage.Lineage{second, third}},
		"n3": {answered: true, committed: lineage.Lineage{invented, second, third}},
	}, leadership{}, majority)
	if got.contradicted || len(got.others) != 1 { // only n3 differs
		t.Errorf("%+v", got)
	}
}
