package client

import (
	"context"

	"dems"
)

// GetTicket returns a ticket with its code. Its customer, shops and managers may ask.
func (c *Client) GetTicket(ctx context.Context, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetTicket, Party: dems.Party{Ticket: ticket}})
}

// ReplaceTicket gives a seat a new number and code, which makes the old code void. It is the remedy for a leaked code.
func (c *Client) ReplaceTicket(ctx context.Context, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReplaceTicket, Party: dems.Party{Ticket: ticket}})
}

// TransferTicket is ReplaceTicket that passes the seat to another customer. Only shops and managers may. The new
// ticket joins or begins a booked order of the receiver. For "" that order is named after the ticket, as in ticket-813.
func (c *Client) TransferTicket(ctx context.Context, ticket uint64, to dems.UserID, orderID string) (*Result, error) {
	if to == (dems.UserID{}) { // the ticket would stay with its customer
		return nil, refusal(dems.InvalidUserID)
	}

	party := dems.Party{Ticket: ticket, OrderID: orderID}
	return c.Do(ctx, dems.Command{Op: dems.ReplaceTicket, Customer: to, Party: party})
}

// ReseatTicket gives a ticket a free place of its category, such as Stalls/B/4. Number, code and check-in stay.
func (c *Client) ReseatTicket(ctx context.Context, ticket uint64, place string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReseatTicket, Party: dems.Party{Ticket: ticket}, Place: place})
}

// ExchangePlaces is ReseatTicket for a place that may be booked. Its ticket gets the former place, and is the result's
// Exchanged. Only managers of the event's city may.
func (c *Client) ExchangePlaces(ctx context.Context, ticket uint64, place string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReseatTicket, Party: dems.Party{Ticket: ticket}, Place: place, Exchange: true})
}

// CheckOut lets the holder of a code step out. The ticket still counts as used, and its next CheckIn succeeds
// with Again.
func (c *Client) CheckOut(ctx context.Context, event dems.EventKey, code string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckOut, Event: event, Code: dems.ScannedCode(code)})
}

// CheckInByNumber is CheckIn for a guest who cannot show the code. Only managers may.
func (c *Client) CheckInByNumber(ctx context.Context, event dems.EventKey, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckIn, Event: event, Party: dems.Party{Ticket: ticket}})
}

// CheckOutByNumber is CheckOut for a guest who cannot show the code. Only managers may.
func (c *Client) CheckOutByNumber(ctx context.Context, event dems.EventKey, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckOut, Event: event, Party: dems.Party{Ticket: ticket}})
}

// CheckOutAll checks out everybody who is inside, as at the end of a day. The result has their Count. Only
// managers may.
func (c *Client) CheckOutAll(ctx context.Context, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckOut, Event: event, All: true})
}
