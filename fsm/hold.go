package fsm

import (
	"dems"
	"dems/internal/planted"
)

// hold keeps a seat for a customer. The event and the customer both have it.
type hold struct {
	number   uint64
	expires  uint64 // Unix milliseconds of confirmed time
	customer uint32
	offer    bool // it came from the waiting list
}

func (h hold) hash(seed uint64, e *event, c *customer) hash {
	offer := uint64(0)
	if h.offer {
		offer = 1
	}
	return hashOf(seed, e.tag, h.number, h.expires, c.tag, offer)
}

func (h hold) view(user dems.UserID, e *event) dems.Hold {
	return dems.Hold{Customer: user, Event: e.key, Expires: instant(h.expires), Offer: h.offer}
}

func (h hold) timer(e *event) timer {
	due := h.expires
	if planted.Has(planted.EarlyExpiry) {
		due -= min(due, 2000)
	}
	return timer{time: due, hold: h.number, event: e.number}
}

// hold returns the customer's hold of an event. The receiver and the event may be nil.
func (c *customer) hold(e *event) (hold, bool) {
	if c == nil || c.claims == nil || e == nil {
		return hold{}, false
	}
	return c.claims.holds.Get(e.seatKey(c.id))
}

// ownHolds returns the number of the customer's holds that are no offers. The receiver may be nil.
func (c *customer) ownHolds() (count int) {
	for _, h := range c.holds().All() {
		if !h.offer {
			count++
		}
	}
	return count
}

// operateHoldSeat checks in this order: existence, already booked, already held, window, capacity,
// monthly limit, number of holds.
func (m *Machine) operateHoldSeat(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	c := m.customer(command.Customer)
	if code := c.seated(e); code != dems.OK {
		return code
	}
	if code := m.seatable(command, e, c, nil); code != dems.OK {
		return code
	}
	if c.ownHolds() >= dems.MaxHolds {
		return dems.TooManyHolds
	}

	h := m.newHold(m.enrol(command.Customer, c), command.Seconds, false)
	m.hold(state, e, h)
	result.Outcome, result.Holds = dems.Held, []dems.Hold{h.view(command.Customer, e)}
	return dems.OK
}

func (m *Machine) operateReleaseHold(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	h, held := m.customer(command.Customer).hold(e)
	if !held {
		return dems.NotHeld
	}

	m.settle(state, m.unhold(state, e, h))
	result.Outcome, result.Holds = dems.Released, []dems.Hold{h.view(command.Customer, e)}
	return dems.OK
}

// newHold returns a hold that begins now. It counts from the latest time that it may be, so it never
// ends early.
func (m *Machine) newHold(customer, seconds uint32, offer bool) hold {
	m.lastClaim++
	return hold{number: m.lastClaim, expires: m.now.atMost + 1000*uint64(seconds), customer: customer, offer: offer}
}

// hold adds a hold that the rules allow. It returns the event, which may be a copy.
func (m *Machine) hold(state *cityState, e *event, h hold) *event {
	e = m.openEvent(state, e)
	e.holds.Set(h.number, h)
	m.closeEvent(state, e)
	m.timers.ends.Set(h.timer(e))

	c, home := m.openCustomer(h.customer)
	if c.openClaims().holds.Set(e.seatKey(c.id), h) {
		m.fail("%s holds %s twice", c.id, e.key)
	}
	m.closeCustomer(c, home)

	state.sum.add(h.hash(holdSeed, e, c))
	home.add(h.hash(holdIndexSeed, e, c))
	return e
}

// unhold removes a hold. It returns the event, which may be a copy.
func (m *Machine) unhold(state *cityState, e *event, h hold) *event {
	e = m.openEvent(state, e)
	removed, _ := e.holds.Delete(h.number)
	if removed != h {
		m.fail("hold %d of %s is not that of %s", h.number, e.key, m.customers.at(h.customer).id)
	}
	m.closeEvent(state, e)
	m.forgetHold(state, e, h)
	return e
}

// forgetHold removes a hold from everything but its event.
func (m *Machine) forgetHold(state *cityState, e *event, h hold) {
	m.timers.ends.Delete(h.timer(e))

	c, home := m.openCustomer(h.customer)
	removed, _ := c.openClaims().holds.Delete(e.seatKey(c.id))
	if removed != h {
		m.fail("%s does not have hold %d of %s", c.id, h.number, e.key)
	}
	m.closeCustomer(c, home)

	state.sum.remove(h.hash(holdSeed, e, c))
	home.remove(h.hash(holdIndexSeed, e, c))
}
