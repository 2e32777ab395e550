package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/seating"
)

// hold reserves seats of one category for a customer. Both the event and the customer store it. A held order has one
// hold for each item. A customer who has a hold outside an order has no other seats of that event.
type hold struct {
	number  uint64
	expires uint64 // Unix milliseconds of confirmed time
	seat
	seats uint8
	offer bool // it came from the waiting list
}

func (s *state) holdHash(seed uint64, e *event, h hold, c *customer) hash {
	offer := uint64(0)
	if h.offer {
		offer = 1
	}
	return s.withParty(hashOf(seed, e.tag, h.number, h.expires, c.tag, offer), e, h.seat, uint32(h.seats))
}

func (s *state) holdView(e *event, h hold) dems.Hold {
	return dems.Hold{
		Customer: s.userOf(h.seat), Event: e.key, Expires: instant(h.expires), Offer: h.offer,
		Party: s.partyOf(new(h.group(e))),
	}
}

func (h hold) timer(e *event) timer {
	return timer{time: h.expires, hold: h.number, event: e.number}
}

// holdsOf returns the customer's holds of an event, oldest first. Both c and e may be nil.
func (c *customer) holdsOf(e *event) (holds []hold) {
	if c == nil || c.holdsAndWaits == nil || e == nil {
		return nil
	}

	for _, h := range seatsUnder(&c.holdsAndWaits.holds, e.seatKey(c.id)) {
		holds = append(holds, h)
	}
	slices.SortFunc(holds, func(a, b hold) int { return cmp.Compare(a.number, b.number) })
	return holds
}

// plainHold returns the hold or offer that c has for e outside any order, and reports whether there is one. Both c and
// e may be nil.
func (c *customer) plainHold(e *event) (hold, bool) {
	if c == nil || c.holdsAndWaits == nil || e == nil {
		return hold{}, false
	}

	h, found := c.holdsAndWaits.holds.Get(e.seatKey(c.id)) // such a hold is c's only one for e, so it has c's first key
	return h, found && !h.inOrder
}

// inSeconds returns the expiry of a hold that begins now and lasts for seconds, in Unix milliseconds. It counts from
// the upper bound of the confirmed time, so the hold never expires early.
func (s *state) inSeconds(seconds uint32) uint64 { return s.now.atMost + 1000*uint64(seconds) }

func (m *Machine) newHold(of seat, seats uint32, expires uint64) hold {
	m.lastHoldOrWait++
	return hold{number: m.lastHoldOrWait, expires: expires, seat: of, seats: uint8(seats)}
}

// hold adds h to e and to its customer. The caller has checked the rules.
func (m *Machine) hold(e *event, h hold, places []seating.Place) {
	state := m.city(e.key.ID.City)
	e = m.openEvent(state, e)
	e.holds.Set(h.number, h)
	m.takePlaces(state, new(h.group(e)), places)
	e.count(h.category, 0, int(h.seats))
	m.closeEvent(state, e)
	m.timers.ends.Set(h.timer(e))

	c, home := m.openCustomer(m.customerOf(h.seat))
	if !addSeat(&c.openHoldsAndWaits().holds, e.seatKey(c.id), h) {
		m.fail("%s has too many holds of %s", c.id, e.key)
	}
	m.customers.counts.addHold(c, h)
	m.customers.counts.gained(c, e, int(h.seats))
	m.closeCustomer(c, home)

	state.sum.add(m.holdHash(holdSeed, e, h, c))
	home.add(m.holdHash(holdIndexSeed, e, h, c))
}

// unhold removes a hold.
func (m *Machine) unhold(e *event, h hold) {
	state := m.city(e.key.ID.City)
	e = m.openEvent(state, e)
	if removed, _ := e.holds.Delete(h.number); removed != h {
		m.fail("hold %d of %s is not that of %s", h.number, e.key, m.userOf(h.seat))
	}
	opened := h.group(e)
	opened.leavePlaces(state)
	opened.forgetTypes(state)
	e.count(h.category, 0, -int(h.seats))
	m.closeEvent(state, e)
	m.forgetHold(state, e, h)
}

// forgetHold removes h from its customer, the timers and the digest, but leaves it in e.
func (m *Machine) forgetHold(state *cityState, e *event, h hold) {
	m.timers.ends.Delete(h.timer(e))
	if h.offer {
		m.forgetUnsentOffer(h.number)
	}

	c, home := m.openCustomer(m.customerOf(h.seat))
	if !removeSeat(&c.openHoldsAndWaits().holds, e.seatKey(c.id), h) {
		m.fail("%s does not have hold %d of %s", c.id, h.number, e.key)
	}
	m.customers.counts.removeHold(c, h)
	m.customers.counts.lost(c, e)
	m.closeCustomer(c, home)

	state.sum.remove(m.holdHash(holdSeed, e, h, c))
	home.remove(m.holdHash(holdIndexSeed, e, h, c))
}

// endingWith returns the groups that are released when h is: all groups of its order, or only h if it is in no order.
func (s *state) endingWith(e *event, h hold) []seatGroup {
	if o := s.orderOf(h.seat); o != nil {
		return s.groupsOf(o)
	}
	return []seatGroup{h.group(e)}
}

// release returns the effect that reports the release of the held group g. It changes nothing.
func (s *state) release(g *seatGroup, reason dems.Reason) dems.SeatEffect {
	return dems.SeatEffect{
		Customer: s.userOf(g.seat), Event: g.event.key, Outcome: dems.Released, Reason: reason,
		Party: s.partyOf(g),
	}
}
