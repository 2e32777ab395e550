package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/seating"
)

// Each booked seat is a ticket. The number of a booking and the number of its ticket are the same thing.

// hasBooked reports whether the customer has a ticket of an event. Both c and e may be nil.
func (c *customer) hasBooked(e *event) bool {
	if c == nil || e == nil {
		return false
	}

	for range seatsUnder(&c.bookings, e.seatKey(c.id)) {
		return true
	}
	return false
}

// ticketsOf returns the customer's tickets of an event, oldest first. Both c and e may be nil.
func (c *customer) ticketsOf(e *event) []uint64 { return c.ticketsIn(nil, e) }

// ticketsIn is like ticketsOf, but reuses memory for the result if it fits.
func (c *customer) ticketsIn(memory []uint64, e *event) []uint64 {
	if c == nil || e == nil {
		return nil
	}

	tickets := memory[:0]
	for _, number := range seatsUnder(&c.bookings, e.seatKey(c.id)) {
		tickets = append(tickets, number.Value())
	}
	slices.Sort(tickets)
	return tickets
}

// bookedGroups returns the customer's bookings of an event, in the order of their oldest tickets. The
// receiver and the event may be nil.
func (c *customer) bookedGroups(e *event) (groups []seatGroup) {
	tickets := c.ticketsOf(e)
	for i, number := range tickets {
		booking, _ := e.bookings.Get(number)
		if at := slices.IndexFunc(groups, func(g seatGroup) bool { return g.seat == booking }); at >= 0 {
			groups[at].tickets = append(groups[at].tickets, number)
		} else {
			groups = append(groups, seatGroup{event: e, seat: booking, tickets: tickets[i : i+1 : i+1]})
		}
	}
	return groups
}

func (s *state) bookingHash(e *event, number uint64, booking seat, c *customer) hash {
	return s.withParty(seatHash(bookingSeed, e, number, c), e, booking, 1)
}

// book issues new tickets of e to the owner of booking. seats is how many, and places is empty unless the seats are
// numbered. The caller has checked the rules. first is the number of the first ticket; the others follow consecutively.
func (m *Machine) book(e *event, booking seat, seats uint32, places []seating.Place) (first uint64) {
	first = m.lastBooking + 1
	m.buffers.issued = m.buffers.issued[:0]
	for range seats {
		m.lastBooking++
		m.buffers.issued = append(m.buffers.issued, m.lastBooking)
	}
	m.addTickets(e, booking, m.buffers.issued, places)
	return first
}

// justBooked returns the tickets that the latest call of book has issued for e. They are valid until the next call.
func (m *Machine) justBooked(e *event) seatGroup {
	return seatGroup{event: m.current(e), tickets: m.buffers.issued}
}

// bookParty is like book, but returns the new seats as results show them.
func (m *Machine) bookParty(e *event, booking seat, seats uint32, places []seating.Place) dems.Party {
	first := m.book(e, booking, seats, places)
	party := m.party(e, booking, seats)
	// Below level 3, results have no party, so it has to stay zero.
	if party.Seats > 0 {
		party.Ticket = first
		party.Places, party.Split = m.shownPlaces(e, places)
	}
	return party
}

// addTickets adds tickets with the given numbers to e and to their customer. The numbers are either new, or come from
// an event that is being removed.
func (m *Machine) addTickets(e *event, booking seat, numbers []uint64, places []seating.Place) {
	state := m.city(e.key.ID.City)
	e = m.openEvent(state, e)
	c, home := m.openCustomer(m.customerOf(booking))

	for _, number := range numbers {
		e.bookings.Set(number, booking)
		m.tickets.add(number, e)
		if !addSeat(&c.bookings, e.seatKey(c.id), packed.NewUint48(number)) {
			m.fail("%s has too many tickets of %s", c.id, e.key)
		}

		// The event and the customer each have the ticket, and each copy is hashed, so damage to either shows.
		state.sum.add(m.bookingHash(e, number, booking, c))
		home.add(seatHash(indexSeed, e, number, c))
	}

	m.takePlaces(state, &seatGroup{event: e, tickets: numbers}, places)
	e.count(booking.category, len(numbers), 0)
	m.customers.counts.gained(c, e, len(numbers))
	m.closeCustomer(c, home)
	m.closeEvent(state, e)
}

// unbook removes the tickets of a group from the event and the customer.
func (m *Machine) unbook(g *seatGroup) {
	state := m.city(g.event.key.ID.City)
	e := m.openEvent(state, g.event)
	m.forgetTickets(state, e, g)
	opened := seatGroup{event: e, tickets: g.tickets}
	opened.leavePlaces(state)
	opened.forgetTypes(state)

	for _, number := range g.tickets {
		if removed, found := e.bookings.Delete(number); !found || removed != g.seat {
			m.fail("booking %d of %s is not that of %s", number, e.key, m.userOf(g.seat))
		}
		e.dropCheckIn(state, number)
	}

	e.count(g.category, -len(g.tickets), 0)
	m.closeEvent(state, e)
}

// forgetTickets removes the tickets of g from their customer, the ticket index and the digest, but leaves them in e.
func (m *Machine) forgetTickets(state *cityState, e *event, g *seatGroup) {
	c, home := m.openCustomer(m.customerOf(g.seat))
	for _, number := range g.tickets {
		m.tickets.remove(number)
		if !removeSeat(&c.bookings, e.seatKey(c.id), packed.NewUint48(number)) {
			m.fail("%s does not hold booking %d of %s", c.id, number, e.key)
		}

		state.sum.remove(m.bookingHash(e, number, g.seat, c))
		home.remove(seatHash(indexSeed, e, number, c))
	}
	m.customers.counts.lost(c, e)
	m.closeCustomer(c, home)
}

// removeSeats removes the tickets or the hold of a group. The caller then serves the waiting list.
func (m *Machine) removeSeats(g *seatGroup) {
	if g.isHeld() {
		m.unhold(g.event, g.hold)
	} else {
		m.unbook(g)
		m.noteIfLeft(g)
	}
}
