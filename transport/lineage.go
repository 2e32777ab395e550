package transport

import (
	"context"

	"dems/cluster"
	"dems/internal/lineage"
)

var _ lineage.Peer = (*Replica)(nil)

var lineageRPC = unary("lineage", nothingFields, lineageFields,
	func(handler cluster.Replica, ctx context.Context, _ nothing) (lineage.Report, error) {
		peer, ok := handler.(lineage.Peer)
		if !ok {
			return lineage.Report{}, badRequest("this node does not compare histories")
		}
		return peer.Lineage(ctx)
	})

var resignRPC = command("resign", (*cluster.Codec).Uint,
	func(handler cluster.Replica, ctx context.Context, incarnation uint64) error {
		peer, ok := handler.(lineage.Peer)
		if !ok {
			return badRequest("this node does not compare histories")
		}
		return peer.Resign(ctx, incarnation)
	})

// Lineage returns the terms of the entries that the node knows to be committed.
func (r *Replica) Lineage(ctx context.Context) (lineage.Report, error) {
	return lineageRPC.ask(ctx, r, nothing{})
}

// Resign asks the leader to replace an incarnation of the calling node.
func (r *Replica) Resign(ctx context.Context, incarnation uint64) error {
	_, err := resignRPC.ask(ctx, r, incarnation)
	return err
}

func lineageFields(c *cluster.Codec, report *lineage.Report) {
	c.Uint(&report.Backup.Index)
	c.Fixed(report.Backup.Digest[:])
	lineage.Fields(c, &report.Committed)
}
