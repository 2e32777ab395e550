package frontend

import (
	"context"
	"io"
	"iter"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/feed"
)

// Feed is a Cluster whose changes can be followed. Core implements it. A majority has confirmed
// everything that it returns.
type Feed interface {
	// Changes returns a page of changes. Errors are UpgradeRequired, HistoryGone, Unavailable and
	// NoMajority. With HistoryGone the page has its Cluster.
	Changes(ctx context.Context, query ChangesQuery) (ChangePage, error)
	// Export writes the events of a city, or with the zero City all events, with their bookings, holds and
	// waits: a dems.ExportLine in JSON on each line. It has every write that was acknowledged before the
	// call. It calls begin first, which returns where to write. The export is complete only if Export
	// returns nil. An error of begin or of the writer is returned as it is; others are UpgradeRequired,
	// Unavailable and NoMajority.
	Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error
}

var _ Feed = (*Core)(nil)

// ChangesAtOnce is how many changes a page holds in memory. A longer page is read twice: once to find its
// end, and once while its consumer takes it.
const ChangesAtOnce = feed.ChangesAtOnce

// Start says where a page of changes begins.
type Start uint8

// The starts.
const (
	// StartOldest begins with the oldest change that is kept.
	StartOldest = Start(feed.StartOldest)
	// StartAfter begins after ChangesQuery.After.
	StartAfter = Start(feed.StartAfter)
	// StartRecent begins with the newest ChangesQuery.Recent changes that match; with 0, at the present end.
	StartRecent = Start(feed.StartRecent)
)

// ChangesQuery asks for a page of changes.
type ChangesQuery struct {
	Start  Start
	After  dems.Position
	Check  string // as a page or an export gave it for After; in another history it is HistoryGone. "": none
	Recent int
	Filter dems.ChangeFilter
	Limit  int           // changes; at least 1
	Wait   time.Duration // for a first change, if there is none
	// Continues says that After is the end of a page that this front end has just returned. The page
	// may then lack writes that were acknowledged since, and the nodes are not asked for it.
	Continues bool
}

// ChangePage is successive changes that match a filter.
type ChangePage struct {
	Cluster cluster.ID
	After   dems.Position // where it begins
	End     dems.Position // After of the next page
	// AfterCheck and EndCheck are the ChangesQuery.Check for After and for End.
	AfterCheck, EndCheck string
	Count                int
	// More says that the page ends early: it is full, or a filter has rejected too many changes.
	// Otherwise it reaches beyond every write that was acknowledged before it was asked for.
	More bool
	// Changes yields the changes, which callers must neither change nor keep. It reads them a few at a time,
	// so it can fail like Feed.Changes.
	Changes iter.Seq2[*dems.Change, error]
}

// Export describes an export.
type Export struct {
	Cluster  cluster.ID
	Position dems.Position // the changes after it lead to later states
	Check    string        // the ChangesQuery.Check for Position
	Bytes    int64
	Agreeing int // voters that have the same export
	Asked    int
}

// Changes implements Feed.
func (c *Core) Changes(ctx context.Context, query ChangesQuery) (ChangePage, error) {
	page, err := c.follower.Changes(ctx, feed.Query{
		Start: feed.Start(query.Start), After: query.After, Check: query.Check, Recent: query.Recent,
		Filter: query.Filter, Limit: query.Limit, Wait: query.Wait, Continues: query.Continues,
	})
	return ChangePage(page), err
}

// Export implements Feed.
func (c *Core) Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error {
	return c.follower.Export(ctx, city, func(export feed.Export) (io.Writer, error) { return begin(Export(export)) })
}
