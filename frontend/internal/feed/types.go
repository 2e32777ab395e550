package feed

import (
	"iter"
	"time"

	"dems"
	"dems/cluster"
)

// Start says where a page of changes begins.
type Start uint8

// The values of Start.
const (
	// StartOldest begins with the oldest change that is kept.
	StartOldest Start = iota
	// StartAfter begins after Query.After.
	StartAfter
	// StartRecent begins with the last Query.Recent changes that match the filter. If Recent is 0, it begins at
	// the current end of the feed.
	StartRecent
)

// Query asks for a page of changes.
type Query struct {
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

// Page is a sequence of consecutive changes that match a filter.
type Page struct {
	Cluster cluster.ID
	After   dems.Position // the page begins after this position
	End     dems.Position // the Query.After for the next page
	// AfterCheck and EndCheck are the check values of After and End; see Query.Check.
	AfterCheck, EndCheck string
	Count                int // how many changes the page has
	// More is set if the page stops before the end of the feed, for example because it is full, or because the filter
	// has skipped as many changes as one request may scan. Otherwise, the page covers every write that was acknowledged
	// before the request.
	More bool
	// Changes yields the changes, which callers must neither modify nor keep. It reads them a few at a time, so it can
	// fail like Follower.Changes.
	Changes iter.Seq2[*dems.Change, error]
	// Restored separates the changes that came from a backup from this cluster's own. It is zero unless the query has
	// StartOldest, and the history reaches back to before the restore.
	Restored dems.Position
	// CheckedFrom is the position from which on a webhook's ID has a check value, or zero; see cluster.History.CheckedFrom.
	CheckedFrom dems.Position
}

// Export describes an export.
type Export struct {
	Cluster  cluster.ID
	Position dems.Position // where to continue in the change feed: the export includes all changes up to here
	Check    string        // the Query.Check for Position
	Bytes    int64
	Agreeing int // voters that computed the same export
	Asked    int // voters that were asked
}
