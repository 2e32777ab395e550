package rest

import (
	"context"
	"io"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/logfile"
)

// Cluster is the cluster as the REST layer sees it. frontend.Core implements it, and documents the methods. Only the
// code that assembles a Handler uses all of them: components receive smaller interfaces.
type Cluster interface {
	// Operations.
	Do(ctx context.Context, command dems.Command) (frontend.Reply, error)
	DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error)
	Read(ctx context.Context, command dems.Command) (frontend.Reply, error)
	ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (frontend.Reply, error)
	ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error)
	Peek(ctx context.Context, command dems.Command) (dems.Result, error)

	// Queries.
	Cities(ctx context.Context) (dems.Cities, bool)
	FreshCities(ctx context.Context) (dems.Cities, error)
	Catalogue(ctx context.Context) (dems.Catalogue, error)
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
	SearchTickets(ctx context.Context, search cluster.TicketSearch) (frontend.Reply, error)
	DoorList(ctx context.Context, event dems.EventKey) (cluster.DoorList, frontend.Reply, error)
	Contacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error)
	Outbox(ctx context.Context, search cluster.OutboxSearch) (cluster.OutboxView, error)
	Guests(ctx context.Context, search cluster.GuestSearch) (cluster.GuestPage, error)

	// The history and backups.
	Changes(ctx context.Context, query frontend.ChangesQuery) (frontend.ChangePage, error)
	Export(ctx context.Context, city dems.City, begin func(frontend.Export) (io.Writer, error)) error
	CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error)
	Backup(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error
	BackupState(ctx context.Context, begin func(frontend.Backup) (io.Writer, error)) error
	ReadLog(ctx context.Context, after uint64) (*logfile.Confirmed, error)

	// Monitoring.
	Standing() frontend.Standing
	LogIndex() uint64
	Status(ctx context.Context) cluster.Status
	Observe(observer func(canWrite bool) []cluster.Problem)
	Checks(ctx context.Context) []frontend.Check
	Registry(ctx context.Context) (cluster.Registry, error)
	Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error)
	Revocations(ctx context.Context) ([]cluster.Revocation, error)
	Votes(ctx context.Context, show func(frontend.Votes) error) error

	// Administration.
	Change(ctx context.Context, change cluster.Change) (cluster.Changed, error)
	Transfer(ctx context.Context, to cluster.NodeID) error
	Replace(ctx context.Context, id cluster.NodeID) error
	Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error)
	Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error
	EndFaults(ctx context.Context) error
}

var _ Cluster = (*frontend.Core)(nil)

// standingSource provides what the last polls have shown about the cluster. It contacts no node.
type standingSource interface {
	Standing() frontend.Standing
}
