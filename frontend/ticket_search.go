package frontend

import (
	"context"

	"dems/cluster"
)

// SearchTickets returns the tickets that match search, without their codes. It returns up to dems.MaxFoundTickets+1
// tickets, so that the caller can tell whether there are more than dems.MaxFoundTickets. Errors are those of Read, and
// UpgradeRequired below feature level 8.
func (c *Core) SearchTickets(ctx context.Context, search cluster.TicketSearch) (Reply, error) {
	reply, err := c.reader.SearchTickets(ctx, search)
	return Reply(reply), err
}
