package fakecluster

import (
	"context"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/feature"
)

// SearchTickets implements rest.Cluster.
func (c *Cluster) SearchTickets(_ context.Context, search cluster.TicketSearch) (frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return frontend.Reply{}, err
	}
	return c.replyLocked(c.machine.Query(&cluster.Query{Kind: cluster.TicketQuery, Search: &search}).Result)
}

// Contacts implements rest.Cluster.
func (c *Cluster) Contacts(_ context.Context, search cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.FoundContacts{}, frontend.Reply{}, err
	}

	found, err := cluster.DecodeFoundContacts(c.machine.Query(&cluster.Query{Kind: cluster.ContactQuery, Contacts: &search}).Result)
	return found, frontend.Reply{Sequence: c.machine.Index(), Agreeing: 3, Asked: 3}, err
}

// Outbox implements rest.Cluster.
func (c *Cluster) Outbox(_ context.Context, search cluster.OutboxSearch) (cluster.OutboxView, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.OutboxView{}, err
	}
	return cluster.DecodeOutboxView(c.machine.Query(&cluster.Query{Kind: cluster.OutboxQuery, Outbox: &search}).Result)
}

// Guests implements rest.Cluster.
func (c *Cluster) Guests(_ context.Context, search cluster.GuestSearch) (cluster.GuestPage, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.failureLocked(); err != nil {
		return cluster.GuestPage{}, err
	}
	if err := c.requireLocked(cluster.Level(feature.GuestRecords.Level())); err != nil {
		return cluster.GuestPage{}, err
	}
	return cluster.DecodeGuestPage(c.machine.Query(&cluster.Query{Kind: cluster.GuestQuery, Guests: &search}).Result)
}

// ReadUnlogged implements rest.Cluster.
func (c *Cluster) ReadUnlogged(ctx context.Context, command dems.Command) (dems.Result, error) {
	reply, err := c.Read(ctx, command)
	return reply.Result, err
}
