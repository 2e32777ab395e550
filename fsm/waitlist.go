package fsm

import (
	"dems"
	"dems/internal/planted"
)

// A waiting list is in the order of the numbers of its waits. No event has both a free seat and a
// list: whatever frees a seat ends with settle or serve. Serving frees no seat, so it never spreads to
// another event.

func waitHash(seed, eventOrder, number uint64, user dems.UserID) hash {
	return hashOf(seed, eventOrder, number, user.Order())
}

// wait returns the number of the customer's wait for an event. The receiver may be nil.
func (c *customer) wait(key dems.EventKey) (uint64, bool) {
	if c == nil {
		return 0, false
	}
	return c.waits.Get(key.Order())
}

// position returns the position of a wait, from 1. The tree counts its elements, so this is a binary
// search and not a walk.
func (e *event) position(number uint64) uint32 {
	low, high := 0, e.waits.Len()
	for low < high {
		middle := (low + high) / 2
		there, _, _ := e.waits.GetAt(middle)
		if there < number {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return uint32(low + 1)
}

func (m *Machine) operateJoinWaitlist(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	user := command.Customer
	if code := m.joinable(e, user); code != dems.OK {
		return code
	}

	e = m.wait(state, e, user)
	result.Outcome, result.Waits = dems.Waiting, []dems.Wait{{Customer: user, Event: e.key, Position: e.waiting()}}
	return dems.OK
}

// joinable checks in this order: already booked, held or waiting, window, free seats, monthly limit,
// length of the list. The window binds managers, too: a list ends with it.
func (m *Machine) joinable(e *event, user dems.UserID) dems.Code {
	c := m.customer(user)
	if code := c.seated(e.key); code != dems.OK {
		return code
	}

	_, waiting := c.wait(e.key)
	switch {
	case waiting:
		return dems.AlreadyWaiting
	case !e.onSale(m.now.atLeast):
		return dems.SalesClosed
	case !e.full():
		return dems.SeatsAvailable
	case !c.withinLimit(user, e.key, dems.EventKey{}):
		return dems.MonthlyLimit
	case e.waits.Len() >= m.limits.waiting:
		return dems.WaitlistFull
	}
	return dems.OK
}

func (m *Machine) operateLeaveWaitlist(command *dems.Command, result *dems.Result) dems.Code {
	user := command.Customer
	number, waiting := m.customer(user).wait(command.Event)
	if !waiting {
		return dems.NotWaiting
	}

	state, e := m.find(command.Event)
	if e == nil {
		m.fail("%s waits for %s, which does not exist", user, command.Event)
		return dems.NotWaiting
	}

	m.unwait(state, e, number, user)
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
		number, user, _ := e.waits.Min()
		if planted.Has(planted.Overtaken) {
			number, user, _ = e.waits.Max()
		}

		e = m.unwait(state, e, number, user)
		c := m.customer(user)

		switch {
		case !c.withinLimit(user, e.key, dems.EventKey{}):
			m.effect(user, e, dems.Left, dems.ReasonMonthlyLimit)

		case e.offerSeconds() == 0:
			e = m.book(state, e, user, c)
			m.effect(user, e, dems.Booked, dems.ReasonWaitlist)

		default:
			offer := m.newHold(user, e.offerSeconds(), true)
			e = m.hold(state, e, offer)
			m.effect(user, e, dems.Held, dems.ReasonWaitlist).Expires = instant(offer.expires)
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
		number, user, _ := e.waits.GetAt(first)
		e = m.unwait(state, e, number, user)
		m.effect(user, e, dems.Left, dems.ReasonSalesClosed)
	}
	return e
}

// effect notes an effect for the next fact, and returns it.
func (m *Machine) effect(user dems.UserID, e *event, outcome dems.Outcome, reason dems.Reason) *dems.SeatEffect {
	m.effects = append(m.effects, dems.SeatEffect{Customer: user, Event: e.key, Outcome: outcome, Reason: reason})
	return &m.effects[len(m.effects)-1]
}

// wait adds a wait that the rules allow. It returns the event, which may be a copy.
func (m *Machine) wait(state *cityState, e *event, user dems.UserID) *event {
	m.lastClaim++
	number, order := m.lastClaim, e.key.Order()

	e = m.openEvent(state, e)
	e.waits.Set(number, user)
	m.closeEvent(state, e)
	state.sum.add(waitHash(waitSeed, order, number, user))

	home := m.city(user.City)
	c := m.openCustomer(home, user, m.customer(user))
	c.waits.Set(order, number)
	home.sum.add(waitHash(waitIndexSeed, order, number, user))
	m.closeCustomer(home, user, c)
	return e
}

// unwait removes a wait. It returns the event, which may be a copy.
func (m *Machine) unwait(state *cityState, e *event, number uint64, user dems.UserID) *event {
	e = m.openEvent(state, e)
	removed, _ := e.waits.Delete(number)
	if removed != user {
		m.fail("wait %d for %s is not that of %s", number, e.key, user)
	}
	m.closeEvent(state, e)
	m.forgetWait(state, e.key, number, user)
	return e
}

// forgetWait removes a wait from everything but its event.
func (m *Machine) forgetWait(state *cityState, key dems.EventKey, number uint64, user dems.UserID) {
	order := key.Order()
	state.sum.remove(waitHash(waitSeed, order, number, user))

	home := m.city(user.City)
	c := m.openCustomer(home, user, m.customer(user))
	removed, _ := c.waits.Delete(order)
	if removed != number {
		m.fail("%s does not have wait %d for %s", user, number, key)
	}
	home.sum.remove(waitHash(waitIndexSeed, order, number, user))
	m.closeCustomer(home, user, c)
}
