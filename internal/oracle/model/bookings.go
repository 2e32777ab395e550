package model

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"
)

// booking finds the booked event that a command means, which may leave the type out.
func (s State) booking(c *dems.Command) (*event, dems.Code) {
	var booked []*event
	for _, e := range s.events {
		if e.key.ID == c.Event.ID && (c.Event.Type == 0 || sameType(e.key, c.Event)) && e.bookedBy(c.Customer) {
			booked = append(booked, e)
		}
	}

	switch len(booked) {
	case 0:
		return nil, dems.NotBooked
	case 1:
		return booked[0], dems.OK
	}
	return nil, dems.AmbiguousEventType
}

func (s State) cancel(c *dems.Command) (State, dems.Result) {
	e, code := s.booking(c)
	if code != dems.OK {
		return s, refused(code)
	}

	tickets := e.ticketsOf(c.Customer)
	if code := s.mayCancel(e, tickets, c.By); code != dems.OK {
		return s, refused(code)
	}

	result := dems.Result{Outcome: dems.Cancelled, Booking: e.key, Customer: c.Customer, Party: commonParty(tickets)}
	result.Party.Split = slices.ContainsFunc(tickets, func(t ticket) bool { return s.isInSplitParty(e, t) })

	var kinds []string
	for _, t := range tickets {
		kinds = append(kinds, t.kind)
	}
	result.Party.TicketTypes = dems.NewTicketTypes(kinds...).OrNone()
	return s.unbook(e.key, ofCustomer(c.Customer)).tidy(tickets...).settle(e.key), result
}

func (s State) swap(c *dems.Command) (State, dems.Result) {
	old := s.find(c.OldEvent)
	if old == nil || !old.bookedBy(c.Customer) {
		return s, refused(dems.NotBooked)
	}
	if c.Event == c.OldEvent {
		return s, refused(dems.SameEvent)
	}
	return s.bookAlone(c)
}

// bookAlone handles bookEvent and swapEvent, which book seats outside of orders. It checks the request against a state
// in which the customer's hold, and in a swap the old seats, are already given up.
func (s State) bookAlone(c *dems.Command) (State, dems.Result) {
	e, old := s.find(c.Event), (*event)(nil)
	if c.Op == dems.SwapEvent {
		old = s.find(c.OldEvent)
	}
	switch {
	case e == nil:
		return s, refused(dems.EventNotFound)
	case e.needsPayment(c.By), old != nil && old.needsPayment(c.By):
		return s, refused(dems.ForbiddenRole)
	}

	left, given := s, []ticket(nil)
	wanted := claim{event: e.key, party: partyOf(c), picked: c.Places}
	wanted.seats = int(c.Seats)
	if old != nil {
		given = old.ticketsOf(c.Customer)
		left, wanted.seats = s.unbook(old.key, ofCustomer(c.Customer)), len(given)
	}
	if slices.ContainsFunc(given, func(t ticket) bool { return t.order != "" }) {
		return s, refused(dems.InOrder)
	}

	h, isHeld := e.plainHold(c.Customer)
	if isHeld {
		left = left.unhold(e.key, h.seat)
		wanted.seats, wanted.category = cmp.Or(wanted.seats, h.seats), cmp.Or(wanted.category, h.category)
		wanted.own, wanted.had = e.placesIn(wanted.seat), e.seatsIn(wanted.seat)
		isPart := s.has(feature.Tickets) && wanted.seats < h.seats
		if isCovered := wanted.seats == h.seats || isPart; isCovered && wanted.seat == h.seat {
			wanted.kept = wanted.seats
		}
	}
	wanted.seats = max(wanted.seats, 1)

	if code := left.judgeAlone(c, &wanted); code != dems.OK {
		return s, wanted.refusal(code)
	}

	wanted, isClear := s.settled(wanted, nil)
	if !isClear {
		return s, refused(dems.AmbiguousTickets)
	}

	wanted.types = s.inherited(wanted, given)
	next, booked := left.issue(e.key, wanted.party)
	result := dems.Result{Outcome: dems.Booked, Booking: e.key, Customer: c.Customer, Party: booked}
	if old != nil {
		if code := s.mayCancel(old, given, c.By); code != dems.OK {
			return s, refused(code)
		}
		next = next.settle(old.key)
		result.Outcome = dems.Swapped
		result.Old = old.key
	}
	if isHeld && e.mayHaveFreed(h.seats, wanted.kept) {
		next = next.settle(e.key)
	}
	return next, result
}

func foreign(customer dems.UserID, key dems.EventKey) bool { return customer.City != key.ID.City }

// ExceedsLimit reports whether a seat at the event key would put customer over the monthly limit.
func (s State) ExceedsLimit(customer dems.UserID, key dems.EventKey) bool {
	if !foreign(customer, key) {
		return false
	}

	others, date := 0, s.find(key).date()
	for _, e := range s.events {
		of := e.date()
		isAbroadThen := of.Year == date.Year && of.Month == date.Month && foreign(customer, e.key)
		if isAbroadThen && e.key != key && e.seatsOf(customer) > 0 {
			others++
		}
	}
	return others >= s.settings.limit()
}
