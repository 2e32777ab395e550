package transport

import (
	"context"

	"dems/cluster"
)

var testimonyRPC = unary("testimony", nothingFields, testimonyFields,
	func(handler Handler, ctx context.Context, _ nothing) (cluster.Testimony, error) {
		return handler.Testify(ctx)
	})

// Testify returns the node's report on commands that hit a bug: which one is failing on it now, and which ones it has
// agreed to skip.
func (r *Replica) Testify(ctx context.Context) (cluster.Testimony, error) {
	return testimonyRPC.ask(ctx, r, nothing{})
}

func testimonyFields(c *cluster.Codec, said *cluster.Testimony) {
	c.Node(&said.Node.Node)
	c.Uints(&said.Node.Number, &said.Applied, &said.Pending)
	c.Flag(&said.IsVoter)
	cluster.RefusalFields(c, &said.Failing)
	cluster.List(c, &said.Notes, cluster.MaxRefusals, 3, cluster.RefusalFields)
}
