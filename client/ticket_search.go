package client

import (
	"context"
	"net/http"

	"dems"
)

// FoundTickets is the result of SearchTickets.
type FoundTickets struct {
	Reply
	// Tickets lists exact matches first, and then the tickets of upcoming events before those of past ones. They have no
	// codes.
	Tickets []dems.TicketBody `json:"tickets"`
	More    bool              `json:"more"` // more than dems.MaxFoundTickets tickets match
}

// SearchTickets finds valid tickets by a ticket code, a ticket number, an order ID, or words in a contact or a customer
// ID. A manager searches the events in their own city. A shop searches all cities, but not by name. The query may be
// a ticket code, so the user log does not record it.
func (c *Client) SearchTickets(ctx context.Context, query string) (*FoundTickets, error) {
	r := &request{
		method: http.MethodPost, path: "/v1/ticket-searches", body: map[string]string{"query": query}, user: c.user,
		harmless: true,
	}
	return record[FoundTickets](ctx, c, r, "searchTickets", NewKey(), nil)
}
