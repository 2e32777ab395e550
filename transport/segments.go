package transport

import (
	"context"

	"dems/cluster"
)

var _ cluster.SegmentServer = (*Replica)(nil)

var segmentRPC = unary("segment", (*cluster.Codec).Uint, packedFields,
	func(handler cluster.Replica, ctx context.Context, number uint64) ([]byte, error) {
		server, ok := handler.(cluster.SegmentServer)
		if !ok {
			return nil, badRequest("this node serves no segments")
		}
		return server.Segment(ctx, number)
	})

// Segment implements cluster.SegmentServer.
func (r *Replica) Segment(ctx context.Context, number uint64) ([]byte, error) {
	return segmentRPC.ask(ctx, r, number)
}

func packedFields(c *cluster.Codec, packed *[]byte) { c.Bytes(packed, cluster.MaxPackedBytes) }
