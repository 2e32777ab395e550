package frontend

import (
	"context"

	"dems/cluster"
)

// SearchTickets returns the tickets that a majority of the nodes finds, without their codes: at most
// dems.MaxFoundTickets, and one more if there is one. Errors are those of Read, and UpgradeRequired below level 8.
func (c *Core) SearchTickets(ctx context.Context, search cluster.TicketSearch) (Reply, error) {
	reply, err := c.reader.SearchTickets(ctx, search)
	return Reply(reply), err
}
