package model

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

func (s State) getEvent(c *dems.Command) (State, dems.Result) {
	if e := s.find(c.Event); e != nil {
		return s, dems.Result{Event: e.view()}
	}
	return s, refused(dems.EventNotFound)
}

func (s State) getBooking(c *dems.Command) (State, dems.Result) {
	e, code := s.booking(c)
	if code != dems.OK {
		return s, refused(code)
	}
	return s, dems.Result{Booking: e.key, Customer: c.Customer, Tickets: s.wallet(e, c.Customer)}
}

// wallet returns the tickets of a customer as its schedule has them.
func (s State) wallet(e *event, customer dems.UserID) (tickets []dems.Ticket) {
	for _, t := range e.ticketsOf(customer) {
		shown := t.brief()
		shown.Event = e.key
		shown.Category = t.category
		shown.OrderID = t.order
		shown.Split = s.isInSplitParty(e, t)
		tickets = append(tickets, shown)
	}
	return tickets
}

// guestList returns the booked or the held seats of an event, all on one page. Held ones have no numbers.
func (s State) guestList(c *dems.Command) (State, dems.Result) {
	e := s.find(c.Event)
	if e == nil {
		return s, refused(dems.EventNotFound)
	}

	result := dems.Result{Event: e.view()}
	for _, seat := range e.takenSeats() {
		if isHeld := !seat.Expires.IsZero(); isHeld == c.OnlyHeld {
			seat.Split = s.isSplitGuest(e, seat)
			result.Seats = append(result.Seats, seat)
		}
	}
	return s, result
}

// isSplitGuest reports whether a line of a guest list says that its party's places are not all neighbours.
func (s State) isSplitGuest(e *event, guest dems.Seat) bool {
	if guest.Place == "" || !s.has(feature.SplitParties) {
		return false
	}

	var places []string
	for _, other := range e.takenSeats() {
		if other.Customer == guest.Customer && other.OrderID == guest.OrderID && other.Category == guest.Category &&
			other.Expires.IsZero() == guest.Expires.IsZero() {
			places = append(places, other.Place)
		}
	}
	return e.plan.AreApart(places)
}

func (s State) list(c *dems.Command) (State, dems.Result) {
	result := dems.Result{Type: c.Event.Type, TypeName: c.Event.TypeName}
	events := without(s.events, func(e *event) bool { return !sameType(e.key, c.Event) })
	result.Events = slices.Grow(result.Events, len(events))
	for _, e := range events {
		result.Events = append(result.Events, e.view())
	}
	return s, result
}

func (s State) schedule(c *dems.Command) (State, dems.Result) {
	customer, result := c.Customer, dems.Result{Customer: c.Customer}
	for _, e := range s.events {
		if e.seatsOf(customer) == 0 && !e.awaitedBy(customer) {
			continue
		}

		if e.bookedBy(customer) {
			result.Bookings = append(result.Bookings, e.key)
			result.Tickets = append(result.Tickets, s.wallet(e, customer)...)
		}
		for _, h := range e.holds {
			if h.customer == customer {
				result.Holds = append(result.Holds, s.shownHold(h, e.key))
			}
		}
		if e.awaitedBy(customer) {
			result.Waits = append(result.Waits, e.waitOf(customer))
		}
		result.Captions = e.withCaption(result.Captions)
	}
	return s, result
}

func (e *event) view() dems.EventView {
	view := dems.EventView{
		Key: e.key, Capacity: e.capacity, Booked: uint32(len(e.bookings)), Held: uint32(e.held(anySeat)),
		Waiting: uint32(len(e.waits)), Details: e.details, ByCategory: e.byCategory(), Withheld: e.withheld(),
		Revision: e.revision.known(), CapacityFollows: e.follows,
	}
	for _, t := range e.bookings {
		if t.isCheckedIn() {
			view.CheckedIn++
		}
		if t.isOutside {
			view.Outside++
		}
	}
	return view
}
