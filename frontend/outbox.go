package frontend

import (
	"context"

	"dems"
	"dems/cluster"
)

// Outbox returns the part of the outbox that search selects, as a majority has confirmed it. The caller must have checked
// that its user may see it. Errors are those of Read, and UpgradeRequired below feature level 10.
func (c *Core) Outbox(ctx context.Context, search cluster.OutboxSearch) (cluster.OutboxView, error) {
	return c.reader.Outbox(ctx, search)
}

// ReadUnlogged is like Read, but stays out of the city logs. Unlike Peek, it never returns an outdated result, which an
// email could not take back.
func (c *Core) ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error) {
	return c.reader.ReadUnlogged(ctx, command)
}
