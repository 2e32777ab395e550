package cluster

import (
	"context"
	"math"
)

// MaxRefusals is the maximum number of refusals in the replicated state and in a Testimony. Both keep the newest.
const MaxRefusals = 1024

// Refusal identifies a command in the Raft log that the nodes have agreed to skip, because it hit a bug on a majority
// of the voters. See docs/internals/decisions/bugs.md.
type Refusal struct {
	Index, Term uint64 // of the entry
	Position    int    // of the command in its batch, from 0
}

// RefusalFields encodes or decodes a refusal.
func RefusalFields(c *Codec, r *Refusal) {
	c.Uints(&r.Index, &r.Term)
	Integer(c, &r.Position, MaxStreamCommands)
}

// RefusalsFields encodes or decodes a list of refusals.
func RefusalsFields(c *Codec, all *[]Refusal) { List(c, all, math.MaxInt32, 3, RefusalFields) }

// Testimony is a node's report to its peers about commands that hit a bug. The nodes use these reports to agree on
// which commands to skip (see quorum.Trial).
type Testimony struct {
	Node    Incarnation
	IsVoter bool
	Applied uint64
	// Pending is the index of an entry that the node cannot apply until it has heard from its peers, or 0.
	Pending uint64
	// Failing is the command in that entry that has failed on the node. It is zero if none has, or if the node's
	// failure does not count because it is no voter or may have published a result for the entry before a restart.
	Failing Refusal
	// Notes are the refusals that the node has stored on disk, in log order.
	Notes []Refusal
}

// Testifier is the part of a Replica that tells its peers about commands that fail.
type Testifier interface {
	Testify(ctx context.Context) (Testimony, error)
}
