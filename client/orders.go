package client

import (
	"cmp"
	"context"
	"slices"

	"dems"
)

// PutOrder creates, updates or confirms a customer's order. Pass the complete list of items, each with either Seats or
// Places. Either the whole request is applied, or none of it is. If an item is rejected, Error.Item identifies it.
//
// If holdSeconds is not 0, the seats are held, or the existing hold is extended. If it is 0, the seats are booked,
// which confirms a held order or updates a booked one.
func (c *Client) PutOrder(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32,
) (*Result, error) {
	return c.PutOrderIf(ctx, customer, orderID, items, holdSeconds, dems.Precondition{})
}

// PutOrderIf is like PutOrder, but fails with PreconditionFailed unless the order meets the precondition. When you
// confirm an order, pass the held order's Revision, so that a late payment notification cannot undo a refund.
func (c *Client) PutOrderIf(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32,
	condition dems.Precondition,
) (*Result, error) {
	command := putOrderCommand(customer, orderID, items, holdSeconds)
	command.If = condition
	return c.Do(ctx, command)
}

// PutOrderFrom is like PutOrder, but also takes over a held order, for example when a visitor signs in after choosing
// seats. The held order is released, and the new order can use its seats. If there is no such held order, the call
// fails with OrderNotFound. It requires the shop or manager role.
func (c *Client) PutOrderFrom(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32, from dems.OrderKey,
) (*Result, error) {
	command := putOrderCommand(customer, orderID, items, holdSeconds)
	command.FromOrder = &from
	return c.Do(ctx, command)
}

// PutOrderOverLimit is like PutOrder, but exempts the items in the manager's own city from seatsPerCustomer. The order
// can later be confirmed or reduced as usual, but needs the exemption again to grow. It requires the manager role.
func (c *Client) PutOrderOverLimit(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32,
) (*Result, error) {
	command := putOrderCommand(customer, orderID, items, holdSeconds)
	command.OverLimit = true
	return c.Do(ctx, command)
}

// PutOrderWithUnlistedTypes is like PutOrder, but the items in the manager's own city can have ticket types that their
// events do not list, for example to restore an old order. It requires the manager role and feature level 11.
func (c *Client) PutOrderWithUnlistedTypes(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32,
) (*Result, error) {
	command := putOrderCommand(customer, orderID, items, holdSeconds)
	command.UnlistedTypes = true
	return c.Do(ctx, command)
}

func putOrderCommand(customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32) dems.Command {
	items = slices.Clone(items)
	for i := range items {
		items[i].Seats = seatsOf(items[i])
	}

	command := orderCommand(dems.PutOrder, customer, orderID)
	command.Items, command.Seconds = &items, holdSeconds
	return command
}

// GetOrder returns a customer's order. A booked order includes its tickets and their codes.
func (c *Client) GetOrder(ctx context.Context, customer dems.UserID, orderID string) (*Result, error) {
	return c.Do(ctx, orderCommand(dems.GetOrder, customer, orderID))
}

// CancelOrder releases a held order, or cancels a booked one.
func (c *Client) CancelOrder(ctx context.Context, customer dems.UserID, orderID string) (*Result, error) {
	return c.Do(ctx, orderCommand(dems.CancelOrder, customer, orderID))
}

// CancelOrderIf is like CancelOrder, but fails with PreconditionFailed unless the order meets the precondition.
func (c *Client) CancelOrderIf(
	ctx context.Context, customer dems.UserID, orderID string, condition dems.Precondition,
) (*Result, error) {
	command := orderCommand(dems.CancelOrder, customer, orderID)
	command.If = condition
	return c.Do(ctx, command)
}

// ReleaseOrder releases an order only if it is held. If the order is booked, it is left unchanged, and the call fails
// with AlreadyBooked. Use it when a payment fails, because it never cancels seats that another payment attempt has paid
// for.
func (c *Client) ReleaseOrder(ctx context.Context, customer dems.UserID, orderID string) (*Result, error) {
	command := orderCommand(dems.CancelOrder, customer, orderID)
	command.OnlyHeld = true
	return c.Do(ctx, command)
}

func orderCommand(op dems.Op, customer dems.UserID, orderID string) dems.Command {
	return dems.Command{Op: op, Customer: customer, OrderID: orderID}
}

// BookSeats is like BookEvent, but lets you specify the number of seats and their category. If you don't specify a
// number, it books all the seats that the customer holds, or one seat if they hold none.
func (c *Client) BookSeats(ctx context.Context, customer dems.UserID, seats dems.Item) (*Result, error) {
	return c.Do(ctx, seatsCommand(dems.BookEvent, customer, seats))
}

// HoldSeats is like HoldSeat, but lets you specify the number of seats and their category.
func (c *Client) HoldSeats(
	ctx context.Context, customer dems.UserID, seats dems.Item, seconds uint32,
) (*Result, error) {
	command := seatsCommand(dems.HoldSeat, customer, seats)
	command.Seconds = seconds
	return c.Do(ctx, command)
}

// WaitForSeats is like JoinWaitlist, but lets you specify the number of seats, their category and, from feature
// level 11, their ticket types. The customer is served only when all of the seats are available.
func (c *Client) WaitForSeats(ctx context.Context, customer dems.UserID, seats dems.Item) (*Result, error) {
	return c.Do(ctx, seatsCommand(dems.JoinWaitlist, customer, seats))
}

// SwapSeats is like SwapEvent, but lets you specify a category at the new event.
func (c *Client) SwapSeats(
	ctx context.Context, customer dems.UserID, newEvent, oldEvent dems.EventKey, category string,
) (*Result, error) {
	command := seatsCommand(dems.SwapEvent, customer, dems.Item{Event: newEvent, Category: category})
	command.OldEvent = oldEvent
	return c.Do(ctx, command)
}

func seatsCommand(op dems.Op, customer dems.UserID, seats dems.Item) dems.Command {
	party := dems.Party{Seats: seatsOf(seats), Category: seats.Category, Places: seats.Places, Apart: seats.Apart}
	party.TicketTypes = seats.TicketTypes // Do rejects them if op takes none, rather than dropping them silently
	party.Seats = cmp.Or(party.Seats, uint32(seats.TicketTypes.Len()))
	return dems.Command{Op: op, Customer: customer, Event: seats.Event, Party: party}
}

// seatsOf returns item.Seats, or the length of item.Places if Seats is 0.
func seatsOf(item dems.Item) uint32 { return cmp.Or(item.Seats, uint32(item.Places.Len())) }

// ListHolds is like ListBookings, but lists the held seats.
func (c *Client) ListHolds(ctx context.Context, event dems.EventKey, after uint64, limit int) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListBookings, Event: event, After: after, Limit: limit, OnlyHeld: true})
}

// CancelTicket cancels a single booked seat. Only a manager can cancel a ticket that has been checked in.
func (c *Client) CancelTicket(ctx context.Context, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CancelTicket, Ticket: ticket})
}

// CancelTicketOf is like CancelTicket, but fails with UnknownTicket unless the ticket belongs to customer. Use it for a
// ticket number that you have stored: after a rollback, that number can belong to somebody else.
func (c *Client) CancelTicketOf(ctx context.Context, customer dems.UserID, ticket uint64) (*Result, error) {
	if customer == (dems.UserID{}) { // Do would cancel anybody's ticket
		return nil, refusal(dems.InvalidUserID)
	}
	return c.Do(ctx, dems.Command{Op: dems.CancelTicket, Customer: customer, Ticket: ticket})
}

// CheckIn checks in the ticket with the given code, which you can pass exactly as it was scanned or typed. If a ticket
// is scanned several times, exactly one scan succeeds. The others fail with AlreadyCheckedIn, and have Error.CheckedIn
// and Error.By set.
//
// If the outcome is unknown, retry by calling Do with the idempotency key in Error.Key. The first attempt may have
// succeeded, in which case a retry with a new key would fail with AlreadyCheckedIn.
func (c *Client) CheckIn(ctx context.Context, event dems.EventKey, code string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckIn, Event: event, Code: dems.ScannedCode(code)})
}

// UndoCheckIn undoes a ticket's check-in, so that it can be checked in again.
func (c *Client) UndoCheckIn(ctx context.Context, event dems.EventKey, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.UndoCheckIn, Event: event, Ticket: ticket})
}
