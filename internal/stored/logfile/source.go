package logfile

import (
	"context"

	"dems/cluster"
)

const (
	// ReplyBytes is the size from which a node adds no more entries to a reply.
	ReplyBytes = 512 << 10
	// MaxReplyBytes leaves room for one entry of the largest size beyond that.
	MaxReplyBytes = 2 << 20
)

// Source is a node that provides its applied entries.
type Source interface {
	// Entries waits until the node has applied the entry at request.Last. The reply ends before that entry if it
	// reaches ReplyBytes, or if the node no longer has the next entry.
	Entries(ctx context.Context, request cluster.EntriesRequest) (Reply, error)
}

// Reply is what one node claims. Its Cluster is zero.
type Reply struct {
	Range
	Hash      cluster.Digest // of the encoded entries
	Compacted uint64         // the node cannot provide the entries up to this index
	Applied   uint64
}

// Confirmed is a range that a majority of the voters has confirmed.
type Confirmed struct {
	Range
	Newest          uint64 // the last entry that a majority had applied
	Agreeing, Asked int
}

// ReplyFields encodes or decodes a reply.
func ReplyFields(c *cluster.Codec, r *Reply) {
	headFields(c, &r.Head)
	c.Bytes(&r.Encoded, MaxReplyBytes)
	c.Fixed(r.Hash[:])
	c.Uints(&r.Compacted, &r.Applied)
}
