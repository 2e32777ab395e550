package fakecluster

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/feature"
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

// Contacts is frontend.Core.Contacts.
func (c *Cluster) Contacts(_ context.Context, search cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.FoundContacts{}, frontend.Reply{}, err
	}
	if !feature.Has(c.machine.Level(), feature.Contacts) {
		return cluster.FoundContacts{}, frontend.Reply{}, &dems.Error{Code: dems.UpgradeRequired}
	}

	found, err := cluster.DecodeFoundContacts(c.machine.Query(&cluster.Query{Kind: cluster.ContactQuery, Contacts: &search}).Result)
	return found, frontend.Reply{Sequence: c.machine.Index(), Agreeing: 3, Asked: 3}, err
}

// Outbox is frontend.Core.Outbox.
func (c *Cluster) Outbox(_ context.Context, search cluster.OutboxSearch) (cluster.OutboxView, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.OutboxView{}, err
	}
	if !feature.Has(c.machine.Level(), feature.Outbox) {
		return cluster.OutboxView{}, &dems.Error{Code: dems.UpgradeRequired}
	}
	return cluster.DecodeOutboxView(c.machine.Query(&cluster.Query{Kind: cluster.OutboxQuery, Outbox: &search}).Result)
}

// ReadUnlogged is frontend.Core.ReadUnlogged.
func (c *Cluster) ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error) {
	reply, err := c.Read(ctx, command)
	return reply.Result, err
}
