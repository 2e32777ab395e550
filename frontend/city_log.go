package frontend

import (
	"context"
	"time"

	"dems"
	"dems/cluster"
	"dems/quorum"
)

const (
	// cityLogPageBytes is how much of a city log is read from each node at once.
	cityLogPageBytes = 256 << 10
	// pageTimeout is how long a page waits for more nodes after a majority has answered and
	// disagrees.
	pageTimeout = 250 * time.Millisecond
)

// CityLog implements Cluster. All nodes append the same records in the same order, so one correct
// node's page begins another's. The result is the longest run of records with which the pages of a
// majority begin. It may lack the newest records if one node is lagging and another does not
// answer.
func (c *Core) CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	view := c.members.view()
	var pages []*cluster.CityLogPage
	var confirmed cluster.CityLogPage
	ask := func(ctx context.Context, n *node) (cluster.CityLogPage, error) {
		return n.replica.CityLog(ctx, city, first, cityLogPageBytes)
	}
	for _, got := range askNodes(ctx, c.workers, view.voters, ask) {
		if got.err != nil {
			continue
		}
		if pages = append(pages, &got.value); len(pages) < view.majority() {
			continue
		}
		var settled bool
		if confirmed, settled = quorum.ConfirmPage(pages, first, view.majority()); settled {
			return confirmed, nil
		}
		time.AfterFunc(pageTimeout, cancel)
	}
	switch {
	case !view.hasVoters() || len(pages) < view.majority():
		return cluster.CityLogPage{}, dems.Errorf(dems.Unavailable,
			"No majority of the nodes answers; try again later.")
	case len(confirmed.Records) == 0 && confirmed.Total > first:
		return cluster.CityLogPage{}, &dems.Error{Code: dems.NoMajority}
	}
	return confirmed, nil
}
