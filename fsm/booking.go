package fsm

import "dems/fsm/internal/packed"

// booking returns the number of the customer's booking of an event. The receiver and the event may be nil.
func (c *customer) booking(e *event) (uint64, bool) {
	if c == nil || e == nil {
		return 0, false
	}

	number, found := c.bookings.Get(e.seatKey(c.id))
	return number.Value(), found
}

// book adds a booking that the rules allow. It returns the event, which may be a copy.
func (m *Machine) book(state *cityState, e *event, customer uint32) *event {
	m.lastBooking++
	number := m.lastBooking

	e = m.openEvent(state, e)
	e.bookings.Set(number, seatOf(customer))
	m.closeEvent(state, e)

	c, home := m.openCustomer(customer)
	if c.bookings.Set(e.seatKey(c.id), packed.NewUint48(number)) {
		m.fail("%s booked %s twice", c.id, e.key)
	}
	c.planted.add(c.id, e)
	m.closeCustomer(c, home)

	state.sum.add(seatHash(bookingSeed, e, number, c))
	home.add(seatHash(indexSeed, e, number, c))
	return e
}

// unbook removes a booking from the event and the customer. The seat goes to the first in line,
// so a command does this last.
func (m *Machine) unbook(state *cityState, e *event, number uint64, customer uint32) {
	e = m.openEvent(state, e)
	removed, found := e.bookings.Delete(number)
	if !found || removed != seatOf(customer) {
		m.fail("booking %d of %s is not that of %s", number, e.key, m.customers.at(customer).id)
	}
	m.closeEvent(state, e)

	m.forgetBooking(state, e, number, customer)
	m.settle(state, e)
}

// forgetBooking removes a booking from everything but its event.
func (m *Machine) forgetBooking(state *cityState, e *event, number uint64, customer uint32) {
	c, home := m.openCustomer(customer)
	removed, _ := c.bookings.Delete(e.seatKey(c.id))
	if removed.Value() != number {
		m.fail("%s does not hold booking %d of %s", c.id, number, e.key)
	}
	m.closeCustomer(c, home)

	state.sum.remove(seatHash(bookingSeed, e, number, c))
	home.remove(seatHash(indexSeed, e, number, c))
}
