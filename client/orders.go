package client

import (
	"cmp"
	"context"
	"slices"

	"dems"
)

// PutOrder states what an order of a customer shall be: all of it happens, or nothing. With holdSeconds it holds
// the seats, or extends the hold. With 0 it books them, which confirms a held order and exchanges the seats of a
// booked one. Each item needs Seats or Places. Error.Item says which item was refused.
func (c *Client) PutOrder(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32,
) (*Result, error) {
	return c.PutOrderIf(ctx, customer, orderID, items, holdSeconds, dems.Precondition{})
}

// PutOrderIf is PutOrder if the order meets a condition; otherwise the error is PreconditionFailed. Confirm with the
// Revision of the held order, so that a late report of a payment cannot undo a refund.
func (c *Client) PutOrderIf(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32,
	condition dems.Precondition,
) (*Result, error) {
	command := putOrderCommand(customer, orderID, items, holdSeconds)
	command.If = condition
	return c.Do(ctx, command)
}

// PutOrderFrom is PutOrder that takes over a held order, as when a buyer signs in after picking places. That order
// ends, and its seats count as this one's own. Without it the error is OrderNotFound. Only shops and managers may.
func (c *Client) PutOrderFrom(
	ctx context.Context, customer dems.UserID, orderID string, items []dems.Item, holdSeconds uint32, from dems.OrderKey,
) (*Result, error) {
	command := putOrderCommand(customer, orderID, items, holdSeconds)
	command.FromOrder = &from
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

// GetOrder returns an order of a customer. A booked one has its tickets, with their codes.
func (c *Client) GetOrder(ctx context.Context, customer dems.UserID, orderID string) (*Result, error) {
	return c.Do(ctx, orderCommand(dems.GetOrder, customer, orderID))
}

// CancelOrder gives up an order, whether it is held or booked.
func (c *Client) CancelOrder(ctx context.Context, customer dems.UserID, orderID string) (*Result, error) {
	return c.Do(ctx, orderCommand(dems.CancelOrder, customer, orderID))
}

// CancelOrderIf is CancelOrder if the order meets a condition; otherwise the error is PreconditionFailed.
func (c *Client) CancelOrderIf(
	ctx context.Context, customer dems.UserID, orderID string, condition dems.Precondition,
) (*Result, error) {
	command := orderCommand(dems.CancelOrder, customer, orderID)
	command.If = condition
	return c.Do(ctx, command)
}

// ReleaseOrder gives up an order only if it is held. A booked one stays, and the error is AlreadyBooked. So
// it is the one to call when a payment has failed: it never takes seats that another attempt has paid for.
func (c *Client) ReleaseOrder(ctx context.Context, customer dems.UserID, orderID string) (*Result, error) {
	command := orderCommand(dems.CancelOrder, customer, orderID)
	command.OnlyHeld = true
	return c.Do(ctx, command)
}

func orderCommand(op dems.Op, customer dems.UserID, orderID string) dems.Command {
	return dems.Command{Op: op, Customer: customer, Party: dems.Party{OrderID: orderID}}
}

// BookSeats is BookEvent for several seats, or for a category. Without a number of seats it books all that
// the customer holds, or else one.
func (c *Client) BookSeats(ctx context.Context, customer dems.UserID, seats dems.Item) (*Result, error) {
	return c.Do(ctx, seatsCommand(dems.BookEvent, customer, seats))
}

// HoldSeats is HoldSeat for several seats, or for a category.
func (c *Client) HoldSeats(
	ctx context.Context, customer dems.UserID, seats dems.Item, seconds uint32,
) (*Result, error) {
	command := seatsCommand(dems.HoldSeat, customer, seats)
	command.Seconds = seconds
	return c.Do(ctx, command)
}

// WaitForSeats is JoinWaitlist for several seats, or for a category. The customer gets all of them at once.
func (c *Client) WaitForSeats(ctx context.Context, customer dems.UserID, seats dems.Item) (*Result, error) {
	return c.Do(ctx, seatsCommand(dems.JoinWaitlist, customer, seats))
}

// SwapSeats is SwapEvent into a category of the new event.
func (c *Client) SwapSeats(
	ctx context.Context, customer dems.UserID, newEvent, oldEvent dems.EventKey, category string,
) (*Result, error) {
	command := seatsCommand(dems.SwapEvent, customer, dems.Item{Event: newEvent, Category: category})
	command.OldEvent = oldEvent
	return c.Do(ctx, command)
}

func seatsCommand(op dems.Op, customer dems.UserID, seats dems.Item) dems.Command {
	party := dems.Party{Seats: seatsOf(seats), Category: seats.Category, Places: seats.Places, Apart: seats.Apart}
	party.TicketTypes = seats.TicketTypes // so that Do refuses them
	return dems.Command{Op: op, Customer: customer, Event: seats.Event, Party: party}
}

// seatsOf returns the seats of an item, which may leave their number to its places.
func seatsOf(item dems.Item) uint32 { return cmp.Or(item.Seats, uint32(item.Places.Len())) }

// ListHolds is ListBookings for the seats that are held.
func (c *Client) ListHolds(ctx context.Context, event dems.EventKey, after uint64, limit int) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ListBookings, Event: event, After: after, Limit: limit, OnlyHeld: true})
}

// CancelTicket cancels one booked seat. Only a manager cancels one that is checked in.
func (c *Client) CancelTicket(ctx context.Context, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CancelTicket, Party: dems.Party{Ticket: ticket}})
}

// CheckIn lets the holder of a code in, as it was scanned or typed. Of all scans of one ticket exactly one
// succeeds. The others get AlreadyCheckedIn, with Error.CheckedIn and Error.By.
//
// After an unknown outcome, ask again under Error.Key with Do. A new key would find the ticket checked in.
func (c *Client) CheckIn(ctx context.Context, event dems.EventKey, code string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckIn, Event: event, Code: dems.ScannedCode(code)})
}

// UndoCheckIn makes a ticket valid for the door again.
func (c *Client) UndoCheckIn(ctx context.Context, event dems.EventKey, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.UndoCheckIn, Event: event, Party: dems.Party{Ticket: ticket}})
}
