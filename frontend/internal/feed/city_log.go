package feed

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/quorum"
)

const (
	// CityLogPageBytes is how much of a city log is read from each node at once.
	CityLogPageBytes = 256 << 10
	// cityLogPageSegments is the most sealed segments that are fetched for one page. Without the limit, filling a page
	// for a city with few records could take any number of segments.
	cityLogPageSegments = 16
	// PageTimeout is how long a page waits for more nodes after a majority has answered and
	// disagrees.
	PageTimeout = 250 * time.Millisecond
)

// CityLog returns a page of the log of city, starting at record number first.
//
// The front end renders the records from the history. They follow those that the nodes stored as text while the cluster
// was at feature level 1. If the record with the number first was trimmed or lost, the page begins with the next one
// that exists.
func (f *Follower) CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error) {
	if err := f.level.RequireFloor(ctx); err != nil {
		return cluster.CityLogPage{}, err
	}

	history, err := f.fresh(ctx)
	if err != nil {
		return cluster.CityLogPage{}, err
	}

	log := history.cityLog(city)
	if first >= log.level1 {
		return f.renderedRecords(ctx, log, first)
	}

	page, lost, err := f.storedRecords(ctx, city, first)
	switch {
	case lost:
		return f.renderedRecords(ctx, log, first)
	case err != nil || len(page.Records) == 0:
		return cluster.CityLogPage{}, dems.Errorf(cmp.Or(dems.CodeOf(err), dems.Unavailable),
			"The records from before the upgrade cannot be confirmed by a majority of the nodes right now. "+
				"Try again later, or start at record %d.", log.level1)
	}

	page.Total = log.total
	return page, nil
}

// cityHistory says where the records of one city's log are in a history.
type cityHistory struct {
	history *knownHistory
	city    dems.City
	level1  uint64 // how many records the nodes stored at feature level 1; 0 if those were trimmed or lost
	oldest  uint64 // number of the first record in the history
	open    uint64 // number of the first record in the open segment
	total   uint64 // the number that the next record will get
}

func (h *knownHistory) cityLog(city dems.City) *cityHistory {
	log := &cityHistory{history: h, city: city}
	for _, stored := range h.origin.Level1 {
		if stored.City == city && !stored.Gone {
			log.level1 = stored.Records
		}
	}
	for _, records := range h.origin.Logs {
		if records.City == city {
			log.oldest = records.First
		}
	}

	log.open = log.oldest
	if len(h.sealed) > 0 {
		last := h.sealed[len(h.sealed)-1].City(city)
		log.open = last.First + last.Records
	}

	log.total = log.open
	for fact, err := range cluster.Facts(h.tail) {
		if err == nil && fact.InCity(city) {
			log.total++
		}
	}
	return log
}

// renderedRecords returns a page of records, starting at record number first, that are rendered from the history.
func (f *Follower) renderedRecords(ctx context.Context, log *cityHistory, first uint64) (cluster.CityLogPage, error) {
	page := cluster.CityLogPage{First: max(first, log.oldest), Total: log.total}
	sealed := log.history.sealed
	sealed = sealed[sort.Search(len(sealed), func(i int) bool {
		records := sealed[i].City(log.city)
		return records.First+records.Records > page.First
	}):]

	fetched := 0
	for i := range sealed {
		records := sealed[i].City(log.city)
		if records.Records == 0 {
			continue
		}

		cached, err := f.segments.get(ctx, &sealed[i], streamed)
		switch {
		case err == nil:
		case len(page.Records) > 0: // the next page gets the error
			return page, nil
		case dems.CodeOf(err) == dems.Unavailable && ctx.Err() == nil:
			next := records.First + records.Records
			return cluster.CityLogPage{}, dems.Errorf(dems.Unavailable, "No node can provide records %d to %d right now. "+
				"Try again later, or start at record %d. GET /v1/cluster shows whether the nodes have lost them.",
				records.First, next-1, next)
		default:
			return cluster.CityLogPage{}, err
		}

		fetched++
		log.render(&page, cached.facts, records.First)
		if len(page.Records) >= CityLogPageBytes || fetched == cityLogPageSegments {
			return page, nil
		}
	}

	log.render(&page, log.history.tail, log.open)
	return page, nil
}

// render appends to page the records for those of facts that concern the city, from record page.First on, until the
// page is full. number is the record number of the first such fact.
func (l *cityHistory) render(page *cluster.CityLogPage, facts []byte, number uint64) {
	for fact, err := range cluster.Facts(facts) {
		if err != nil || len(page.Records) >= CityLogPageBytes { // the facts have been decoded before, so err is not expected
			return
		}
		if !fact.InCity(l.city) {
			continue
		}

		if number >= page.First {
			page.Records = cluster.AppendCityRecord(page.Records, fact)
		}
		number++
	}
}

// storedRecords returns a page of the records that the nodes stored at feature level 1, starting at record number
// first.
//
// All nodes append the same records in the same order, so of two correct pages, one is a prefix of the other. The
// result is the longest prefix that the pages of a majority share. It may lack the newest records if one node is
// lagging and another does not respond.
//
// lost is true if a majority lacks the record with the number first, and no node that responded has it.
func (f *Follower) storedRecords(
	ctx context.Context, city dems.City, first uint64,
) (confirmed cluster.CityLogPage, lost bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, members.NodeTimeout)
	defer cancel()

	view := f.members.View()
	ask := func(ctx context.Context, n *members.Node) (cluster.CityLogPage, error) {
		return n.Replica.CityLog(ctx, city, first, CityLogPageBytes)
	}

	var pages []*cluster.CityLogPage
	var having, lacking int
	settled := false
	remaining := slices.Clone(view.Voters)
	for n, got := range members.All(ctx, f.workers, view.Voters, ask) {
		switch {
		case len(got.Value.Records) > 0:
			having++
		case got.Err == nil || cluster.KindOf(got.Err) == cluster.NotReady:
			lacking++
		}
		if got.Err == nil {
			pages = append(pages, &got.Value)
		}
		if len(pages) >= view.Majority() {
			confirmed, settled = quorum.ConfirmPage(pages, first, view.Majority())
		}
		if settled {
			break
		}

		// A majority has given a result, which the others can only improve.
		remaining = slices.DeleteFunc(remaining, func(other *members.Node) bool { return other == n })
		if len(pages) >= view.Majority() || lacking >= view.Majority() {
			if !slices.ContainsFunc(remaining, (*members.Node).MayBeRunning) {
				break
			}
			time.AfterFunc(PageTimeout, cancel)
		}
	}

	lost = having == 0 && lacking >= view.Majority()
	switch {
	case settled:
	case len(pages) < view.Majority():
		err = dems.Errorf(dems.Unavailable, "A majority of the nodes could not be reached. Try again later.")
		return cluster.CityLogPage{}, lost, err
	case len(confirmed.Records) == 0 && confirmed.Total > first:
		return cluster.CityLogPage{}, lost, &dems.Error{Code: dems.NoMajority}
	}
	return confirmed, lost, nil
}
