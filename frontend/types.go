package frontend

import (
	"dems/frontend/internal/backups"
	"dems/frontend/internal/feed"
	"dems/frontend/internal/health"
	"dems/frontend/internal/members"
	"dems/frontend/internal/writes"
)

// The types in the signatures of Core. The components define them, but callers outside frontend cannot import those.
type (
	// NodeClient is a front end's connection to a node. transport.Replica implements it.
	NodeClient = members.Client
	// Reply is the result that a majority of the nodes returned for a command.
	Reply = members.Reply
	// Replies are the results that a majority of the nodes returned for consecutive commands.
	Replies = writes.Replies
	// ChangesQuery asks for a page of changes.
	ChangesQuery = feed.Query
	// ChangePage is a sequence of consecutive changes that match a filter.
	ChangePage = feed.Page
	// Export describes an export.
	Export = feed.Export
	// Backup describes a backup.
	Backup = backups.Backup
	// Check is one check of /readyz.
	Check = health.Check
)

// The values of ChangesQuery.Start.
const (
	StartOldest = feed.StartOldest
	StartAfter  = feed.StartAfter
	StartRecent = feed.StartRecent
)

// ChangesAtOnce is the most changes that a page holds in memory. A longer page is read from the history twice: once to
// find its end, and again while the caller iterates over ChangePage.Changes.
const ChangesAtOnce = feed.ChangesAtOnce
