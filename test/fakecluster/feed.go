package fakecluster

import (
	"bytes"
	"context"
	"io"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/wait"
)

// pollInterval is how often a request that waits for a change looks for one.
const pollInterval = 10 * time.Millisecond

// Changes implements rest.Cluster. It decodes the whole history after each change, so it suits only
// a few thousand operations.
func (c *Cluster) Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error) {
	deadline := time.Now().Add(query.Wait)
	for {
		page, err := c.page(&query)
		if err != nil || page.Count > 0 || !time.Now().Before(deadline) || !wait.For(ctx, pollInterval) {
			return page, err
		}
		query.Start = frontend.StartAfter
		query.After = page.End
		query.Continues = true
	}
}

func (c *Cluster) page(query *frontend.ChangesQuery) (frontend.ChangePage, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	history, page := c.machine.History(), frontend.ChangePage{Cluster: c.machine.Topology().Cluster}
	if !query.Continues {
		if err := c.failureLocked(); err != nil {
			return page, err
		}
	}

	all, err := c.decoded.changesOf(c.factsLocked())
	if err != nil {
		return page, dems.Errorf(dems.Internal, "The fake cluster cannot read its facts: %v.", err)
	}

	page.After = startOf(query, all, history.Floor)
	if page.After.Compare(history.Floor) < 0 || page.After.Index > c.machine.Index() {
		return page, &dems.Error{Code: dems.HistoryGone}
	}

	fill(&page, query, all)
	return page, nil
}

// factsLocked returns the encoded facts of the whole history.
func (c *Cluster) factsLocked() []byte {
	history := c.machine.History()
	var facts []byte
	for _, segment := range history.Sealed {
		facts = append(facts, c.segments[segment.Number]...)
	}
	return append(facts, history.Tail...)
}

// decodedHistory keeps the changes of the latest page, because pollers ask for the same ones again and again.
type decodedHistory struct {
	facts   []byte
	changes []dems.Change
}

func (d *decodedHistory) changesOf(facts []byte) ([]dems.Change, error) {
	if bytes.Equal(facts, d.facts) {
		return d.changes, nil
	}

	var changes []dems.Change
	for fact, err := range cluster.Facts(facts) {
		if err != nil {
			return nil, err
		}
		if change, changed := fact.Change(); changed {
			changes = append(changes, change)
		}
	}
	*d = decodedHistory{facts: facts, changes: changes}
	return changes, nil
}

// startOf returns the position after which the page of a query begins.
func startOf(query *frontend.ChangesQuery, all []dems.Change, floor dems.Position) dems.Position {
	switch query.Start {
	case frontend.StartAfter:
		return query.After
	case frontend.StartRecent:
		wanted := query.Recent
		for _, change := range slices.Backward(all) {
			if wanted == 0 {
				return change.ID
			}
			if query.Filter.Matches(&change) {
				wanted--
			}
		}
	}
	return floor
}

// fill gives a page that has its beginning the changes that a query asks for.
func fill(page *frontend.ChangePage, query *frontend.ChangesQuery, all []dems.Change) {
	var matching []dems.Change
	page.End = page.After
	for _, change := range all {
		switch {
		case change.ID.Compare(page.After) <= 0:
			continue
		case len(matching) == query.Limit:
			page.More = true
			continue
		case query.Filter.Matches(&change):
			matching = append(matching, change)
		}
		page.End = change.ID
	}

	page.Count = len(matching)
	page.Changes = func(yield func(*dems.Change, error) bool) {
		for i := range matching {
			if !yield(&matching[i], nil) {
				return
			}
		}
	}
}

// Export implements rest.Cluster.
func (c *Cluster) Export(_ context.Context, city dems.City, begin func(frontend.Export) (io.Writer, error)) error {
	c.mu.Lock()
	picture := c.machine.Picture()
	id := c.machine.Topology().Cluster
	err := c.failureLocked()
	c.mu.Unlock()
	if err != nil {
		return err
	}

	var lines []byte
	for line := range picture.Export(city) {
		lines = append(line.AppendJSON(lines), '\n')
	}

	to, err := begin(frontend.Export{
		Cluster: id, Position: picture.LastChange(), Bytes: int64(len(lines)), Agreeing: 3, Asked: 3,
	})
	if err != nil {
		return err
	}

	_, err = to.Write(lines)
	return err
}
