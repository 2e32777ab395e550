package fakecluster

import (
	"context"

	"dems/cluster"
	"dems/frontend"
)

// SearchTickets is frontend.Core.SearchTickets.
func (c *Cluster) SearchTickets(_ context.Context, search cluster.TicketSearch) (frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return frontend.Reply{}, err
	}
	return c.replyLocked(c.machine.Query(&cluster.Query{Kind: cluster.TicketQuery, Search: &search}).Result)
}
