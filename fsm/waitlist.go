package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// A wait is an entry of a waiting list, which is sorted by the numbers of its waits. These rules hold between commands:
//
//   - No wait fits the free seats, because whatever frees a seat finishes with updateWaitlist or serveWaitlist. The one
//     exception is a list for which awaitsOpening is true.
//   - No customer waits for an event at which they have a seat.
//
// Serving a list frees no seat, so it never affects the list of another event.

// wait is a party on a waiting list, as its event has it.
type wait struct {
	customer packed.Uint32
	wantedSeats
}

// seat returns the seat that the party waits for.
func (w wait) seat() seat { return seat{owner: w.customer, category: w.category} }

func (s *state) waitHash(e *event, number uint64, w wait, c *customer) hash {
	h := s.withParty(seatHash(waitSeed, e, number, c), e, w.seat(), uint32(w.seats))
	if w.apart {
		return hashOf(apartSeed, h.Hi, h.Lo)
	}
	return h
}

// waitView returns the wait of e with number as results show it.
func (s *state) waitView(e *event, number uint64, position uint32) dems.Wait {
	w, party := s.waitingParty(e, number)
	party.Apart = w.apart
	return dems.Wait{Customer: s.userOf(w.seat()), Event: e.key, Position: position, Party: party}
}

// waitEffect returns the effect that reports the end of the wait of e with number, which must still exist. It changes
// nothing.
func (s *state) waitEffect(e *event, number uint64, outcome dems.Outcome, reason dems.Reason) dems.SeatEffect {
	w, party := s.waitingParty(e, number)
	return dems.SeatEffect{Customer: s.userOf(w.seat()), Event: e.key, Outcome: outcome, Reason: reason, Party: party}
}

// waitingParty returns the wait of e with number, and the seats that it asks for.
func (s *state) waitingParty(e *event, number uint64) (wait, dems.Party) {
	w, _ := e.waits.Get(number)
	party := s.party(e, w.seat(), uint32(w.seats))
	party.TicketTypes = e.typesOfWait(number)
	return w, party
}

// wait returns the number of the customer's wait for an event. Both c and e may be nil.
func (c *customer) wait(e *event) (uint64, bool) {
	if c == nil || c.holdsAndWaits == nil || e == nil {
		return 0, false
	}

	number, found := c.holdsAndWaits.waits.Get(e.seatKey(c.id))
	return number.Value(), found
}

// waitPosition returns the position of a wait, from 1.
func (e *event) waitPosition(number uint64) uint32 { return uint32(e.waits.Rank(number) + 1) }

func (m *Machine) operateJoinWaitlist(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	user, c := command.Customer, m.customer(command.Customer)
	wanted := wantedSeats{category: e.categoryNamed(command.Category), seats: uint8(command.Count()), apart: command.Apart}
	if code := m.joinable(e, wanted, command, c); code != dems.OK {
		if code == dems.UnknownTicketType {
			result.Party.TicketTypes = e.listedTypes()
		}
		return code
	}

	position := e.waiting() + 1
	number := m.wait(e, wait{packed.NewUint32(m.ensureCustomer(user, c)), wanted}, command.TicketTypes)
	result.Outcome, result.Waits = dems.Waiting, []dems.Wait{m.waitView(m.current(e), number, position)}
	return dems.OK
}

// joinable returns OK if c, the customer of command, may join the waiting list of e. It checks in this order: category,
// ticket types, already booked, held or waiting, sales window, seats per customer, free seats, monthly limit, length of
// the list. The sales window applies even to managers, because the list closes when sales do.
func (m *Machine) joinable(e *event, wanted wantedSeats, command *dems.Command, c *customer) dems.Code {
	if !e.sells(wanted.category) {
		return dems.UnknownCategory
	}
	for name := range command.TicketTypes.All() {
		if !e.allowsType(name) {
			return dems.UnknownTicketType
		}
	}
	if code := c.duplicateRefusal(e); code != dems.OK {
		return code
	}

	_, waiting := c.wait(e)
	switch {
	case waiting:
		return dems.AlreadyWaiting
	case !m.isOnSale(e):
		return dems.SalesClosed
	case uint32(wanted.seats) > e.seatsPerCustomer():
		return dems.TooManySeats
	case feature.Has(m.Level(), feature.Tickets) && !e.couldFit(wanted): // it would not fit even the empty event
		return dems.TooManySeats
	case e.fits(wanted):
		return dems.SeatsAvailable
	case !m.withinLimit(command.Customer, c, e, 1):
		return dems.MonthlyLimit
	case e.waits.Len() >= m.limits.waiting:
		return dems.WaitlistFull
	}
	return dems.OK
}

func (m *Machine) operateLeaveWaitlist(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	number, waiting := m.customer(command.Customer).wait(e)
	if !waiting {
		return dems.NotWaiting
	}

	result.Outcome, result.Waits = dems.Left, []dems.Wait{m.waitView(e, number, 0)}
	m.unwait(e, number)
	return dems.OK
}

// endWait ends the wait of a customer who takes seats of the event in another way, if there is one.
func (m *Machine) endWait(e *event, customer uint32) {
	if number, waiting := m.customers.at(customer).wait(e); waiting {
		m.cancelWait(e, number, dems.ReasonOrder)
	}
}

// cancelWait ends a wait without a seat, and notes that for the next fact.
func (m *Machine) cancelWait(e *event, number uint64, reason dems.Reason) {
	m.pending.effects = append(m.pending.effects, m.waitEffect(m.current(e), number, dems.Left, reason))
	m.unwait(e, number)
}

// cancelUnfitWaits cancels the waits of e that could never be served after an update. changed is e as it will be then.
func (m *Machine) cancelUnfitWaits(e, changed *event) {
	reasonFor := func(d wantedSeats) dems.Reason {
		switch {
		case !changed.sells(changed.categoryNamed(e.quota(d.category).name)):
			return dems.ReasonUnknownCategory
		case uint32(d.seats) > changed.seatsPerCustomer():
			return dems.ReasonTooManySeats
		}
		return 0
	}

	var unfit []uint64
	for i := range e.queues {
		if q := &e.queues[i]; reasonFor(q.wantedSeats) != 0 {
			for number := range q.numbers.All() {
				unfit = append(unfit, number)
			}
		}
	}

	slices.Sort(unfit)
	for _, number := range unfit {
		w, _ := m.current(e).waits.Get(number)
		m.cancelWait(e, number, reasonFor(w.wantedSeats))
	}
}

// updateWaitlist closes the waiting list of e if its sales have closed, and gives its free seats to those who still wait.
// Every command that may have freed seats of e, or closed its sales, ends with it.
func (m *Machine) updateWaitlist(e *event) {
	if closes, set := e.closes(); set && closes <= m.now.atLeast {
		m.closeWaitlist(e)
	}
	m.serveWaitlist(e)
}

// awaitsOpening reports whether the waiting list of e must not get seats now, because sales have not opened yet or the
// list is paused. openSales serves the list when that ends.
func (s *state) awaitsOpening(e *event) bool {
	opens, _ := e.opens()
	isEarly := s.now.atLeast < opens && feature.Has(s.Level(), feature.Tickets)
	return isEarly || s.isWaitlistPaused(e)
}

// canServeWaitlist reports whether the list of an event has a party that can get its seats now.
func (s *state) canServeWaitlist(e *event) bool { return e.firstThatFits() != 0 && !s.awaitsOpening(e) }

// serveWaitlist gives the free seats of an event to the first in line who fit.
func (m *Machine) serveWaitlist(e *event) {
	e = m.current(e)
	heads := e.queueHeads()
	for range e.waiting() {
		number := heads.next(e)
		if number == 0 || m.awaitsOpening(e) || m.failure != nil {
			return
		}

		m.pending.effects = append(m.pending.effects, m.seatParty(e, number))
		e = m.current(e)
	}
}

// seatParty ends the wait with number, and books or offers its seats, unless the monthly limit bars that. The seats get
// the ticket types of the wait, even those that the event has stopped listing since.
func (m *Machine) seatParty(e *event, number uint64) dems.SeatEffect {
	effect := m.waitEffect(e, number, dems.Booked, dems.ReasonWaitlist)
	types := effect.TicketTypes
	w := m.unwait(e, number)
	m.reportWork(e.workOfSeating(uint32(w.seats)))

	c, seats := m.customers.at(w.customer.Value()), uint32(w.seats)
	if !m.withinLimit(c.id, c, e, 1) {
		effect.Outcome, effect.Reason = dems.Left, dems.ReasonMonthlyLimit
		return effect
	}

	var places []seating.Place
	if e.isNumbered(w.category) {
		places = e.seating.hall.Chooser(m.hasPartySeating()).Best(e.quota(w.category).name, int(seats), w.apart)
	}

	if e.offerSeconds() == 0 {
		effect.Party = m.bookParty(e, w.seat(), seats, places)
		effect.TicketTypes = types
		m.setTypes(m.justBooked(e), types)
		return effect
	}

	offer := m.newHold(w.seat(), seats, m.inSeconds(e.offerSeconds()))
	offer.offer = true
	m.hold(e, offer, places)
	m.noteNewOffer(e, offer)
	m.setTypes(offer.group(e), types)
	effect.Outcome, effect.Expires = dems.Held, instant(offer.expires)
	effect.Places, effect.Split = m.shownPlaces(e, places)
	return effect
}

// closeWaitlist cancels the waits of e, as many as m.timedWork allows. If it cannot cancel all, it keeps the front of
// the list, so nobody is overtaken if a seat is freed before a later entry cancels the rest.
func (m *Machine) closeWaitlist(e *event) {
	waiting := m.current(e).waits.Len()
	count := min(waiting, max(m.timedWork, 0))
	m.timedWork -= count

	for range count {
		number, _ := m.current(e).waits.At(waiting - count)
		m.cancelWait(e, number, dems.ReasonSalesClosed)
	}
}

// wait appends w, whose seats are to get types, to the waiting list of e. The caller has checked the rules.
func (m *Machine) wait(e *event, w wait, types dems.TicketTypes) (number uint64) {
	m.lastHoldOrWait++
	number = m.lastHoldOrWait

	state := m.city(e.key.ID.City)
	e = m.openEvent(state, e)
	e.waits.Set(number, w)
	e.queues.add(number, w.wantedSeats)
	e.recordTypes(state, waitKey(number), types)
	m.closeEvent(state, e)

	c, home := m.openCustomer(w.customer.Value())
	c.openHoldsAndWaits().waits.Set(e.seatKey(c.id), packed.NewUint48(number))
	m.closeCustomer(c, home)

	state.sum.add(m.waitHash(e, number, w, c))
	home.add(seatHash(waitIndexSeed, e, number, c))
	return number
}

// unwait removes a wait, and returns it.
func (m *Machine) unwait(e *event, number uint64) wait {
	state := m.city(e.key.ID.City)
	e = m.openEvent(state, e)
	w, found := e.waits.Delete(number)
	if !found {
		m.fail("%s has no wait %d", e.key, number)
	}
	e.queues.remove(number, w.wantedSeats)
	e.forgetTypes(state, waitKey(number))
	m.closeEvent(state, e)

	m.forgetWait(state, e, number, w)
	return w
}

// forgetWait removes w from its customer and the digest, but leaves it in e.
func (m *Machine) forgetWait(state *cityState, e *event, number uint64, w wait) {
	c, home := m.openCustomer(w.customer.Value())
	removed, _ := c.openHoldsAndWaits().waits.Delete(e.seatKey(c.id))
	if removed.Value() != number {
		m.fail("%s does not have wait %d for %s", c.id, number, e.key)
	}
	m.closeCustomer(c, home)

	state.sum.remove(m.waitHash(e, number, w, c))
	home.remove(seatHash(waitIndexSeed, e, number, c))
}
