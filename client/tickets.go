package client

import (
	"context"

	"dems"
)

// GetTicket returns a ticket and its code. The ticket's customer, shops and managers can call it.
func (c *Client) GetTicket(ctx context.Context, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.GetTicket, Ticket: ticket})
}

// ReplaceTicket issues a new ticket number and code for a seat, and invalidates the old code. Use it if a code has
// leaked.
func (c *Client) ReplaceTicket(ctx context.Context, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReplaceTicket, Ticket: ticket})
}

// TransferTicket is like ReplaceTicket, but also transfers the seat to another customer. It requires the shop or
// manager role. The new ticket is added to the recipient's booked order orderID, which is created if necessary. If
// orderID is empty, the order is named after the ticket, such as ticket-813.
func (c *Client) TransferTicket(ctx context.Context, ticket uint64, to dems.UserID, orderID string) (*Result, error) {
	if to == (dems.UserID{}) { // without a recipient, the request would replace the ticket but not transfer it
		return nil, refusal(dems.InvalidUserID)
	}

	party := dems.Party{Ticket: ticket, OrderID: orderID}
	return c.Do(ctx, dems.Command{Op: dems.ReplaceTicket, Customer: to, Party: party})
}

// ReseatTicket moves a ticket to a free seat in the same category, such as Stalls/B/4. The ticket keeps its number,
// code and check-in status.
func (c *Client) ReseatTicket(ctx context.Context, ticket uint64, place string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReseatTicket, Ticket: ticket, Place: place})
}

// ExchangePlaces is like ReseatTicket, but also works if the seat is booked. The two tickets then exchange seats, and
// the result's Exchanged field describes the other ticket. Only a manager in the event's city can call it.
func (c *Client) ExchangePlaces(ctx context.Context, ticket uint64, place string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.ReseatTicket, Ticket: ticket, Place: place, Exchange: true})
}

// SetTicketType changes a ticket's type, or removes it if ticketType is empty. The ticket keeps its number, code, seat
// and check-in status. It requires feature level 11.
func (c *Client) SetTicketType(ctx context.Context, ticket uint64, ticketType string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.SetTicketType, Ticket: ticket, Retyping: &dems.Retyping{TicketType: ticketType}})
}

// CheckOut records that the guest with the given ticket code has left. The ticket still counts as used, but its next
// CheckIn succeeds, with Again set in the result.
func (c *Client) CheckOut(ctx context.Context, event dems.EventKey, code string) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckOut, Event: event, Code: dems.ScannedCode(code)})
}

// CheckInByNumber is like CheckIn, but takes the ticket number, for a guest who cannot show the code. It requires the
// manager role.
func (c *Client) CheckInByNumber(ctx context.Context, event dems.EventKey, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckIn, Event: event, Ticket: ticket})
}

// CheckOutByNumber is like CheckOut, but takes the ticket number, for a guest who cannot show the code. It requires the
// manager role.
func (c *Client) CheckOutByNumber(ctx context.Context, event dems.EventKey, ticket uint64) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckOut, Event: event, Ticket: ticket})
}

// CheckOutAll checks out everyone who is inside, for example at the end of a day. The result's Count is the number of
// guests. It requires the manager role.
func (c *Client) CheckOutAll(ctx context.Context, event dems.EventKey) (*Result, error) {
	return c.Do(ctx, dems.Command{Op: dems.CheckOut, Event: event, All: true})
}
