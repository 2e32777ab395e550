package gate

import (
	"context"
	"slices"

	"dems/cluster"
)

// HistorySince implements cluster.FeedSource. In a drill, the facts may be wrong.
func (g *Gate) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	reply, err := g.Node.HistorySince(ctx, request)
	if err != nil || !g.Faults.Lies() {
		return reply, err
	}

	reply.Sealed, reply.Tail = slices.Clone(reply.Sealed), slices.Clone(reply.Tail)
	for i := range reply.Sealed {
		g.falsify(reply.Sealed[i].Digest[:])
	}
	g.falsify(reply.Tail)
	return reply, nil
}

// Export implements cluster.FeedSource. In a drill, the digests may be wrong.
func (g *Gate) Export(
	ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error,
) error {
	return g.Node.Export(ctx, request, heldMessages(ctx, g.Faults, func(progress cluster.ExportProgress) error {
		if g.Faults.Lies() {
			g.falsify(progress.Part.Digest[:])
		}
		return send(progress)
	}))
}

// ExportPart implements cluster.FeedSource. ticket is the ID of the export. In a drill, the lines may be wrong.
func (g *Gate) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	lines, err := g.Node.ExportPart(ctx, ticket, number)
	if g.Faults.Lies() {
		g.falsify(lines)
	}
	return lines, err
}

// falsify changes the middle byte of data, for a drill. The change depends on the node's ID, so two nodes nearly always
// differ. Two nodes with the same wrong result would be a majority in a cluster of three.
func (g *Gate) falsify(data []byte) {
	if len(data) > 0 {
		data[len(data)/2] ^= cluster.DigestOf([]byte(g.Self))[0] | 1
	}
}
