package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"
)

// The operations of this file take seats outside orders, once for each customer and event.

func (m *Machine) operateBookEvent(command *dems.Command, result *dems.Result) dems.Code {
	if code := m.bookFor(command, m.customer(command.Customer), nil, result); code != dems.OK {
		return code
	}

	result.Outcome = dems.Booked
	return dems.OK
}

// operateSwapEvent checks in this order: not booked, same event, and then as bookFor does.
func (m *Machine) operateSwapEvent(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	_, e := m.find(command.OldEvent)
	old := c.bookedLots(e)

	switch {
	case len(old) == 0:
		return dems.NotBooked
	case command.Event == command.OldEvent:
		return dems.SameEvent
	}
	if code := m.bookFor(command, c, old, result); code != dems.OK {
		return code
	}

	result.Outcome, result.Old = dems.Swapped, command.OldEvent
	return dems.OK
}

// bookFor books the event of a command if the rules allow it, instead of the old lots of a swap. It checks
// in this order: existence, paid, in an order, category, duplicate, the seatChecks, checked in.
func (m *Machine) bookFor(command *dems.Command, c *customer, old []lot, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	switch {
	case e == nil:
		return dems.EventNotFound
	case e.barsPayer(command.By) || anyBarsPayer(old, command.By):
		return dems.ForbiddenRole
	case slices.ContainsFunc(old, func(l lot) bool { return l.inOrder }):
		return dems.InOrder
	}

	r := m.newRequest(command, c)
	w := wantOf(command, e, command.Seats)
	for _, l := range old {
		r.free(l)
		w.seats += l.size()
	}
	if h, held := c.plainHold(e); held {
		r.free(h.lot(e))
		w = m.instead(w, h)
	}
	w.seats = max(w.seats, 1)

	if code := m.judgeOne(r, w); code != dems.OK {
		result.Party.Places = r.atFault
		return code
	}
	if m.anyBarsCancelling(old, command.By) {
		return dems.AlreadyCheckedIn
	}

	customer := m.enrol(command.Customer, c)
	for i := range r.freed {
		m.vacate(&r.freed[i])
	}
	m.endWait(e, customer)
	result.Party = m.bookParty(e, seatOf(customer).in(w.category), w.seats, r.wanted[0].places)
	m.settleFreed(r)

	result.Booking, result.Customer = e.key, command.Customer
	return dems.OK
}

// wantOf returns the want of a command for some seats of its event.
func wantOf(command *dems.Command, e *event, seats uint32) want {
	return want{
		event: e, category: e.categoryNamed(command.Category), seats: seats, picked: command.Places, apart: command.Apart,
	}
}

// instead returns the want of a customer who has a hold, which fills in what the want leaves out. The hold is kept
// if it is exactly what is wanted, and from level 4 on also if a part of it is. Otherwise it counts as released.
func (s *state) instead(w want, h hold) want {
	w.seats, w.category = cmp.Or(w.seats, uint32(h.seats)), cmp.Or(w.category, h.category)
	isPart := w.seats < uint32(h.seats) && feature.Has(s.Level(), feature.Tickets)
	isCovered := w.seats == uint32(h.seats) || isPart
	if isCovered && w.category == h.category {
		w.kept = w.seats
	}
	return w
}

// judgeOne judges a request for seats outside orders, beside which the customer may have no others of the
// event. It checks in this order: category, duplicate, the seatChecks.
func (m *Machine) judgeOne(r *seatRequest, w want) dems.Code {
	hasOthers := r.tally(w.event).after > 0
	r.want(w)

	switch {
	case r.unsold() >= 0:
		return dems.UnknownCategory
	case hasOthers:
		return r.customer.seated(w.event)
	}

	code, _ := m.judge(r)
	return code
}

// seated returns AlreadyBooked or AlreadyHeld if the customer has a seat of an event, and OK
// otherwise. The receiver may be nil.
func (c *customer) seated(e *event) dems.Code {
	switch {
	case c.hasBooked(e):
		return dems.AlreadyBooked
	case len(c.holdsOf(e)) > 0:
		return dems.AlreadyHeld
	}
	return dems.OK
}

// operateHoldSeat checks in this order: existence, then as judgeOne does, and the number of holds.
func (m *Machine) operateHoldSeat(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	c := m.customer(command.Customer)
	r, w := m.newRequest(command, c), wantOf(command, e, command.Count())
	if code := m.judgeOne(r, w); code != dems.OK {
		result.Party.Places = r.atFault
		return code
	}
	if m.ownHolds(c) >= dems.MaxHolds {
		return dems.TooManyHolds
	}

	customer := m.enrol(command.Customer, c)
	m.endWait(e, customer)
	h := m.newHold(seatOf(customer).in(w.category), w.seats, m.inSeconds(command.Seconds))
	m.hold(e, h, r.wanted[0].places)

	result.Outcome, result.Holds = dems.Held, []dems.Hold{m.holdView(m.current(e), h)}
	return dems.OK
}

func (m *Machine) operateReleaseHold(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	h, held := m.customer(command.Customer).plainHold(e)
	if !held {
		return dems.NotHeld
	}

	result.Outcome, result.Holds = dems.Released, []dems.Hold{m.holdView(e, h)}
	m.cancel([]lot{h.lot(e)})
	return dems.OK
}

// operateCancelEvent cancels all tickets that the customer has of the event, also those in orders.
func (m *Machine) operateCancelEvent(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	e, code := m.findBooked(c, command.Event)
	if code != dems.OK {
		return code
	}

	lots := c.bookedLots(e)
	if code := m.mayCancel(lots, command.By); code != dems.OK {
		return code
	}

	result.Outcome, result.Booking, result.Customer = dems.Cancelled, e.key, command.Customer
	result.Party = m.commonParty(lots)
	if e.types != nil {
		all := lot{event: e, tickets: c.ticketsOf(e)}
		result.Party.TicketTypes = all.types()
	}
	if e.house != nil {
		all := lot{event: e, tickets: c.ticketsOf(e)}
		result.Party.Places = all.placeNames()
		result.Party.Split = m.showsSplits(e) && slices.ContainsFunc(lots, func(l lot) bool { return l.isSplit() })
	}
	m.cancel(lots)
	return dems.OK
}

// commonParty returns all seats of some lots, with their category and their order if they have the same.
func (s *state) commonParty(lots []lot) dems.Party {
	common, seats := lots[0].seat, uint32(0)
	for i := range lots {
		l := &lots[i]
		seats += l.size()
		if l.category != common.category {
			common.category = noCategory
		}
		if !l.inOrder || l.owner != common.owner {
			common.inOrder = false
		}
	}
	return s.party(lots[0].event, common, seats)
}

// findBooked returns an event that a customer has booked. Without a type it is the one with that event
// ID. The customer may be nil.
func (m *Machine) findBooked(c *customer, key dems.EventKey) (found *event, code dems.Code) {
	state := m.city(key.ID.City)
	shelves := state.shelves
	if key.Type != 0 {
		shelves = []*shelf{state.shelf(typeOf(key))}
	}

	for _, on := range shelves {
		e := m.findOn(on, key.ID)
		if !c.hasBooked(e) {
			continue
		}
		if found != nil {
			return nil, dems.AmbiguousEventType
		}
		found = e
	}

	if found == nil {
		return nil, dems.NotBooked
	}
	return found, dems.OK
}

// mayCancel returns the refusal of a user who gives up some lots, or OK.
func (s *state) mayCancel(lots []lot, by dems.UserID) dems.Code {
	switch {
	case anyBarsPayer(lots, by):
		return dems.ForbiddenRole
	case s.anyBarsCancelling(lots, by):
		return dems.AlreadyCheckedIn
	}
	return dems.OK
}

// anyBarsPayer reports whether some lots have a ticket that a user may not touch because it is paid for.
func anyBarsPayer(lots []lot, by dems.UserID) bool {
	return slices.ContainsFunc(lots, func(l lot) bool { return !l.isHeld() && l.event.barsPayer(by) })
}

// anyBarsCancelling reports whether some lots have a ticket that a user may not cancel because it is
// checked in. Managers may, and from level 4 on only those of the event's city.
func (s *state) anyBarsCancelling(lots []lot, by dems.UserID) bool {
	return slices.ContainsFunc(lots, func(l lot) bool {
		isInCharge := by.City == l.event.key.ID.City || !feature.Has(s.Level(), feature.Tickets)
		mayCancelUsed := by.IsManager() && isInCharge
		return !mayCancelUsed && slices.ContainsFunc(l.tickets, l.event.isCheckedIn)
	})
}

// cancel removes some lots of a customer for good, and gives their seats to those who wait.
func (m *Machine) cancel(lots []lot) {
	m.drop(lots)
	for i := range lots {
		m.settle(lots[i].event)
	}
}
