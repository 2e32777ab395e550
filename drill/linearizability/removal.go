package linearizability

import (
	"cmp"
	"slices"

	"dems"
)

// remove removes an event. The seats of each customer move together, in booking order, to the first replacement
// that takes them, if that is what is wanted and there is one. The held orders that have the event end after that,
// and from level 4 on before.
func (s state) remove(c *dems.Command) (state, dems.Result) {
	removed := s.find(c.Event)
	switch {
	case !meets(removed, c.If):
		return s, refused(dems.PreconditionFailed)
	case removed == nil, c.To != dems.EventKey{} && s.find(c.To) == nil:
		return s, refused(dems.EventNotFound)
	case c.To == c.Event:
		return s, refused(dems.SameEvent)
	case c.Bookings == dems.Refuse && removed.taken(anySeat) > 0:
		return s, refused(dems.HasBookings)
	}

	ended := without(s.orders, func(o *order) bool { return !o.isHeld || !slices.Contains(o.events(), removed.key) })
	result := dems.Result{Outcome: dems.Removed, Event: removed.view(), Released: s.released(removed, ended)}
	s = s.without(removed.key)

	judged := s
	var freed []dems.EventKey
	for _, o := range ended {
		s, freed = s.vacate(o), append(freed, o.events()...)
	}
	if s.isRaised {
		judged = s
	}

	result.Affected = judged.moves(removed, c)
	s.rehouse(result.Affected)
	for _, affected := range result.Affected {
		if affected.Outcome == dems.Rebooked {
			s = s.move(removed, affected)
		}
	}
	return s.tidy(removed.bookings...).serveAll(freed, c.Time), result
}

// move books the seats of a removed event in their target. From level 4 on, the tickets keep their numbers.
func (s state) move(removed *event, a dems.Affected) state {
	p := party{seat: seatOf(a.Customer, a.Party), seats: int(a.Seats), places: a.Places}
	s = s.moveItem(p.seat, removed.key, a.Event)
	if !s.isRaised {
		return s.book(a.Event, p)
	}

	e := s.find(a.Event).withoutWait(p.customer)
	e.bookings = slices.Clone(e.bookings)
	for i, t := range removed.tickets(ofSeat(p.seat)) {
		e.bookings = append(e.bookings, ticket{seat: t.seat, number: t.number, place: p.place(i), isMoved: true})
	}

	// A customer's tickets stay in their order, although they arrive by order and category.
	var turns []int
	for i, t := range e.bookings {
		if t.customer == p.customer {
			turns = append(turns, i)
		}
	}
	for i, t := range oldestFirst(e.ticketsOf(p.customer)) {
		e.bookings[turns[i]] = t
	}
	return s.with(e)
}

// oldestFirst returns tickets by their numbers, if all are known. The answer to a removal shows them. Without one,
// moved tickets count as booked when they were moved.
func oldestFirst(tickets []ticket) []ticket {
	tickets = slices.Clone(tickets)
	if !slices.ContainsFunc(tickets, func(t ticket) bool { return t.number == 0 }) {
		slices.SortFunc(tickets, func(a, b ticket) int { return cmp.Compare(a.number, b.number) })
	}
	return tickets
}

// parties returns the booked seats by customer, order and category, in the order of their oldest tickets.
func (e *event) parties() (parties []party) {
	for _, t := range oldestFirst(e.bookings) {
		at := slices.IndexFunc(parties, func(p party) bool { return p.seat == t.seat })
		if at < 0 {
			at, parties = len(parties), append(parties, party{seat: t.seat, places: dems.NewPlaceList(e.placesIn(t.seat)...)})
		}
		parties[at].seats++
	}
	return parties
}

// moves returns where the bookings of a removed event go, with their former places. The state does not have that event.
func (s state) moves(removed *event, c *dems.Command) (all []dems.Affected) {
	parties, decided := removed.parties(), make(map[dems.UserID]dems.Affected)
	for _, p := range parties {
		affected, isDecided := decided[p.customer]
		if !isDecided {
			s, affected = s.target(removed, without(parties, func(other party) bool { return other.customer != p.customer }), c)
			decided[p.customer] = affected
		}

		affected.Customer, affected.Party = p.customer, p.shown()
		if !s.isRaised {
			affected.Cause = ""
		}
		all = append(all, affected)
	}
	return all
}

// target counts the parties of one customer into the first replacement that takes them, if there is one.
func (s state) target(removed *event, parties []party, c *dems.Command) (state, dems.Affected) {
	cause := dems.NoTarget
	for _, e := range s.events {
		if c.Bookings != dems.Rebook || !e.replaces(removed, c, s.isRaised) {
			continue
		}

		next, code := s.admit(e, parties)
		if code == dems.OK {
			return next, dems.Affected{Outcome: dems.Rebooked, Event: e.key}
		}
		cause = dems.Cause(code.String())
	}
	return s, dems.Affected{Outcome: dems.Cancelled, Cause: cause}
}

// admit books the parties of one customer without places, or returns why the event does not take them all.
func (s state) admit(e *event, parties []party) (state, dems.Code) {
	customer := parties[0].customer
	switch {
	case slices.ContainsFunc(parties, func(p party) bool { return !e.sells(p.category) }):
		return s, dems.UnknownCategory
	case e.seatsOf(customer) > 0:
		return s, e.duplicate(customer)
	}

	for _, p := range parties {
		if p.seats > s.find(e.key).available(p.category) {
			return s, dems.EventFull
		}
		s = s.book(e.key, party{seat: p.seat, seats: p.seats})
	}

	switch {
	case !s.isRaised && s.find(e.key).seatsOf(customer) > e.seatsPerCustomer():
		return s, dems.TooManySeats
	case s.exceedsLimit(customer, e.key):
		return s, dems.MonthlyLimit
	}
	return s, dems.OK
}

// moveItem gives the item of some seats another event, if they are in an order.
func (s state) moveItem(of seat, from, to dems.EventKey) state {
	o := s.order(of.customer, of.order)
	if o == nil {
		return s
	}

	moved := *o
	moved.items = slices.Clone(o.items)
	moved.items[slices.Index(o.items, item{from, of.category})].event = to
	return s.withOrder(moved)
}

// released returns the holds and waits that end with an event and some held orders.
func (s state) released(removed *event, ended []*order) (effects []dems.SeatEffect) {
	end := func(key dems.EventKey, p party, outcome dems.Outcome) {
		effects = append(effects, dems.SeatEffect{
			Customer: p.customer, Event: key, Outcome: outcome, Reason: dems.ReasonEventRemoved, Party: p.shown(),
		})
	}

	for _, h := range removed.holds {
		if h.order == "" {
			end(removed.key, h.party, dems.Released)
		}
	}
	for _, o := range ended {
		for _, i := range o.items {
			end(i.event, s.find(i.event).holdOf(o.seat(i)).party, dems.Released)
		}
	}
	for _, p := range removed.waits {
		end(removed.key, p, dems.Left)
	}
	return effects
}
