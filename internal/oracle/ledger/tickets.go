package ledger

import (
	"cmp"
	"slices"

	"dems"
)

// useTicket cancels a ticket, checks it in or out, or undoes its check-in.
func (l *Ledger) useTicket(e *event, c *dems.Change) {
	if c.All {
		l.checkOutAll(e, c.Inside)
		return
	}

	t := l.namedTicket(e, c.Customer, seatNamedBy(c))
	if t == nil {
		return
	}

	switch {
	case c.Op == dems.CancelTicket:
		l.cancel(e, c.Customer, t)
	case c.Op == dems.CheckIn && t.isInside() && c.PassedAt.IsZero():
		l.objectf("ticket %d is checked in twice", t.number)
	case c.Op == dems.CheckIn && c.CheckedIn.IsZero():
		l.objectf("the check-in of ticket %d has no time", t.number)
	case c.Op == dems.CheckIn && c.Again != t.isUsed():
		l.objectf("the check-in of ticket %d is wrong about whether the guest returns", t.number)
	case c.Outside && t.isInside():
		l.objectf("a check-in puts ticket %d outside", t.number)
	case c.Op == dems.CheckOut && !t.isInside():
		l.objectf("ticket %d is not inside", t.number)
	case c.Op == dems.UndoCheckIn && !t.isUsed():
		l.objectf("ticket %d is not checked in", t.number)
	case c.Op != dems.UndoCheckIn && t.isUsed() && !c.CheckedIn.Equal(t.checkedIn):
		l.objectf("ticket %d loses its first check-in", t.number)
	default:
		e.checkIn(t, c.CheckedIn, c.Op == dems.CheckOut || c.Outside)
	}
}

// namedTicket returns the ticket that a change describes, or nil. A ticket from level 2 has no known number, and takes
// it from seat.
func (l *Ledger) namedTicket(e *event, customer dems.UserID, seat dems.Party) *ticket {
	t := cmp.Or(e.ticket(customer, seat.Ticket), e.ticket(customer, 0))
	if t == nil || t.party() != seatOf(seat, 0) {
		l.objectf("%s has no ticket %d of that order, category, place and type for %s", customer, seat.Ticket, e.key)
		return nil
	}

	t.number = seat.Ticket
	return t
}

func (l *Ledger) checkOutAll(e *event, count uint32) {
	if inside := e.checkedIn - e.outside; inside != int(count) {
		l.objectf("%d are checked out of %s, and %d are inside", count, e.key, inside)
	}

	for _, p := range e.customers {
		for _, t := range p.tickets {
			e.checkIn(t, t.checkedIn, t.isUsed())
		}
	}
}

// replace ends a ticket, and gives its seat a new one.
func (l *Ledger) replace(e *event, c *dems.Change) {
	if c.Replaced == nil {
		l.objectf("it does not name the former ticket")
		return
	}

	seat := seatNamedBy(c)
	seat.Ticket, seat.OrderID = c.Replaced.Number, c.Replaced.OrderID
	t := l.namedTicket(e, c.Replaced.Customer, seat)
	if t == nil {
		return
	}
	if t.isUsed() {
		l.objectf("ticket %d is used, and is replaced", t.number)
	}

	l.cancel(e, c.Replaced.Customer, t)
	l.issue(e, c.Customer, seatNamedBy(c), c.Ticket)
}

// reseat gives a ticket another place, and in an exchange the other ticket its former one.
func (l *Ledger) reseat(e *event, c *dems.Change) {
	move := func(customer dems.UserID, seat dems.Party, from, to dems.PlaceList) {
		seat.Places = from
		if t := l.namedTicket(e, customer, seat); t != nil {
			l.moveTicket(e, t, to)
		}

		isNamed := func(o dems.Order) bool { return o.Customer == customer && o.ID == seat.OrderID }
		if seat.OrderID != "" && !slices.ContainsFunc(c.Orders, isNamed) {
			l.objectf("the order %s of %s changes, and is not named", seat.OrderID, customer)
		}
	}

	move(c.Customer, seatNamedBy(c), cmp.Or(c.FormerPlaces, c.Places), c.Places)
	if other := c.Exchanged; other != nil {
		seat := dems.Party{Category: c.Category, OrderID: other.OrderID, Ticket: other.Number, TicketTypes: typeOf(other.TicketType)}
		move(other.Customer, seat, c.Places, dems.PlaceList(other.Place))
	}
}

func (l *Ledger) moveTicket(e *event, t *ticket, to dems.PlaceList) {
	l.occupy(e, t.party(), -1)
	t.place = string(to)
	l.occupy(e, t.party(), 1)
}

// hasNumbers reports whether a removal lists the tickets of the booking. Below level 4 it lists none.
func (b booking) hasNumbers(listed *[]uint64) bool {
	if listed == nil {
		return true
	}
	return slices.EqualFunc(b.tickets, *listed, func(t *ticket, number uint64) bool {
		return cmp.Or(t.number, number) == number
	})
}

// moveIn adds a booking of a removed event to its target. From level 4 on, the tickets keep their numbers.
func (l *Ledger) moveIn(target *event, moved *dems.Affected) {
	if moved.Tickets == nil {
		l.book(target, moved.Customer, moved.Party)
		return
	}

	l.movesTickets, target.hasMovedTickets = true, true
	for i, number := range *moved.Tickets {
		l.addTicket(target, moved.Customer, seatOf(moved.Party, i), number)
	}
}

// knowsOrder reports whether the ledger can tell the order of the event's bookings. It cannot where moved tickets stand
// among those of level 2, whose numbers no change has told.
func (e *event) knowsOrder() bool {
	if !e.hasMovedTickets {
		return true
	}

	for _, p := range e.customers {
		if len(p.tickets) > 0 && p.tickets[0].firstNumber == 0 {
			return false
		}
	}
	return true
}
