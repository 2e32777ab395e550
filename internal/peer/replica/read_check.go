package replica

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

// ReadChecker is a replica that helps to check a node whose reads were wrong. quorum.CheckRead has the rule.
type ReadChecker interface {
	// Hint tells the node about one wrong read. It doesn't wait for the check. Only front ends may call it.
	Hint(ctx context.Context, hint Hint) error
	// Sample executes a read as it would for a front end, and returns the digest of the result. Only nodes may call it.
	Sample(ctx context.Context, request SampleRequest) (cluster.Sample, error)
	// Program returns the versions that the node runs.
	Program(ctx context.Context) (cluster.Program, error)
}

// Hint is a front end's claim that Suspect has returned a wrong result for Read.
type Hint struct {
	Suspect cluster.Incarnation
	Read    Read
}

// SampleRequest asks for the digest of a read, at a log index that the other nodes are likely to choose too.
type SampleRequest struct {
	Read     Read
	MinIndex uint64        // the node waits until it has applied this index
	Period   time.Duration // as cluster.Query.Period; at least a millisecond
}

// ReadKind says which call a Read stands for.
type ReadKind uint8

// The kinds of read. Their numbers are part of the protocol.
const (
	QueryRead    ReadKind = 1 // Query
	HistoryRead  ReadKind = 2 // HistorySince
	ExportRead   ReadKind = 3 // Export and ExportPart
	SegmentRead  ReadKind = 4 // Segment
	EntriesRead  ReadKind = 5 // Entries
	LastReadKind          = EntriesRead
)

// Read describes a read, so that it can be repeated. Only the fields for its kind are used. A query can contain a
// ticket code or a guest's name, so a Read must not be logged.
type Read struct {
	Kind    ReadKind
	Query   cluster.Query         // QueryRead
	Known   cluster.HistoryMark   // HistoryRead
	Export  cluster.ExportRequest // ExportRead; only its City is used
	Parts   uint64                // ExportRead: how many parts are fetched after their digests
	Segment cluster.Segment       // SegmentRead
	Entries logfile.Request       // EntriesRead
}

// ErrNoReadChecks is the error of a node that is too old for ReadChecker. Lacks reports true for it.
var ErrNoReadChecks = lack("does not check reads")

func (unable) Hint(context.Context, Hint) error { return ErrNoReadChecks }

func (unable) Sample(context.Context, SampleRequest) (cluster.Sample, error) {
	return cluster.Sample{}, ErrNoReadChecks
}

func (unable) Program(context.Context) (cluster.Program, error) {
	return cluster.Program{}, ErrNoReadChecks
}
