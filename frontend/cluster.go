package frontend

import (
	"context"
	"io"

	"dems"
	"dems/cluster"
)

// Cluster is the cluster as the REST layer sees it. Core implements it. All methods are safe for
// concurrent use and return when their context ends. Errors are *dems.Error unless stated
// otherwise.
type Cluster interface {
	// Cities returns the cluster's cities. If the front end has just started, it waits until it has
	// learned them. It reports false if the context or the front end ends first.
	Cities(ctx context.Context) (dems.Cities, bool)
	// Do executes a command that changes something. The caller sets the command's Time. A refusal
	// is a Reply whose result has a code. Errors are Unavailable, NoMajority and Indeterminate.
	Do(ctx context.Context, command dems.Command) (Reply, error)
	// Read executes a command that changes nothing. Errors are those of Do except Indeterminate.
	Read(ctx context.Context, command dems.Command) (Reply, error)
	// Browse returns a page of events as of less than a second ago and, if there are more, the
	// first event of the next page. Errors are those of Read.
	Browse(ctx context.Context, browse dems.Browse) (Reply, error)
	// Registry returns the registered nodes, front ends and cities.
	Registry(ctx context.Context) (cluster.Registry, error)
	// Status returns the status of the nodes. It does not fail; a node that does not answer is
	// down.
	Status(ctx context.Context) cluster.Status
	// Votes shows a sample of what the nodes answer, and all answers that differ, until the context
	// or the front end ends or show fails, whose error it returns.
	Votes(ctx context.Context, show func(Votes) error) error
	// Transfer transfers leadership to a node, or with "" to any other node. Errors are NotFound
	// for a node that is unknown or has no vote; UnsafeChange for one that cannot take over now;
	// Unavailable and Indeterminate.
	Transfer(ctx context.Context, to cluster.NodeID) error
	// CityLog returns records of a city's log from record number first on, confirmed by a majority.
	CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error)
	// Incidents returns the incidents from a log index on, in log order.
	Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error)
	// Replace has a node removed, emptied and added again. Errors are NotFound for an unknown node;
	// Unavailable, with the reason, if the node cannot be replaced now; and Indeterminate.
	Replace(ctx context.Context, id cluster.NodeID) error
	// Revocations returns the revocations by subject.
	Revocations(ctx context.Context) ([]cluster.Revocation, error)
	// Revoke declares void what was issued to a subject before a moment. Errors are Unavailable,
	// with the reason, and Indeterminate; for an own ID also UpgradeRequired.
	Revoke(ctx context.Context, revocation cluster.Revocation) (sequence uint64, err error)
	// Inject makes a node misbehave for a drill. Errors are NotFound, for an unknown node or if the
	// nodes were not started for drills; Unavailable; and Indeterminate.
	Inject(ctx context.Context, id cluster.NodeID, fault cluster.Fault) error
	// EndFaults ends all faults on all nodes that answer. Errors are those of Inject.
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

// Reply is the answer of a majority to a command.
type Reply struct {
	Result   dems.Result
	Sequence uint64 // log index of the command; for a read, an index at which the answer holds
	Agreeing int    // nodes that gave this answer
	Asked    int    // nodes that were asked
}

// Check is one check of /readyz.
type Check struct {
	Name    string
	Err     error  // nil: passed
	Warning string // what is wrong although the check has passed; "" if nothing is
}
