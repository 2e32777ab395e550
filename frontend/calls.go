package frontend

import (
	"context"
	"io"

	"dems"
	"dems/cluster"
	"dems/internal/stored/logfile"
)

// calls combines the methods with which a Core serves requests. Each embedded interface is implemented by one component
// (see assemble), so Core gets these methods without forwarding each of them.
//
// All methods are safe for concurrent use, and return when ctx is done. Errors are *dems.Error unless stated otherwise.
//
// While the cluster is below cluster.Floor, requests wait and then fail with Unavailable; see members.LevelGate. The
// exceptions are the backups, ReadLog, the health calls, a Change that raises the level, and the reads that describe
// the cluster: Cities, FreshCities, Catalogue, Registry, Incidents and Revocations.
type calls struct {
	writeCalls
	readCalls
	feedCalls
	backupCalls
	logCall
	operatorCalls
	healthCalls
	votesCall
}

type writeCalls interface {
	// Do executes a write. The caller sets command.Time. If the nodes reject the command, for example because the event
	// is full, that is not an error: Reply.Result.Code has the reason. Errors are Unavailable, NoMajority and
	// Indeterminate, and UpgradeRequired if command needs a higher feature level than the cluster has. While a rollback has
	// stopped sales, every write except those at the door fails with Unavailable.
	Do(ctx context.Context, command dems.Command) (Reply, error)
	// DoSome executes a prefix of commands, which may include reads, and returns their results. There is at least one
	// result, unless there is an error. The error belongs to the first command without a result, and is one of those of
	// Do. The caller sets each command's Time, and calls DoSome again for the remaining commands.
	//
	// After Unavailable, no command without a result has been or will be applied. After Indeterminate or NoMajority,
	// some of them may be applied, but never out of order. After any of these errors, the caller must not modify
	// commands, because a batch may still refer to them.
	DoSome(ctx context.Context, commands []dems.Command) (Replies, error)
}

// readCalls return what a majority has confirmed. Their errors are those of Do, except Indeterminate. Callers check
// that their user may see a door list, contacts, the outbox or a guest record.
type readCalls interface {
	// Read executes a command that changes nothing.
	Read(ctx context.Context, command dems.Command) (Reply, error)
	// ReadSchedule is like Read for one page of a getBookingSchedule command. It returns up to limit events that follow
	// the cursor after. If there are more, the reply's Result.Event is the last event of this page, and its Cursor
	// method returns the cursor for the next page.
	ReadSchedule(ctx context.Context, command dems.Command, after dems.EventKey, limit int) (Reply, error)
	// Peek is like Read, but for the front end's own lookups, such as the details that explain why a command was
	// rejected. The read appears neither in the Raft log nor in the city logs, and it fails if it would be expensive
	// for the nodes. If an event changes constantly, Peek may return its state of a moment ago.
	Peek(ctx context.Context, command dems.Command) (dems.Result, error)
	// ReadUnlogged is like Read, but stays out of the city logs. Unlike Peek, it never returns an outdated result, which
	// an email could not take back.
	ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error)
	// Browse returns a page of events, which may be up to a second old. If more events follow, the result also has the
	// first event of the next page.
	Browse(ctx context.Context, browse dems.Browse) (Reply, error)
	// SearchTickets returns the tickets that match search, without their codes. It returns at most
	// dems.MaxFoundTickets+1 tickets. The extra ticket shows that the result is incomplete.
	SearchTickets(ctx context.Context, search cluster.TicketSearch) (Reply, error)
	// DoorList returns the valid tickets of event.
	DoorList(ctx context.Context, event dems.EventKey) (cluster.DoorList, Reply, error)
	// Contacts returns the contacts that search selects. Contacts are written with Do and DoSome.
	Contacts(ctx context.Context, search cluster.ContactSearch) (cluster.FoundContacts, Reply, error)
	// Outbox returns the part of the outbox that search selects.
	Outbox(ctx context.Context, search cluster.OutboxSearch) (cluster.OutboxView, error)
	// Guests returns a page of an event's guest record, or the secret for the IDs of imported guests.
	Guests(ctx context.Context, search cluster.GuestSearch) (cluster.GuestPage, error)
	// Catalogue returns the event types, the time zones and the settings, but not the cities. The result includes every
	// change that any front end acknowledged before the call, so each call reads from the nodes.
	Catalogue(ctx context.Context) (dems.Catalogue, error)
	// Cities returns the cluster's cities. If the front end has just started, it waits until it has read them from the
	// nodes. It reports false if ctx is done or the front end stops first, or if the nodes are too old.
	Cities(ctx context.Context) (dems.Cities, bool)
	// FreshCities is like Cities, but reads from the nodes. So the result includes every city that was added before the
	// call, through any front end.
	FreshCities(ctx context.Context) (dems.Cities, error)
	// Registry returns the registered nodes, front ends and cities.
	Registry(ctx context.Context) (cluster.Registry, error)
	// Incidents returns the incidents whose log index is at least from, in log order.
	Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error)
	// Revocations returns the revocations, sorted by subject.
	Revocations(ctx context.Context) ([]cluster.Revocation, error)
}

// feedCalls return what a majority has confirmed.
type feedCalls interface {
	// Changes returns a page of changes. Errors are HistoryGone, Unavailable and NoMajority. With HistoryGone, the
	// Cluster field of the returned page is still set.
	Changes(ctx context.Context, query ChangesQuery) (ChangePage, error)
	// Export writes the events of city, or all events if city is zero, with their bookings, holds and waiting lists.
	// Each line is a dems.ExportLine in JSON. The export includes every write that was acknowledged before the call.
	// Export first calls begin, which returns where to write. The export is complete only if Export returns nil. An
	// error of begin or of the writer is returned as it is; others are Unavailable and NoMajority.
	Export(ctx context.Context, city dems.City, begin func(Export) (io.Writer, error)) error
	// CityLog returns records of a city's log from record number first on.
	CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error)
}

type backupCalls interface {
	// Backup writes a backup that contains every write that was acknowledged before the call. When a majority has
	// confirmed the backup, it calls begin, which returns where to write it. The backup is complete only if Backup
	// returns nil. There is no time limit as long as the backup makes progress. An error of begin or of the writer is
	// returned as it is; others are Unavailable and NoMajority.
	Backup(ctx context.Context, begin func(Backup) (io.Writer, error)) error
	// BackupState is like Backup, but omits the sealed history segments and the city log records that were written at
	// feature level 1. At level 1, where the city logs are part of the state, it fails with UpgradeRequired.
	BackupState(ctx context.Context, begin func(Backup) (io.Writer, error)) error
}

type logCall interface {
	// ReadLog returns the entries of the Raft log that follow the index after, once a majority of the voters has
	// confirmed them. It serves GET /v1/snapshot/log.
	ReadLog(ctx context.Context, after uint64) (*logfile.Confirmed, error)
}

type operatorCalls interface {
	// Change asks the leader to append change to the log, and returns when a majority confirms it. If change adds or
	// removes a node, that node joins or leaves afterwards, and Status shows the progress. A change is safe to retry.
	// Errors are MalformedRequest, UpgradeBlocked, UpgradeRequired, UnsafeChange, NotFound, Unauthenticated,
	// Unavailable and Indeterminate.
	Change(ctx context.Context, change cluster.Change) (cluster.Changed, error)
	// Transfer transfers leadership to the node with the ID to, or to any other node if to is "". Errors are NotFound
	// if the node is unknown or is not a voter; UnsafeChange if it cannot take over now; Unavailable and Indeterminate.
	Transfer(ctx context.Context, to cluster.NodeID) error
	// Replace asks the cluster to remove the node id, and to add it again with an empty data directory. Errors are
	// NotFound for an unknown node; Unavailable, with the reason, if the node cannot be replaced now; and
	// Indeterminate.
	Replace(ctx context.Context, id cluster.NodeID) error
	// Revoke invalidates the credentials that were issued to revocation.Subject before revocation.Before, and returns
	// the log index of the revocation. Errors are Unavailable, with the reason, and Indeterminate.
	Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error)
	// Inject makes a node misbehave for a drill. Errors are NotFound, for an unknown node or if the nodes were not
	// started for drills; Unavailable; and Indeterminate.
	Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error
	// EndFaults clears the injected faults on all nodes that respond. Errors are those of Inject.
	EndFaults(ctx context.Context) error
}

type healthCalls interface {
	// Status returns the cluster status. It never fails: a node that does not respond is shown as down.
	Status(ctx context.Context) cluster.Status
	// Observe adds the problems that observer returns to the status. It replaces any earlier observer. The REST layer
	// uses it to report the errors that clients receive. observer is called concurrently, and is told whether the front
	// end can write.
	Observe(observer func(canWrite bool) []cluster.Problem)
	// Checks returns the checks of /readyz.
	Checks(ctx context.Context) []Check
}

type votesCall interface {
	// Votes calls show with a sample of the nodes' results, and with the results that differ from the majority's. It
	// returns when ctx is done or the front end stops. If show fails, Votes returns that error.
	Votes(ctx context.Context, show func(Votes) error) error
}
