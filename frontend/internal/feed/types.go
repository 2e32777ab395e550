package feed

import (
	"iter"
	"time"

	"dems"
	"dems/cluster"
)

// These types mirror those in frontend/feed.go, which are part of the public API and document the fields.

// Start says where a page of changes begins.
type Start uint8

// The values of Start.
const (
	StartOldest Start = iota
	StartAfter
	StartRecent
)

// Query asks for a page of changes.
type Query struct {
	Start     Start
	After     dems.Position
	Check     string
	Recent    int
	Filter    dems.ChangeFilter
	Limit     int
	Wait      time.Duration
	Continues bool
	Frugal    bool
}

// Page is a sequence of consecutive changes that match a filter. It converts to frontend.ChangePage.
type Page struct {
	Cluster              cluster.ID
	After                dems.Position
	End                  dems.Position
	AfterCheck, EndCheck string
	Count                int
	More                 bool
	Changes              iter.Seq2[*dems.Change, error]
	Restored             dems.Position
}

// Export describes an export. It converts to frontend.Export.
type Export struct {
	Cluster  cluster.ID
	Position dems.Position
	Check    string
	Bytes    int64
	Agreeing int
	Asked    int
}
