package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"
)

// This file has the operations that book, hold and cancel seats without an order. A customer can have only one such
// booking or hold for each event.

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
	old := c.bookedGroups(e)

	switch {
	case len(old) == 0:
		return dems.NotBooked
	case command.Event == command.OldEvent:
		return dems.SameEvent
	}
	if code := m.bookFor(command, c, old, result); code != dems.OK {
		return code
	}

	result.Outcome = dems.Swapped
	result.Old = command.OldEvent
	return dems.OK
}

// bookFor books the event of a command for c, who may be nil, if the rules allow it. A swap passes the bookings that it
// gives up as old. It checks in this order: existence, paid, in an order, category, duplicate, the seatChecks,
// ambiguity, checked in.
func (m *Machine) bookFor(command *dems.Command, c *customer, old []seatGroup, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	switch {
	case e == nil:
		return dems.EventNotFound
	case e.forbidsSelfService(command.By) || anyForbidsSelfService(old, command.By):
		return dems.ForbiddenRole
	case slices.ContainsFunc(old, func(g seatGroup) bool { return g.inOrder }):
		// A swap would take the tickets out of their order. The caller has to update the order instead.
		return dems.InOrder
	}

	r := m.newRequest(command, c)
	w := wantOf(command, e, command.Seats)
	for _, g := range old { // a swap names no number of seats, and wants as many as it gives up
		r.free(g)
		w.seats += g.size()
	}
	if h, held := c.plainHold(e); held { // booking a held event confirms the hold
		r.free(h.group(e))
		w = m.wantInsteadOfHold(w, h)
	}
	w.seats = max(w.seats, 1) // the default, if neither the command, a swap nor a hold gives a number

	if code := m.validateOutsideOrder(r, w); code != dems.OK {
		result.Party.Places = r.atFault
		return code
	}
	if code, _ := r.validateTypes(); code != dems.OK { // an offer has the types of its waiting-list entry
		return code
	}
	if m.checkInForbidsCancelling(old, command.By) {
		return dems.AlreadyCheckedIn
	}

	wanted := &r.wanted[0]
	if len(old) > 0 {
		wanted.held = mergeTypes(wanted.held, swappedSeats(c, old[0].event, e))
	}

	// Nothing has changed so far, and nothing can be rejected from here on. Seats are given up before the new ones are
	// booked, so the event is never over its capacity. The waiting lists come last, and get only what is left.
	customer := m.ensureCustomer(command.Customer, c)
	for i := range r.freed {
		m.removeSeats(&r.freed[i])
	}
	m.endWait(e, customer)
	result.Party = m.bookParty(e, seatOf(customer).in(w.category), w.seats, wanted.places)
	if wanted.givesTypes() {
		m.typeSeats(m.justBooked(e), wanted, 0)
		result.Party.TicketTypes = new(m.justBooked(e)).types()
	}
	m.updateWaitlistsAfter(r)

	result.Booking = e.key
	result.Customer = command.Customer
	return dems.OK
}

// swappedSeats returns the types that the tickets of c for old pass on when they are swapped for tickets for next. A swap
// is a new sale, so it passes on only those that next lists. Below level 11, only tickets in orders have types, and
// those cannot be swapped.
func swappedSeats(c *customer, old, next *event) (seats []typedSeat) {
	if old.types == nil {
		return nil
	}

	for _, number := range c.ticketsOf(old) {
		s := typedSeat{place: noPlace}
		if name := old.typeOfTicket(number); next.allowsType(name) {
			s.name = name
		}
		seats = append(seats, s)
	}
	return seats
}

// mergeTypes returns the types that the new tickets of a swap get. The seats that the customer was offered keep theirs,
// and each stands for one of swapped: one of its type, or else one without a type, or else the newest. The rest of
// swapped pass on their types. offered is no longer than swapped, unless that is empty.
func mergeTypes(offered, swapped []typedSeat) []typedSeat {
	isUntyped := ofType("")
	if !slices.ContainsFunc(swapped, func(s typedSeat) bool { return !isUntyped(s) }) {
		return offered
	}

	offered = slices.DeleteFunc(offered, isUntyped)
	unmatched := 0
	for _, s := range offered {
		if _, found := takeSeat(&swapped, ofType(s.name)); !found {
			unmatched++
		}
	}
	for range unmatched {
		if _, found := takeSeat(&swapped, isUntyped); !found {
			swapped = swapped[:len(swapped)-1]
		}
	}
	return append(offered, swapped...)
}

// wantOf returns a want (a part of a seatRequest) for the given number of seats of e, with the category and the places
// that command specifies.
func wantOf(command *dems.Command, e *event, seats uint32) want {
	return want{
		event: e, category: e.categoryNamed(command.Category), seats: seats, picked: command.Places, apart: command.Apart,
	}
}

// wantInsteadOfHold completes the want of a customer who has the hold h. The hold supplies the number of seats and the
// category if w leaves them out.
//
// The held seats are kept, and so cannot be rejected, if they are exactly what is wanted, or from level 4 on if a part of
// them is. Otherwise the hold counts as released, and all wanted seats are checked as new ones.
func (s *state) wantInsteadOfHold(w want, h hold) want {
	held := uint32(h.seats)
	w.seats = cmp.Or(w.seats, held)
	w.category = cmp.Or(w.category, h.category)

	wantsAll := w.seats == held
	wantsPart := w.seats < held && feature.Has(s.Level(), feature.Tickets)
	if w.category == h.category && (wantsAll || wantsPart) {
		w.kept = w.seats
	}
	return w
}

// validateOutsideOrder adds w to r, and validates r as a request for seats outside an order. Such seats must be the only
// ones that the customer has of the event. It checks in this order: category, duplicate, the seatChecks.
func (m *Machine) validateOutsideOrder(r *seatRequest, w want) dems.Code {
	hasOtherSeats := r.countOf(w.event).after > 0 // which the request does not free; w is not counted yet
	r.want(w)

	switch {
	case r.indexOfUnsoldCategory() >= 0:
		return dems.UnknownCategory
	case hasOtherSeats:
		return r.customer.duplicateRefusal(w.event)
	}

	code, _ := m.validateSeats(r)
	return code
}

// duplicateRefusal returns AlreadyBooked or AlreadyHeld if the customer has a seat of an event, and OK
// otherwise. The receiver may be nil.
func (c *customer) duplicateRefusal(e *event) dems.Code {
	switch {
	case c.hasBooked(e):
		return dems.AlreadyBooked
	case len(c.holdsOf(e)) > 0:
		return dems.AlreadyHeld
	}
	return dems.OK
}

// operateHoldSeat checks in this order: existence, then as validateOutsideOrder does, and the number of holds.
func (m *Machine) operateHoldSeat(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	c := m.customer(command.Customer)
	r := m.newRequest(command, c)
	w := wantOf(command, e, command.Count())
	if code := m.validateOutsideOrder(r, w); code != dems.OK {
		result.Party.Places = r.atFault
		return code
	}
	if m.countedHolds(c) >= dems.MaxHolds {
		return dems.TooManyHolds
	}

	customer := m.ensureCustomer(command.Customer, c)
	m.endWait(e, customer)
	h := m.newHold(seatOf(customer).in(w.category), w.seats, m.inSeconds(command.Seconds))
	m.hold(e, h, r.wanted[0].places)

	result.Outcome = dems.Held
	result.Holds = []dems.Hold{m.holdView(m.current(e), h)}
	return dems.OK
}

func (m *Machine) operateReleaseHold(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	h, held := m.customer(command.Customer).plainHold(e)
	if !held {
		return dems.NotHeld
	}

	result.Outcome = dems.Released
	result.Holds = []dems.Hold{m.holdView(e, h)}
	m.cancel([]seatGroup{h.group(e)})
	return dems.OK
}

// operateCancelEvent cancels all tickets that the customer has of the event, also those in orders.
func (m *Machine) operateCancelEvent(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	e, code := m.findBooked(c, command.Event)
	if code != dems.OK {
		return code
	}

	groups := c.bookedGroups(e)
	if code := m.mayCancel(groups, command.By); code != dems.OK {
		return code
	}

	result.Outcome = dems.Cancelled
	result.Booking = e.key
	result.Customer = command.Customer

	// The result describes the tickets, so it is made before they are removed. It lists types and places in the order of
	// the tickets, across all groups.
	result.Party = m.commonParty(groups)
	if e.types != nil {
		all := seatGroup{event: e, tickets: c.ticketsOf(e)}
		result.Party.TicketTypes = all.types()
	}
	if e.seating != nil {
		all := seatGroup{event: e, tickets: c.ticketsOf(e)}
		result.Party.Places = all.placeNames()
		result.Party.Split = m.showsSplits(e) && slices.ContainsFunc(groups, func(g seatGroup) bool { return g.isSplit() })
	}
	m.cancel(groups)
	return dems.OK
}

// commonParty describes all seats of groups as one party. The party has a category only if all groups have the same
// one, and likewise an order.
func (s *state) commonParty(groups []seatGroup) dems.Party {
	common, seats := groups[0].seat, uint32(0)
	for i := range groups {
		g := &groups[i]
		seats += g.size()
		if g.category != common.category {
			common.category = noCategory
		}
		if !g.inOrder || g.owner != common.owner {
			common.inOrder = false
		}
	}
	return s.party(groups[0].event, common, seats)
}

// findBooked returns the event with key if c has booked it. If key has no type, c must have booked exactly one event
// with that ID. c may be nil.
func (m *Machine) findBooked(c *customer, key dems.EventKey) (found *event, code dems.Code) {
	state := m.city(key.ID.City)
	eventIndexes := state.eventIndexes
	if key.Type != 0 { // otherwise all types of the city are searched
		eventIndexes = []*eventIndex{state.eventIndex(typeOf(key))}
	}

	for _, index := range eventIndexes {
		e := m.findIn(index, key.ID)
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

// mayCancel returns OK if the user by may cancel groups, and otherwise the reason why not.
func (s *state) mayCancel(groups []seatGroup, by dems.UserID) dems.Code {
	switch {
	case anyForbidsSelfService(groups, by):
		return dems.ForbiddenRole
	case s.checkInForbidsCancelling(groups, by):
		return dems.AlreadyCheckedIn
	}
	return dems.OK
}

// anyForbidsSelfService reports whether groups have a ticket that the user by may not change, because it was paid for at
// a shop. Holds do not count, because nothing has been paid for them yet.
func anyForbidsSelfService(groups []seatGroup, by dems.UserID) bool {
	return slices.ContainsFunc(groups, func(g seatGroup) bool { return !g.isHeld() && g.event.forbidsSelfService(by) })
}

// checkInForbidsCancelling reports whether groups have a ticket that the user by may not cancel because it is checked in.
func (s *state) checkInForbidsCancelling(groups []seatGroup, by dems.UserID) bool {
	return slices.ContainsFunc(groups, func(g seatGroup) bool {
		// Managers may cancel a used ticket. From level 4 on, only those of the event's city may.
		isInCharge := by.City == g.event.key.ID.City || !feature.Has(s.Level(), feature.Tickets)
		mayCancelUsed := by.IsManager() && isInCharge
		return !mayCancelUsed && slices.ContainsFunc(g.tickets, g.event.isCheckedIn)
	})
}

// cancel permanently removes groups, which belong to one customer, and passes their seats to the waiting lists.
func (m *Machine) cancel(groups []seatGroup) {
	m.drop(groups)
	for i := range groups {
		m.updateWaitlist(groups[i].event)
	}
}
