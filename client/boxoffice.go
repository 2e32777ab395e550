package client

import (
	"context"

	"dems"
)

// FollowCapacity lets the capacity of an event follow its plan and its categories, until a request states one again.
func (c *Client) FollowCapacity(ctx context.Context, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, CapacityFollows: true})
}

// PutEvent makes or changes an event, if it meets the condition. A capacity of 0 keeps that of an
// event that exists, and so does a nil patch with the details; dems.NewPatch makes one. To keep a
// colleague's change from being overwritten, give the Revision that was read as the condition.
func (c *Client) PutEvent(
	ctx context.Context, event dems.EventKey, capacity uint32, patch *dems.Patch, condition dems.Precondition,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, Capacity: capacity, Patch: patch, If: condition})
}

// HoldSeat keeps a seat for a customer for some seconds; 0 is dems.DefaultHoldSeconds. BookEvent turns
// the hold into a booking.
func (c *Client) HoldSeat(
	ctx context.Context, customer dems.UserID, event dems.EventKey, seconds uint32,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.HoldSeat, Customer: customer, Event: event, Seconds: seconds})
}

// ReleaseHold gives up a customer's hold, or declines an offer.
func (c *Client) ReleaseHold(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReleaseHold, Customer: customer, Event: event})
}

// JoinWaitlist puts a customer on the waiting list of a full event.
func (c *Client) JoinWaitlist(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.JoinWaitlist, Customer: customer, Event: event})
}

// LeaveWaitlist takes a customer off the waiting list of an event.
func (c *Client) LeaveWaitlist(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.LeaveWaitlist, Customer: customer, Event: event})
}

// ListWaitlist returns a page of the waiting list of an event. The next page is that after Next; the
// last one has none. A limit of 0 is the default.
func (c *Client) ListWaitlist(ctx context.Context, event dems.EventKey, after uint64, limit int) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListWaitlist, Event: event, After: after, Limit: limit})
}
