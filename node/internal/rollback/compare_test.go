package rollback

import (
	"testing"

	"dems/cluster"
	"dems/internal/lineage"
)

func TestOneFalseHistoryIsNoMajority(t *testing.T) {
	first, second := lineage.Span{Term: 1, First: 1, Last: 9, Began: 10}, lineage.Span{Term: 2, First: 10, Last: 19, Began: 20}
	third, invented := lineage.Span{Term: 3, First: 20, Last: 29, Began: 30}, lineage.Span{Term: 1, First: 1, Last: 9, Began: 11}

	got := compare(lineage.Lineage{first, second}, map[cluster.NodeID]answer{
		"n2": {answered: true, committed: lineage.Lineage{second, third}},
		"n3": {answered: true, committed: lineage.Lineage{invented, second, third}},
	}, leadership{}, 2)
	if got.contradicted || len(got.others) != 1 {
		t.Errorf("%+v", got)
	}
}
