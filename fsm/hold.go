package fsm

import (
	"dems"
	"dems/internal/planted"
)

// hold keeps a seat for a customer. The event and the customer both have it.
type hold struct {
	number  uint64
	expires uint64 // Unix milliseconds of confirmed time
	user    dems.UserID
	offer   bool // it came from the waiting list
}

func (h hold) hash(seed, eventOrder uint64) hash {
	offer := uint64(0)
	if h.offer {
		offer = 1
	}
	return hashOf(seed, eventOrder, h.number, h.expires, h.user.Order(), offer)
}

func (h hold) view(key dems.EventKey) dems.Hold {
	return dems.Hold{Customer: h.user, Event: key, Expires: instant(h.expires), Offer: h.offer}
}

func (h hold) timer(key dems.EventKey) timer {
	due := h.expires
	if planted.Has(planted.EarlyExpiry) {
		due -= min(due, 2000)
	}
	return timer{time: due, hold: h.number, event: key.Order()}
}

// hold returns the customer's hold of an event. The receiver may be nil.
func (c *customer) hold(key dems.EventKey) (hold, bool) {
	if c == nil {
		return hold{}, false
	}
	return c.holds.Get(key.Order())
}

// ownHolds returns the number of the customer's holds that are no offers. The receiver may be nil.
func (c *customer) ownHolds() (count int) {
	if c == nil {
		return 0
	}

	c.holds.Scan(func(_ uint64, h hold) bool {
		if !h.offer {
			count++
		}
		return true
	})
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
	if code := c.seated(e.key); code != dems.OK {
		return code
	}
	if code := m.seatable(command, e, c, dems.EventKey{}); code != dems.OK {
		return code
	}
	if c.ownHolds() >= dems.MaxHolds {
		return dems.TooManyHolds
	}

	h := m.newHold(command.Customer, command.Seconds, false)
	m.hold(state, e, h)
	result.Outcome, result.Holds = dems.Held, []dems.Hold{h.view(e.key)}
	return dems.OK
}

func (m *Machine) operateReleaseHold(command *dems.Command, result *dems.Result) dems.Code {
	h, held := m.customer(command.Customer).hold(command.Event)
	if !held {
		return dems.NotHeld
	}

	state, e := m.find(command.Event)
	if e == nil {
		m.fail("%s has a hold of %s, which does not exist", h.user, command.Event)
		return dems.NotHeld
	}

	m.settle(state, m.unhold(state, e, h))
	result.Outcome, result.Holds = dems.Released, []dems.Hold{h.view(e.key)}
	return dems.OK
}

// newHold returns a hold that begins now. It counts from the latest time that it may be, so it never
// ends early.
func (m *Machine) newHold(user dems.UserID, seconds uint32, offer bool) hold {
	m.lastClaim++
	return hold{number: m.lastClaim, expires: m.now.atMost + 1000*uint64(seconds), user: user, offer: offer}
}

// hold adds a hold that the rules allow. It returns the event, which may be a copy.
func (m *Machine) hold(state *cityState, e *event, h hold) *event {
	order := e.key.Order()
	e = m.openEvent(state, e)
	e.holds.Set(h.number, h)
	m.closeEvent(state, e)
	state.sum.add(h.hash(holdSeed, order))
	m.timers.ends.Set(h.timer(e.key))

	home := m.city(h.user.City)
	c := m.openCustomer(home, h.user, m.customer(h.user))
	_, replaced := c.holds.Set(order, h)
	if replaced {
		m.fail("%s holds %s twice", h.user, e.key)
	}
	home.sum.add(h.hash(holdIndexSeed, order))
	m.closeCustomer(home, h.user, c)
	return e
}

// unhold removes a hold. It returns the event, which may be a copy.
func (m *Machine) unhold(state *cityState, e *event, h hold) *event {
	e = m.openEvent(state, e)
	removed, _ := e.holds.Delete(h.number)
	if removed != h {
		m.fail("hold %d of %s is not that of %s", h.number, e.key, h.user)
	}
	m.closeEvent(state, e)
	m.forgetHold(state, e.key, h)
	return e
}

// forgetHold removes a hold from everything but its event.
func (m *Machine) forgetHold(state *cityState, key dems.EventKey, h hold) {
	order := key.Order()
	state.sum.remove(h.hash(holdSeed, order))
	m.timers.ends.Delete(h.timer(key))

	home := m.city(h.user.City)
	c := m.openCustomer(home, h.user, m.customer(h.user))
	removed, _ := c.holds.Delete(order)
	if removed != h {
		m.fail("%s does not have hold %d of %s", h.user, h.number, key)
	}
	home.sum.remove(h.hash(holdIndexSeed, order))
	m.closeCustomer(home, h.user, c)
}
