package model

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/feature"
)

// remove removes an event. If c asks for rebooking, each customer's seats move together, in booking order, to the first
// replacement that can take them. Held orders that include the event are released. From level 4 on that happens first,
// so their seats at other events are available for rebooking.
func (s State) remove(c *dems.Command) (State, dems.Result) {
	removed := s.find(c.Event)
	switch {
	case removed == nil, c.To != dems.EventKey{} && s.find(c.To) == nil:
		return s, refused(dems.EventNotFound)
	case c.To == c.Event:
		return s, refused(dems.SameEvent)
	case c.Bookings == dems.Refuse && removed.taken(anySeat) > 0:
		return s, refused(dems.HasBookings)
	case c.Bookings == dems.Archive:
		return s.archive(removed)
	}

	before := s
	ended := without(s.orders, func(o *order) bool { return !o.isHeld || !slices.Contains(o.events(), removed.key) })
	result := dems.Result{Outcome: dems.Removed, Event: removed.view(), Released: s.released(removed)}
	s = s.without(removed.key)

	judged := s
	var freed []dems.EventKey
	for _, o := range ended {
		s, freed = s.vacate(o), append(freed, o.events()...)
	}
	if s.has(feature.Tickets) {
		judged = s
	}

	decided := judged.decide(removed, c)
	if before.isGuarded(removed, c, decided) {
		return before, refused(dems.HasBookings)
	}
	result.Affected = judged.moves(removed, decided)
	for _, a := range decided {
		var carts []dems.SeatEffect
		s, carts = s.withoutCarts(a.Customer, a.Event)
		result.Released = slices.Insert(result.Released, len(result.Released)-len(removed.waits), carts...)
		for _, one := range carts {
			freed = append(freed, one.Event)
		}
	}
	s.note(result.Released...)

	s.rehouse(removed, result.Affected)
	for i := range result.Affected {
		if a := &result.Affected[i]; a.Outcome == dems.Rebooked {
			s = s.move(removed, a)
		}
	}

	s = s.tidy(removed.bookings...)
	for i, a := range result.Affected {
		if o := s.order(a.Customer, a.OrderID); o != nil {
			result.Affected[i].Revision = o.revision.known()
		}
	}
	for _, e := range s.events {
		if slices.ContainsFunc(result.Affected, func(a dems.Affected) bool { return a.Event == e.key }) {
			result.Captions = e.withCaption(result.Captions)
		}
	}
	return s.settle(freed...), result
}

func rebooks(c *dems.Command) bool {
	return c.Bookings == dems.Rebook || c.Bookings == dems.RebookIfSafe
}

// isGuarded reports whether the removal c is rejected because it doesn't say what happens to the bookings. decided is
// what would happen to them.
func (s State) isGuarded(removed *event, c *dems.Command, decided []dems.Affected) bool {
	if c.Bookings != dems.RebookIfSafe || !s.has(feature.GuardedRemovals) || len(decided) == 0 {
		return false
	}

	losesPaid := removed.isPaid() && slices.ContainsFunc(decided, func(a dems.Affected) bool { return a.Outcome == dems.Cancelled })
	hasTakenPlace := slices.ContainsFunc(removed.bookings, ticket.isCheckedIn) || removed.isOwn() && s.isOver(removed)
	return losesPaid || hasTakenPlace && c.To == dems.EventKey{}
}

// archive forgets an event that is over. The orders that have other events continue without it, and are not released.
func (s State) archive(removed *event) (State, dems.Result) {
	if !s.isOver(removed) {
		return s, refused(dems.NotOver)
	}

	view := removed.view()
	result := dems.Result{Outcome: dems.Removed, Event: view, Archived: &dems.Archived{Tickets: view.Booked, Used: view.CheckedIn}}
	seats := oldestFirst(removed.bookings)
	for _, h := range removed.holds {
		seats = append(seats, ticket{seat: h.seat})
	}

	next := s.without(removed.key).tidy(seats...)
	for _, t := range seats {
		if o := next.order(t.customer, t.order); o != nil {
			listed := dems.ShortenedOrder{OrderKey: dems.OrderKey{Customer: o.customer, ID: o.id}, Revision: o.revision.known()}
			if !slices.Contains(result.Archived.Orders, listed) {
				result.Archived.Orders = append(result.Archived.Orders, listed)
			}
		}
	}

	for _, h := range removed.holds {
		if next.order(h.customer, h.order) == nil {
			effect := h.effect(removed.key, dems.Released, dems.ReasonEventRemoved)
			effect.Split = s.isSplit(removed.key, effect.Places)
			result.Released = append(result.Released, effect)
		}
	}
	for _, p := range removed.waits {
		result.Released = append(result.Released, p.effect(removed.key, dems.Left, dems.ReasonEventRemoved))
	}
	s.note(result.Released...)
	return next, result
}

// withoutCarts releases the holds of customer at the event key, together with their whole orders, from level 5 on. The
// event need not exist. It does not serve the waiting lists.
func (s State) withoutCarts(customer dems.UserID, key dems.EventKey) (_ State, effects []dems.SeatEffect) {
	for s.find(key) != nil && s.has(feature.Ushering) {
		holds := without(s.find(key).holds, func(h hold) bool { return h.customer != customer })
		if len(holds) == 0 {
			break
		}

		effects = append(effects, s.releases(key, holds[0].seat, dems.ReasonEventRemoved)...)
		if o := s.order(customer, holds[0].order); o != nil {
			s = s.vacate(o)
		} else {
			s = s.unhold(key, holds[0].seat)
		}
	}
	return s, effects
}

func (s State) preview(c *dems.Command) (State, dems.Result) {
	_, result := s.remove(c)
	result.Outcome = dems.NoOutcome
	for i := range result.Affected {
		result.Affected[i].Ticket, result.Affected[i].Revision = 0, 0
	}
	for i := range cmp.Or(result.Archived, new(dems.Archived)).Orders {
		result.Archived.Orders[i].Revision = 0
	}
	return s, result
}

// move books the seats of a removed event in their target, and notes their first ticket. From level 4 on, the tickets
// keep their numbers.
func (s State) move(removed *event, a *dems.Affected) State {
	p := party{seat: seatOf(a.Customer, a.Party), seats: int(a.Seats), places: a.Places}
	s = s.moveItem(p.seat, removed.key, a.Event)
	if !s.has(feature.Tickets) {
		s, a.Party = s.issue(a.Event, p)
		return s
	}

	a.Ticket = (*a.Tickets)[0]
	for i, number := range *a.Tickets {
		s = s.give(a.Event, ticket{seat: p.seat, number: number, place: p.place(i), kind: typeAt(a.TicketTypes, i), isMoved: true})
	}
	e := *s.find(a.Event)
	e.bookings = oldestFirst(e.bookings)

	// A customer's tickets stay in their order, even if the numbers of other tickets are unknown.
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

// oldestFirst returns tickets by their numbers, if all are known. The response to a removal shows them. Without one,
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
			parties[at].types = typesOf(e.seatsIn(t.seat))
		}
		parties[at].seats++
	}
	return parties
}

// decide returns where each customer of a removed event goes, in the order in which that is settled. From level 6 on,
// those who are cancelled are tried again, because rebooking the others may have released held seats. s must no longer
// contain removed.
func (s State) decide(removed *event, c *dems.Command) (decided []dems.Affected) {
	s.observer = nil
	parties := removed.parties()
	try := func(customer dems.UserID) (fate dems.Affected) {
		s, fate = s.target(removed, without(parties, func(other party) bool { return other.customer != customer }), c)
		fate.Customer = customer
		return fate
	}

	for _, p := range parties {
		if !slices.ContainsFunc(decided, concerning(p.customer)) {
			decided = append(decided, try(p.customer))
		}
	}
	for _, first := range slices.Clone(decided) {
		if first.Outcome == dems.Rebooked || !s.has(feature.SecondTry) {
			continue
		}
		if second := try(first.Customer); second.Outcome == dems.Rebooked {
			decided = append(without(decided, concerning(first.Customer)), second)
		}
	}
	return decided
}

func concerning(customer dems.UserID) func(dems.Affected) bool {
	return func(a dems.Affected) bool { return a.Customer == customer }
}

// moves returns the bookings of a removed event, with their former places and what is decided for their customers.
func (s State) moves(removed *event, decided []dems.Affected) (all []dems.Affected) {
	for _, p := range removed.parties() {
		affected := decided[slices.IndexFunc(decided, concerning(p.customer))]
		affected.Party = p.shown()
		if s.has(feature.Tickets) {
			affected.Tickets = new([]uint64)
			for _, t := range removed.tickets(ofSeat(p.seat)) {
				*affected.Tickets = append(*affected.Tickets, t.number)
			}
		} else {
			affected.Cause = ""
		}
		if s.has(feature.Seasons) {
			unused := func(t ticket) bool { return !t.isCheckedIn() }
			affected.Used = new(uint32(len(without(removed.tickets(ofSeat(p.seat)), unused))))
		}
		all = append(all, affected)
	}
	return all
}

// target books parties, which belong to one customer, into the first replacement that can take them all. Events at
// which the customer holds seats are tried last, because moving there releases those holds.
func (s State) target(removed *event, parties []party, c *dems.Command) (State, dems.Affected) {
	cause := dems.NoTarget
	for _, endsCarts := range []bool{false, true} {
		for _, e := range s.events {
			if !rebooks(c) || !s.replaces(e, removed, c) {
				continue
			}
			if e.seatsOf(parties[0].customer) > 0 && !endsCarts {
				continue
			}

			next, code := s.admit(e.key, removed, parties)
			if code == dems.OK {
				return next, dems.Affected{Outcome: dems.Rebooked, Event: e.key}
			}
			cause = dems.Cause(code.String())
		}
	}
	return s, dems.Affected{Outcome: dems.Cancelled, Cause: cause}
}

// admit books the parties of one customer into a target, or returns why it does not take them all. Only parties that
// can keep their seat numbers get numbered seats here; rehouse seats the others later.
func (s State) admit(key dems.EventKey, removed *event, parties []party) (State, dems.Code) {
	customer := parties[0].customer
	s, _ = s.withoutCarts(customer, key)
	e := s.find(key)
	switch {
	case slices.ContainsFunc(parties, func(p party) bool { return !e.sells(p.category) }):
		return s, dems.UnknownCategory
	case e.seatsOf(customer) > 0:
		return s, e.duplicate(customer)
	}

	for _, p := range parties {
		if !s.hallOf(e).Keeps(removed.hall(), p.shown()) {
			p.places = ""
		}

		s = s.book(key, p)
		if s.find(key).available(p.category) < 0 {
			return s, dems.EventFull
		}
	}

	switch {
	case !s.has(feature.Tickets) && s.find(e.key).seatsOf(customer) > e.seatsPerCustomer():
		return s, dems.TooManySeats
	case s.ExceedsLimit(customer, e.key):
		return s, dems.MonthlyLimit
	}
	return s, dems.OK
}

// moveItem gives the item of some seats another event, if they are in an order.
func (s State) moveItem(of seat, from, to dems.EventKey) State {
	o := s.order(of.customer, of.order)
	if o == nil {
		return s
	}

	moved := *o
	moved.items = slices.Clone(o.items)
	moved.items[slices.Index(o.items, item{from, of.category})].event = to
	return s.withOrder(moved)
}

// released returns the holds, the held orders and the waiting-list entries that end with an event.
func (s State) released(removed *event) (effects []dems.SeatEffect) {
	for _, h := range removed.holds {
		if whole := s.releases(removed.key, h.seat, dems.ReasonEventRemoved); !slices.Contains(effects, whole[0]) {
			effects = append(effects, whole...)
		}
	}
	for _, p := range removed.waits {
		effects = append(effects, p.effect(removed.key, dems.Left, dems.ReasonEventRemoved))
	}
	return effects
}
