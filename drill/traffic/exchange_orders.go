package traffic

import (
	"fmt"
	"regexp"

	"dems"
	"dems/client"
	"dems/drill/history"
)

// codes are the codes of tickets, by their numbers. They stay out of histories and findings.
type codes map[uint64]dems.TicketCode

// codeText matches whatever may be the code of a ticket.
var codeText = regexp.MustCompile(`[A-Za-z0-9]{26,}`)

// withoutCodes replaces anything in text that looks like a ticket code, so that it can go into a history or a report.
func withoutCodes(text string) string { return codeText.ReplaceAllString(text, "…") }

// takeCodes removes the ticket codes from r and returns them. It changes r's slices in place, so they must not be
// shared.
func takeCodes(r *dems.Result) (taken codes) {
	take := func(tickets []dems.Ticket) {
		for i, ticket := range tickets {
			if ticket.Code == (dems.TicketCode{}) {
				continue
			}
			if taken == nil {
				taken = make(codes)
			}
			taken[ticket.Number], tickets[i].Code = ticket.Code, dems.TicketCode{}
		}
	}

	take(r.Tickets)
	if r.Order != nil {
		for _, item := range r.Order.Items {
			take(item.Tickets)
		}
	}
	return taken
}

// addTickets adds the order, the tickets and the booked party of a response to its result.
func addTickets(r *dems.Result, body *dems.ResultBody) {
	if body.Order != nil {
		r.Order = orderOf(body.Order)
	}
	if body.Ticket != nil {
		r.Tickets = append(r.Tickets, ticketOf(*body.Ticket))
	}
	if body.Exchanged != nil {
		r.Tickets = append(r.Tickets, ticketOf(*body.Exchanged))
	}
	r.FormerPlaces = body.FormerPlaces

	for _, booking := range append([]dems.BookingBody{body.Booking, body.New}, body.Bookings...) {
		if booking.Tickets == nil {
			continue
		}
		for _, one := range *booking.Tickets {
			ticket := ticketOf(one)
			ticket.Event = booking.Key()
			r.Tickets = append(r.Tickets, ticket)
		}
	}

	switch {
	case body.New.Party != dems.Party{}:
		r.Party = body.New.Party
	case body.Booking.Tickets == nil: // if tickets are listed, the party is only a summary of them
		r.Party = body.Booking.Party
	}
}

func orderOf(body *dems.OrderBody) *dems.Order {
	order := &dems.Order{ID: body.ID, Customer: body.Customer, State: body.State, Expires: body.Expires}
	order.Revision = body.Revision
	for _, one := range body.Items {
		item := dems.OrderItem{Item: one.TypedItem(), Split: one.Split, FormerPlaces: one.FormerPlaces}
		for _, ticket := range one.Tickets {
			item.Tickets = append(item.Tickets, ticketOf(ticket))
		}
		order.Items = append(order.Items, item)
	}
	return order
}

func ticketOf(b dems.TicketBody) dems.Ticket {
	return dems.Ticket{
		Number: b.Number, Code: b.Code, Event: dems.EventKey{Type: b.Type, TypeName: b.TypeName, ID: b.ID},
		Customer: b.Customer, Category: b.Category, OrderID: b.OrderID, CheckedIn: b.CheckedIn, By: b.By,
		Outside: b.Outside, Place: b.Place, Split: b.Split, TicketType: b.TicketType,
	}
}

// fitsOrder is fits for the operations on an order.
func fitsOrder(c *dems.Command, r *dems.Result) bool {
	order := r.Order
	if order == nil || order.ID != c.OrderID || order.Customer != c.Customer {
		return false
	}

	switch {
	case c.Op == dems.GetOrder:
		return order.State == dems.Held || order.State == dems.Booked
	case order.State != r.Outcome:
		return false
	case c.Op == dems.CancelOrder:
		mayBeBooked := !c.OnlyHeld
		return r.Outcome == dems.Released || mayBeBooked && r.Outcome == dems.Cancelled
	case c.Seconds > 0:
		return r.Outcome == dems.Held
	}
	return r.Outcome == dems.Booked
}

// fitsTicket is fits for the operations on a ticket. A checkIn has the number of the ticket beside its code.
func fitsTicket(c *dems.Command, r *dems.Result) bool {
	if c.All {
		return r.Outcome == dems.CheckedOut
	}
	if len(r.Tickets) != 1 || (r.Tickets[0].Number != c.Ticket) != (c.Op == dems.ReplaceTicket) {
		return false
	}

	ticket := &r.Tickets[0]
	switch c.Op {
	case dems.CheckIn:
		namesDoor := ticket.By == c.By || r.Again
		return r.Outcome == dems.CheckedIn && ticket.Event == c.Event && namesDoor
	case dems.CheckOut:
		return r.Outcome == dems.CheckedOut && ticket.Event == c.Event
	case dems.GetTicket:
		return r.Outcome == dems.NoOutcome
	case dems.ReplaceTicket:
		return r.Outcome == dems.Replaced
	case dems.UndoCheckIn:
		return r.Outcome == dems.Undone && ticket.Event == c.Event
	}
	return r.Outcome == dems.Cancelled
}

// refusalOf returns a rejection by the rules, with the item, the ticket, the places or the event that it names.
func refusalOf(c *dems.Command, failure *client.Error) attempt {
	result := dems.Result{Code: failure.Code, Sequence: failure.Sequence, Item: failure.Item}
	result.Party.Places = failure.Places
	result.Party.TicketTypes = failure.TicketTypes
	result.Booking = failure.Event
	if failure.Ticket != 0 {
		result.Tickets = []dems.Ticket{{Number: failure.Ticket, CheckedIn: failure.CheckedIn, By: failure.By}}
	}

	got := attempt{outcome: history.Answered, result: result}
	if item := failure.Item; item != nil && uint(*item) >= uint(len(c.OrderItems())) {
		got.problem, got.result.Item = fmt.Sprintf("the error refers to item %d, which does not exist", *item), nil
	}
	return got
}
