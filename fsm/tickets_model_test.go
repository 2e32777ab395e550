package fsm

import (
	"slices"
	"time"

	"dems"
)

// Tickets and the door in the model.

func isCheckedIn(t *dems.Ticket) bool { return !t.CheckedIn.IsZero() }

// stubs returns tickets as an item or a line of an export has them.
func stubs(tickets []dems.Ticket) (short []dems.Ticket) {
	for _, t := range tickets {
		short = append(short, dems.Ticket{Number: t.Number, CheckedIn: t.CheckedIn})
	}
	return short
}

func (m *model) withCodes(tickets []dems.Ticket) (coded []dems.Ticket) {
	for _, t := range tickets {
		t.Code = m.codes[t.Number]
		coded = append(coded, t)
	}
	return coded
}

func redacted(order dems.Order) dems.Order {
	order.Items = slices.Clone(order.Items)
	for i := range order.Items {
		order.Items[i].Tickets = stubs(order.Items[i].Tickets)
	}
	return order
}

// wallet returns the tickets of an event as their customer's schedule has them.
func (m *model) wallet(customer dems.UserID, event dems.EventKey) []dems.Ticket {
	if !m.hasOrders {
		return nil
	}

	tickets := m.withCodes(m.ticketsOf(customer, event))
	for i := range tickets {
		tickets[i].Customer, tickets[i].By = dems.UserID{}, dems.UserID{}
	}
	return tickets
}

// judgeCancelling says whether a user can give up tickets.
func (m *model) judgeCancelling(by dems.UserID, tickets []dems.Ticket) dems.Code {
	switch {
	case slices.ContainsFunc(tickets, func(t dems.Ticket) bool { return m.mustPay(by, t.Event) }):
		return dems.ForbiddenRole
	case roleOf(by) != "manager" && len(those(tickets, isCheckedIn)) > 0:
		return dems.AlreadyCheckedIn
	}
	return dems.OK
}

// giveBack cancels tickets of one customer and event, in orders or not.
func (m *model) giveBack(tickets []dems.Ticket) {
	customer, event := tickets[0].Customer, tickets[0].Event
	m.void(tickets)

	inOrders := those(tickets, func(t *dems.Ticket) bool { return t.OrderID != "" })
	for _, id := range distinct(inOrders, func(t dems.Ticket) string { return t.OrderID }) {
		o, _ := m.orderOf(customer, id)
		m.storeOrder(o)
		m.noteOrder(dems.Order{ID: id, Customer: customer, State: dems.Booked})
	}
	for _, group := range grouped(inOrders) {
		m.dropped = append(m.dropped, dems.Item{Event: event, Seats: uint32(len(group)), Category: group[0].Category})
	}

	m.settle(event)
}

// mark replaces the check-in of a ticket, and returns the ticket as an answer has it.
func (m *model) mark(at int, checkedIn time.Time, by dems.UserID) []dems.Ticket {
	m.bookings = slices.Clone(m.bookings)
	m.bookings[at].CheckedIn, m.bookings[at].By = checkedIn, by
	return []dems.Ticket{m.bookings[at]}
}

func (m *model) cancelTicket(c dems.Command) dems.Result {
	tickets := those(m.bookings, func(t *dems.Ticket) bool {
		return t.Number == c.Ticket && (roleOf(c.By) != "customer" || t.Customer == c.By)
	})
	if len(tickets) == 0 {
		return refused(dems.UnknownTicket)
	}
	if code := m.judgeCancelling(c.By, tickets); code != dems.OK {
		return refused(code)
	}

	m.giveBack(tickets)
	tickets[0].CheckedIn, tickets[0].By = time.Time{}, dems.UserID{}
	return dems.Result{Outcome: dems.Cancelled, Tickets: tickets}
}

func (m *model) checkIn(c dems.Command) dems.Result {
	at := slices.IndexFunc(m.bookings, func(t dems.Ticket) bool { return m.codes[t.Number] == c.Code })
	switch {
	case !m.exists(c.Event):
		return refused(dems.EventNotFound)
	case at < 0:
		return refused(dems.UnknownTicket)
	case m.bookings[at].Event != c.Event:
		return refused(dems.WrongEvent)
	case isCheckedIn(&m.bookings[at]):
		return dems.Result{Code: dems.AlreadyCheckedIn, Tickets: []dems.Ticket{m.bookings[at]}}
	}
	return dems.Result{Outcome: dems.CheckedIn, Tickets: m.mark(at, c.Time, c.By)}
}

func (m *model) undoCheckIn(c dems.Command) dems.Result {
	at := slices.IndexFunc(m.bookings, func(t dems.Ticket) bool { return t.Number == c.Ticket && t.Event == c.Event })
	switch {
	case !m.exists(c.Event):
		return refused(dems.EventNotFound)
	case at < 0 || !isCheckedIn(&m.bookings[at]):
		return refused(dems.NotCheckedIn)
	}
	return dems.Result{Outcome: dems.Undone, Tickets: m.mark(at, time.Time{}, dems.UserID{})}
}
