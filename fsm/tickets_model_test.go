package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems"
)

// Tickets and the door in the model.

func isCheckedIn(t *dems.Ticket) bool { return !t.CheckedIn.IsZero() }

// stubs returns tickets as an item or a line of an export has them.
func stubs(tickets []dems.Ticket) (short []dems.Ticket) {
	for _, t := range tickets {
		short = append(short, dems.Ticket{Number: t.Number, CheckedIn: t.CheckedIn, Outside: t.Outside, Place: t.Place})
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
	isBarred := func(t dems.Ticket) bool {
		isStranger := m.hasTickets && by.City != t.Event.ID.City
		return roleOf(by) != "manager" || isStranger
	}

	switch {
	case slices.ContainsFunc(tickets, func(t dems.Ticket) bool { return m.mustPay(by, t.Event) }):
		return dems.ForbiddenRole
	case slices.ContainsFunc(those(tickets, isCheckedIn), isBarred):
		return dems.AlreadyCheckedIn
	}
	return dems.OK
}

// giveBack cancels tickets of one customer and event, in orders or not.
func (m *model) giveBack(tickets []dems.Ticket) {
	m.withdraw(tickets)
	m.settle(tickets[0].Event)
}

// withdraw is giveBack that serves nobody.
func (m *model) withdraw(tickets []dems.Ticket) {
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
}

// store adds or replaces a ticket, and returns it as an answer has it.
func (m *model) store(t dems.Ticket) []dems.Ticket {
	m.void([]dems.Ticket{t})
	m.bookings = append(m.bookings, t)
	slices.SortFunc(m.bookings, func(a, b dems.Ticket) int { return cmp.Compare(a.Number, b.Number) })
	return []dems.Ticket{t}
}

func unused(t dems.Ticket) dems.Ticket {
	t.CheckedIn, t.By, t.Outside = time.Time{}, dems.UserID{}, false
	return t
}

// named returns the ticket of a command, or none if its user may not see it.
func (m *model) named(c dems.Command) []dems.Ticket {
	return those(m.bookings, func(t *dems.Ticket) bool {
		return t.Number == c.Ticket && (roleOf(c.By) != "customer" || t.Customer == c.By)
	})
}

func (m *model) cancelTicket(c dems.Command) dems.Result {
	tickets := m.named(c)
	if len(tickets) == 0 {
		return refused(dems.UnknownTicket)
	}
	if code := m.judgeCancelling(c.By, tickets); code != dems.OK {
		return refused(code)
	}

	m.giveBack(tickets)
	tickets[0] = unused(tickets[0])
	return dems.Result{Outcome: dems.Cancelled, Tickets: tickets}
}

// scanned returns the ticket that is shown at a door, or the refusal.
func (m *model) scanned(c dems.Command) (dems.Ticket, dems.Result) {
	found := m.named(c)
	if c.Ticket == 0 {
		found = those(m.bookings, func(t *dems.Ticket) bool { return m.codes[t.Number] == c.Code })
	}

	switch {
	case !m.exists(c.Event):
		return dems.Ticket{}, refused(dems.EventNotFound)
	case found == nil:
		return dems.Ticket{}, refused(dems.UnknownTicket)
	case found[0].Event == c.Event:
		return found[0], dems.Result{}
	case m.hasTickets:
		return dems.Ticket{}, dems.Result{Code: dems.WrongEvent, Booking: found[0].Event}
	}
	return dems.Ticket{}, refused(dems.WrongEvent)
}

func isInside(t *dems.Ticket) bool { return isCheckedIn(t) && !t.Outside }

func (m *model) checkIn(c dems.Command) dems.Result {
	t, refusal := m.scanned(c)
	switch {
	case refusal.Code != dems.OK:
		return refusal
	case isInside(&t):
		return dems.Result{Code: dems.AlreadyCheckedIn, Tickets: []dems.Ticket{t}}
	case t.Outside:
		t.Outside = false
		return dems.Result{Outcome: dems.CheckedIn, Tickets: m.store(t), Again: true}
	}

	t.CheckedIn, t.By = c.Time, c.By
	return dems.Result{Outcome: dems.CheckedIn, Tickets: m.store(t)}
}

func (m *model) checkOut(c dems.Command) dems.Result {
	if c.All && m.exists(c.Event) {
		inside := those(m.ticketsAt(c.Event), isInside)
		for _, t := range inside {
			t.Outside = true
			m.store(t)
		}
		return dems.Result{Outcome: dems.CheckedOut, Count: uint32(len(inside))}
	}

	t, refusal := m.scanned(c)
	switch {
	case refusal.Code != dems.OK:
		return refusal
	case !isInside(&t):
		return refused(dems.NotInside)
	}

	t.Outside = true
	return dems.Result{Outcome: dems.CheckedOut, Tickets: m.store(t)}
}

func (m *model) undoCheckIn(c dems.Command) dems.Result {
	at := slices.IndexFunc(m.bookings, func(t dems.Ticket) bool { return t.Number == c.Ticket && t.Event == c.Event })
	switch {
	case !m.exists(c.Event):
		return refused(dems.EventNotFound)
	case at < 0 || !isCheckedIn(&m.bookings[at]):
		return refused(dems.NotCheckedIn)
	}
	return dems.Result{Outcome: dems.Undone, Tickets: m.store(unused(m.bookings[at]))}
}

// beginTickets follows the raise to level 4.
func (m *model) beginTickets() {
	m.hasTickets, m.orderRevision = true, 1
	for i := range m.orders {
		m.orders[i].revision = 1
	}
}

func (m *model) getTicket(c dems.Command) dems.Result {
	tickets := m.withCodes(m.named(c))
	if tickets == nil {
		return refused(dems.UnknownTicket)
	}

	tickets[0].By = dems.UserID{}
	return dems.Result{Tickets: tickets}
}

func (m *model) replaceTicket(c dems.Command) dems.Result {
	tickets := m.named(c)
	if tickets == nil {
		return refused(dems.UnknownTicket)
	}

	old, next := tickets[0], tickets[0]
	m.lastTicket++
	next.Number, next.Customer = m.lastTicket, cmp.Or(c.Customer, old.Customer)
	if next.Customer != old.Customer {
		next.OrderID = fmt.Sprint("ticket-", next.Number)
	}
	next.OrderID = cmp.Or(c.OrderID, next.OrderID)
	if code := m.judgeReplacing(c.By, old, next); code != dems.OK {
		return refused(code)
	}

	if next.Customer == old.Customer && next.OrderID == old.OrderID {
		m.void(tickets)
	} else {
		m.withdraw(tickets)
	}
	m.stopWaiting(next.Customer, next.Event)
	shown := m.withCodes(m.store(next))
	if next.OrderID != "" {
		m.storeOrder(m.joined(next))
		m.noteOrder(dems.Order{ID: next.OrderID, Customer: next.Customer})
	}

	ended := dems.Ticket{Number: old.Number, Customer: old.Customer, OrderID: old.OrderID}
	return dems.Result{Outcome: dems.Replaced, Tickets: append(shown, ended)}
}

// joined returns the order of a ticket, which may be a new one, with an item for it.
func (m *model) joined(t dems.Ticket) modelOrder {
	o, found := m.orderOf(t.Customer, t.OrderID)
	if !found {
		o = modelOrder{customer: t.Customer, id: t.OrderID, state: dems.Booked}
	}
	if indexOfItem(o.items, t.Event, t.Category) < 0 {
		o.items = append(slices.Clip(o.items), dems.Item{Event: t.Event, Category: t.Category})
	}
	return o
}

// judgeReplacing says whether a user can put a ticket in the place of an old one.
func (m *model) judgeReplacing(by dems.UserID, old, next dems.Ticket) dems.Code {
	isTransfer := next.Customer != old.Customer
	stays := !isTransfer && next.OrderID == old.OrderID
	_, hasHold := m.plainHold(next.Customer, next.Event)
	e, o := m.events[next.Event.String()], m.joined(next)
	has := those(m.takenAt(e.key), func(seat *dems.Ticket) bool { return seat.Customer == next.Customer })

	switch {
	case isTransfer && roleOf(by) == "customer", !stays && m.mustPay(by, e.key):
		return dems.ForbiddenRole
	case isCheckedIn(&old):
		return dems.AlreadyCheckedIn
	case stays:
		return dems.OK
	case hasHold, o.state == dems.Held:
		return dems.AlreadyHeld
	case len(o.items) > 20, len(those(m.bookings, o.hasTicket)) >= 100:
		return dems.TooManySeats
	case isTransfer && uint32(len(has)) >= e.seatsPerCustomer():
		return dems.TooManySeats
	case isTransfer && m.atLimit(next.Customer, e):
		return dems.MonthlyLimit
	}
	return dems.OK
}
