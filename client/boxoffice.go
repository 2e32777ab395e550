package client

import (
	"context"

	"dems"
)

// FollowCapacity makes an event's capacity automatic, so that it is calculated from the seating plan and the
// categories. It stays automatic until a request sets a fixed capacity.
func (c *Client) FollowCapacity(ctx context.Context, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, CapacityFollows: true})
}

// PutEvent creates or updates an event, provided that the precondition is met. For an existing event, a capacity of 0
// keeps the current capacity, and a nil patch keeps the current details. Use dems.NewPatch to create a patch. To avoid
// overwriting someone else's change, set the precondition's Revision to the revision that you read.
func (c *Client) PutEvent(
	ctx context.Context, event dems.EventKey, capacity uint32, patch *dems.Patch, condition dems.Precondition,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.AddEvent, Event: event, Capacity: capacity, Patch: patch, If: condition})
}

// HoldSeat holds a seat for a customer for the given number of seconds, or for dems.DefaultHoldSeconds if that is 0.
// Call BookEvent to turn the hold into a booking.
func (c *Client) HoldSeat(
	ctx context.Context, customer dems.UserID, event dems.EventKey, seconds uint32,
) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.HoldSeat, Customer: customer, Event: event, Seconds: seconds})
}

// ReleaseHold releases a customer's hold, or declines a waiting-list offer.
func (c *Client) ReleaseHold(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReleaseHold, Customer: customer, Event: event})
}

// JoinWaitlist adds a customer to the waiting list of a sold-out event.
func (c *Client) JoinWaitlist(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.JoinWaitlist, Customer: customer, Event: event})
}

// LeaveWaitlist removes a customer from an event's waiting list.
func (c *Client) LeaveWaitlist(ctx context.Context, customer dems.UserID, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.LeaveWaitlist, Customer: customer, Event: event})
}

// ListWaitlist returns a page of an event's waiting list. To get the next page, pass the result's Next as after. On the
// last page, Next is 0. A limit of 0 selects the default page size.
func (c *Client) ListWaitlist(ctx context.Context, event dems.EventKey, after uint64, limit int) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListWaitlist, Event: event, After: after, Limit: limit})
}
