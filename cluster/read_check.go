package cluster

import (
	"context"
	"time"
)

// ReadChecker is the part of a Replica that helps to check a node whose reads were wrong. quorum.CheckRead has the
// rule.
type ReadChecker interface {
	// Hint tells the node about one wrong read. It doesn't wait for the check. Only front ends may call it.
	Hint(ctx context.Context, hint Hint) error
	// Sample executes a read as it would for a front end, and returns the digest of the result. Only nodes may call it.
	Sample(ctx context.Context, request SampleRequest) (Sample, error)
	// Program returns the versions that the node runs.
	Program(ctx context.Context) (Program, error)
}

// Hint is a front end's claim that Suspect has returned a wrong result for Read.
type Hint struct {
	Suspect Incarnation
	Read    Read
}

// SampleRequest asks for the digest of a read, at a log index that the other nodes are likely to choose too.
type SampleRequest struct {
	Read     Read
	MinIndex uint64        // the node waits until it has applied this index
	Period   time.Duration // as Query.Period; at least a millisecond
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
	Query   Query          // QueryRead
	Known   HistoryMark    // HistoryRead
	Export  ExportRequest  // ExportRead; only its City is used
	Parts   uint64         // ExportRead: how many parts are fetched after their digests
	Segment Segment        // SegmentRead
	Entries EntriesRequest // EntriesRead
}

// EntriesRequest asks for the applied entries of the Raft log from After+1 to Last. If Last is 0, it only asks which
// entries the node has.
type EntriesRequest struct {
	After, Last uint64
	OnlyHash    bool // the reply omits the entries
}

// IsComparison reports whether r asks only which entries the node has, and for the hash of the one at After, for a caller
// that will not fetch any. That needs no token, so that a front end can compare the log with its server's backups.
func (r EntriesRequest) IsComparison() bool { return r.Last == 0 && r.OnlyHash }

// EntriesRequestFields encodes or decodes a request.
func EntriesRequestFields(c *Codec, r *EntriesRequest) {
	c.Uints(&r.After, &r.Last)
	c.Flag(&r.OnlyHash)
}
