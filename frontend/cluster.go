package frontend

import (
	"context"
	"io"

	"dems"
	"dems/cluster"
)

// Cluster is the cluster as the REST layer sees it. Core implements it. All methods are safe for
// concurrent use and return when ctx is done. Errors are *dems.Error unless stated otherwise.
type Cluster interface {
	// Cities returns the cluster's cities. If the front end has just started, it waits until it has read them from the
	// nodes. It reports false if ctx is done or the front end stops first.
	Cities(ctx context.Context) (dems.Cities, bool)
	// Do executes a write. The caller sets command.Time. If the nodes reject the command, for example because the event
	// is full, that is not an error: Reply.Result.Code has the reason. Errors are Unavailable, NoMajority and
	// Indeterminate.
	Do(ctx context.Context, command dems.Command) (Reply, error)
	// Read executes a command that changes nothing. Errors are those of Do except Indeterminate.
	Read(ctx context.Context, command dems.Command) (Reply, error)
	// Browse returns a page of events, which may be up to a second old. If more events follow, the result also has the
	// first event of the next page. Errors are those of Read.
	Browse(ctx context.Context, browse dems.Browse) (Reply, error)
	// Registry returns the registered nodes, front ends and cities.
	Registry(ctx context.Context) (cluster.Registry, error)
	// Status returns the cluster status. It never fails: a node that does not respond is shown as down.
	Status(ctx context.Context) cluster.Status
	// Votes calls show with a sample of the nodes' results, and with the results that differ from the majority's. It
	// returns when ctx is done or the front end stops. If show fails, Votes returns that error.
	Votes(ctx context.Context, show func(Votes) error) error
	// Transfer transfers leadership to the node with the ID to, or to any other node if to is "". Errors are NotFound
	// if the node is unknown or is not a voter; UnsafeChange if it cannot take over now; Unavailable and Indeterminate.
	Transfer(ctx context.Context, to cluster.NodeID) error
	// CityLog returns records of a city's log from record number first on, confirmed by a majority.
	CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error)
	// Incidents returns the incidents whose log index is at least from, in log order.
	Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error)
	// Replace asks the cluster to remove the node id, and to add it again with an empty data directory. Errors are
	// NotFound for an unknown node; Unavailable, with the reason, if the node cannot be replaced now; and
	// Indeterminate.
	Replace(ctx context.Context, id cluster.NodeID) error
	// Revocations returns the revocations, sorted by subject.
	Revocations(ctx context.Context) ([]cluster.Revocation, error)
	// Revoke invalidates the credentials that were issued to revocation.Subject before revocation.Before, and returns
	// the log index of the revocation. Errors are Unavailable, with the reason, and Indeterminate. If the subject is a
	// custom ID, it fails with UpgradeRequired below feature level 3.
	Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error)
	// Inject makes a node misbehave for a drill. Errors are NotFound, for an unknown node or if the
	// nodes were not started for drills; Unavailable; and Indeterminate.
	Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error
	// EndFaults clears the injected faults on all nodes that respond. Errors are those of Inject.
	EndFaults(ctx context.Context) error
	// Backup writes a backup that contains every write that was acknowledged before the call. When
	// a majority has confirmed the backup, it calls begin, which returns where to write it. The
	// backup is complete only if Backup returns nil. There is no time limit as long as the backup
	// makes progress. An error of begin or of the writer is returned as it is; others are
	// Unavailable and NoMajority.
	Backup(ctx context.Context, begin func(Backup) (io.Writer, error)) error
	// Checks returns the checks of /readyz.
	Checks(ctx context.Context) []Check
}

// Reply is the result that a majority of the nodes returned for a command.
type Reply struct {
	Result   dems.Result
	Sequence uint64 // log index of the command; for a read, an index at which Result was current
	Agreeing int    // nodes that returned this result
	Asked    int    // nodes that were asked
}

// Check is one check of /readyz.
type Check struct {
	Name    string
	Err     error  // nil: passed
	Warning string // what is wrong although the check has passed; "" if nothing is
}
