package quorum

import (
	"testing"

	"dems/cluster"
)

// ConfirmPage combines the nodes' pages of a city log. First is the number of a page's first record, and Total is how
// many records the node has. A page is settled if a majority has sent exactly the same, so that no more need be awaited.

// The total does not depend on where a page begins.
func TestTotalOfPagesBeyondTheEnd(t *testing.T) {
	end := &cluster.CityLogPage{First: 9, Total: 4}
	page, settled := ConfirmPage([]*cluster.CityLogPage{end, end}, end.First, Majority(3))
	if page.First != 9 || page.Total != 4 || len(page.Records) != 0 || !settled {
		t.Errorf("%+v, settled %v; want no records of 4", page, settled)
	}
	// A client that has read 4 records asks for the next page. A node that has only 1 must not lower the total.
	lagging := &cluster.CityLogPage{First: 4, Total: 1}
	page, _ = ConfirmPage([]*cluster.CityLogPage{lagging, end}, lagging.First, Majority(3))
	if page.Total != 4 {
		t.Errorf("%+v: want the 4 that were there before a lagging node was asked", page)
	}
}

// The total is never lower than the number of records that a majority has.
func TestRecordsCountInTheTotal(t *testing.T) {
	records := []byte("{}\n{}\n") // two records, although low claims a total of one
	low, high := &cluster.CityLogPage{Total: 1, Records: records}, &cluster.CityLogPage{Total: 2, Records: records}
	if page, settled := ConfirmPage([]*cluster.CityLogPage{low, high}, low.First, Majority(3)); page.Total != 2 || settled {
		t.Errorf("%+v, settled %v; want a total of 2 until a node reports more", page, settled)
	}
}

// One node's low total must not override the majority's. A client that reads page after page would stop too early.
func TestPageWaitsForTheTotal(t *testing.T) {
	records := []byte("{}\n{}\n") // two records, although low claims a total of one
	low, high := &cluster.CityLogPage{Total: 1, Records: records}, &cluster.CityLogPage{Total: 4000, Records: records}
	if page, settled := ConfirmPage([]*cluster.CityLogPage{low, high, high}, low.First, Majority(3)); page.Total != 4000 || !settled {
		t.Errorf("%+v, settled %v; want a total of 4000", page, settled)
	}
}
