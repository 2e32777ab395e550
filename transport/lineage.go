package transport

import (
	"context"

	"dems/cluster"
	"dems/internal/lineage"
)

var lineageRPC = unary("lineage", nothingFields, lineageFields,
	func(handler Handler, ctx context.Context, _ nothing) (lineage.Report, error) {
		return handler.Lineage(ctx)
	})

var resignRPC = command("resign", (*cluster.Codec).Uint, Handler.Resign)

// Lineage returns the terms of the entries that the node knows to be committed. Nodes compare these reports to detect
// that their logs conflict, as they can after a disk was rolled back.
func (r *Replica) Lineage(ctx context.Context) (lineage.Report, error) {
	return lineageRPC.ask(ctx, r, nothing{})
}

// Resign asks the leader to replace the calling node, whose current incarnation is given. A node does this when a
// majority contradicts its log.
func (r *Replica) Resign(ctx context.Context, incarnation uint64) error {
	_, err := resignRPC.ask(ctx, r, incarnation)
	return err
}

func lineageFields(c *cluster.Codec, report *lineage.Report) {
	c.Uint(&report.Backup.Index)
	c.Fixed(report.Backup.Digest[:])
	lineage.Fields(c, &report.Committed)
}
