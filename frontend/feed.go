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

// Feed is a Cluster that serves the change feed and exports. Core implements it. Everything that it returns has been
// confirmed by a majority.
type Feed interface {
	// Changes returns a page of changes. Errors are UpgradeRequired, HistoryGone, Unavailable and NoMajority. With
	// HistoryGone, the Cluster field of the returned page is still set.
	Changes(ctx context.Context, query ChangesQuery) (ChangePage, error)
	// Export writes the events of city, or all events if city is zero, with their bookings, holds and waiting lists.
	// Each line is a dems.ExportLine in JSON. The export includes every write that was acknowledged before the call.
	// Export first calls begin, which returns where to write. The export is complete only if Export returns nil. An
	// error of begin or of the writer is returned as it is; others are UpgradeRequired, Unavailable and NoMajority.
	Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error
}

var _ Feed = (*Core)(nil)

// ChangesAtOnce is the most changes that a page holds in memory. A longer page is read from the history twice: once to
// find its end, and again while the caller iterates over ChangePage.Changes.
const ChangesAtOnce = feed.ChangesAtOnce

// Start says where a page of changes begins.
type Start uint8

// The values of Start.
const (
	// StartOldest begins with the oldest change that is kept.
	StartOldest = Start(feed.StartOldest)
	// StartAfter begins after ChangesQuery.After.
	StartAfter = Start(feed.StartAfter)
	// StartRecent begins with the last ChangesQuery.Recent changes that match the filter. If Recent is 0, it begins at
	// the current end of the feed.
	StartRecent = Start(feed.StartRecent)
)

// ChangesQuery asks for a page of changes.
type ChangesQuery struct {
	Start Start
	After dems.Position // with StartAfter, the page begins after this position
	// Check is the check value that an earlier page or export returned for After, or "" if the caller has none. It
	// shows whether After comes from this cluster's history. If After comes from another cluster, or the cluster has
	// been rolled back since, the query fails with HistoryGone.
	Check  string
	Recent int // with StartRecent, how many existing changes to begin with
	Filter dems.ChangeFilter
	Limit  int           // the most changes to return; at least 1
	Wait   time.Duration // how long to wait for a change if there is none yet
	// Continues is set if After is the end of a page that this front end has just returned. The front end then starts
	// from the history that it already knows, without asking the nodes. The page may therefore lack writes that were
	// acknowledged since.
	Continues bool
	// Frugal is for a consumer within the front end that must not fill its cache, however far behind it is. The page stops
	// after one sealed segment, and AfterCheck identifies only the cluster.
	Frugal bool
}

// ChangePage is a sequence of consecutive changes that match a filter.
type ChangePage struct {
	Cluster cluster.ID
	After   dems.Position // the page begins after this position
	End     dems.Position // the ChangesQuery.After for the next page
	// AfterCheck and EndCheck are the check values of After and End; see ChangesQuery.Check.
	AfterCheck, EndCheck string
	Count                int // how many changes the page has
	// More is set if the page stops before the end of the feed, for example because it is full, or because the filter
	// has skipped as many changes as one request may scan. Otherwise, the page covers every write that was acknowledged
	// before the request.
	More bool
	// Changes yields the changes, which callers must neither modify nor keep. It reads them a few at a time, so it can
	// fail like Feed.Changes.
	Changes iter.Seq2[*dems.Change, error]
	// Restored separates the changes that came from a backup from this cluster's own. It is zero unless the query has
	// StartOldest, and the history reaches back to before the restore.
	Restored dems.Position
}

// Export describes an export.
type Export struct {
	Cluster  cluster.ID
	Position dems.Position // where to continue in the change feed: the export includes all changes up to here
	Check    string        // the ChangesQuery.Check for Position
	Bytes    int64
	Agreeing int // voters that computed the same export
	Asked    int // voters that were asked
}

// Changes implements Feed.
func (c *Core) Changes(ctx context.Context, query ChangesQuery) (ChangePage, error) {
	page, err := c.follower.Changes(ctx, feed.Query{
		Start: feed.Start(query.Start), After: query.After, Check: query.Check, Recent: query.Recent,
		Filter: query.Filter, Limit: query.Limit, Wait: query.Wait, Continues: query.Continues, Frugal: query.Frugal,
	})
	return ChangePage(page), err
}

// Export implements Feed.
func (c *Core) Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error {
	return c.follower.Export(ctx, city, func(export feed.Export) (io.Writer, error) { return begin(Export(export)) })
}
