package fsm

import (
	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/planted"
)

// A waiting list is in the order of the numbers of its waits. No event has both a free seat and a
// list: whatever frees a seat ends with settle or serve. Serving frees no seat, so it never spreads to
// another event.

// wait returns the number of the customer's wait for an event. The receiver and the event may be nil.
func (c *customer) wait(e *event) (uint64, bool) {
	if c == nil || e == nil {
		return 0, false
	}

	number, found := c.waits().Get(e.seatKey(c.id))
	return number.Value(), found
}

// inLine returns the position of a wait, from 1.
func (e *event) inLine(number uint64) uint32 { return uint32(e.waits.Rank(number) + 1) }

func (m *Machine) operateJoinWaitlist(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	user, c := command.Customer, m.customer(command.Customer)
	if code := m.joinable(e, user, c); code != dems.OK {
		return code
	}

	e = m.wait(state, e, m.enrol(user, c))
	result.Outcome, result.Waits = dems.Waiting, []dems.Wait{{Customer: user, Event: e.key, Position: e.waiting()}}
	return dems.OK
}

// joinable checks in this order: already booked, held or waiting, window, free seats, monthly limit,
// length of the list. The window binds managers, too: a list ends with it.
func (m *Machine) joinable(e *event, user dems.UserID, c *customer) dems.Code {
	if code := c.seated(e); code != dems.OK {
		return code
	}

	_, waiting := c.wait(e)
	switch {
	case waiting:
		return dems.AlreadyWaiting
	case !e.onSale(m.now.atLeast):
		return dems.SalesClosed
	case !e.full():
		return dems.SeatsAvailable
	case !m.withinLimit(user, c, e, nil):
		return dems.MonthlyLimit
	case e.waits.Len() >= m.limits.waiting:
		return dems.WaitlistFull
	}
	return dems.OK
}

func (m *Machine) operateLeaveWaitlist(command *dems.Command, result *dems.Result) dems.Code {
	user, c := command.Customer, m.customer(command.Customer)
	state, e := m.find(command.Event)
	number, waiting := c.wait(e)
	if !waiting {
		return dems.NotWaiting
	}

	m.unwait(state, e, number, c.number)
	result.Outcome, result.Waits = dems.Left, []dems.Wait{{Customer: user, Event: e.key}}
	return dems.OK
}

// settle ends a command that may have freed seats of an event or closed its sales. It returns the
// event, which may be a copy.
func (m *Machine) settle(state *cityState, e *event) *event {
	if closes, set := e.closes(); set && closes <= m.now.atLeast {
		e = m.closeList(state, e)
	}
	return m.serve(state, e)
}

// serve gives the free seats of an event to the first in line. It returns the event, which may be a
// copy.
func (m *Machine) serve(state *cityState, e *event) *event {
	for e.waits.Len() > 0 && !e.full() {
		number, next := e.waits.At(0)
		if planted.Has(planted.Overtaken) {
			number, next = e.waits.At(e.waits.Len() - 1)
		}

		customer := next.customer.Value()
		e = m.unwait(state, e, number, customer)
		c := m.customers.at(customer)

		switch {
		case !m.withinLimit(c.id, c, e, nil):
			m.effect(customer, e, dems.Left, dems.ReasonMonthlyLimit)

		case e.offerSeconds() == 0:
			e = m.book(state, e, customer)
			m.effect(customer, e, dems.Booked, dems.ReasonWaitlist)

		default:
			offer := m.newHold(customer, e.offerSeconds(), true)
			e = m.hold(state, e, offer)
			m.effect(customer, e, dems.Held, dems.ReasonWaitlist).Expires = instant(offer.expires)
		}
	}
	return e
}

// closeList ends the waits of an event, as far as the work of one entry goes. It takes them from the
// end, so nobody is overtaken if a seat is freed before the rest has ended. It returns the event, which
// may be a copy.
func (m *Machine) closeList(state *cityState, e *event) *event {
	count := min(e.waits.Len(), m.timedWork)
	m.timedWork -= count

	first := e.waits.Len() - count
	for range count {
		number, wait := e.waits.At(first)
		e = m.unwait(state, e, number, wait.customer.Value())
		m.effect(wait.customer.Value(), e, dems.Left, dems.ReasonSalesClosed)
	}
	return e
}

// effect notes an effect for the next fact, and returns it.
func (m *Machine) effect(customer uint32, e *event, outcome dems.Outcome, reason dems.Reason) *dems.SeatEffect {
	user := m.customers.at(customer).id
	m.effects = append(m.effects, dems.SeatEffect{Customer: user, Event: e.key, Outcome: outcome, Reason: reason})
	return &m.effects[len(m.effects)-1]
}

// wait adds a wait that the rules allow. It returns the event, which may be a copy.
func (m *Machine) wait(state *cityState, e *event, customer uint32) *event {
	m.lastClaim++
	number := m.lastClaim

	e = m.openEvent(state, e)
	e.waits.Set(number, seatOf(customer))
	m.closeEvent(state, e)

	c, home := m.openCustomer(customer)
	c.openClaims().waits.Set(e.seatKey(c.id), packed.NewUint48(number))
	m.closeCustomer(c, home)

	state.sum.add(seatHash(waitSeed, e, number, c))
	home.add(seatHash(waitIndexSeed, e, number, c))
	return e
}

// unwait removes a wait. It returns the event, which may be a copy.
func (m *Machine) unwait(state *cityState, e *event, number uint64, customer uint32) *event {
	e = m.openEvent(state, e)
	removed, found := e.waits.Delete(number)
	if !found || removed != seatOf(customer) {
		m.fail("wait %d for %s is not that of %s", number, e.key, m.customers.at(customer).id)
	}
	m.closeEvent(state, e)
	m.forgetWait(state, e, number, customer)
	return e
}

// forgetWait removes a wait from everything but its event.
func (m *Machine) forgetWait(state *cityState, e *event, number uint64, customer uint32) {
	c, home := m.openCustomer(customer)
	removed, _ := c.openClaims().waits.Delete(e.seatKey(c.id))
	if removed.Value() != number {
		m.fail("%s does not have wait %d for %s", c.id, number, e.key)
	}
	m.closeCustomer(c, home)

	state.sum.remove(seatHash(waitSeed, e, number, c))
	home.remove(seatHash(waitIndexSeed, e, number, c))
}
