package transport

import (
	"context"

	"dems/cluster"
)

var segmentRPC = unary("segment", (*cluster.Codec).Uint, packedFields, Handler.Segment)

// Segment implements cluster.SegmentServer.
func (r *Replica) Segment(ctx context.Context, number uint64) ([]byte, error) {
	return segmentRPC.ask(ctx, r, number)
}

// packedFields encodes or decodes a compressed history segment.
func packedFields(c *cluster.Codec, packed *[]byte) { c.Bytes(packed, cluster.MaxPackedSealedBytes) }
