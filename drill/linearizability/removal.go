package linearizability

import (
	"slices"

	"dems"
)

// remove removes an event. The seats of each customer move together, in booking order, to the first replacement
// that takes them, if that is what is wanted and there is one. Then the held orders that have the event end.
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

	parties := removed.parties()
	targets := s.targets(removed, parties, c)
	for _, p := range parties {
		affected := dems.Affected{Customer: p.customer, Outcome: dems.Cancelled, Party: p.shown()}
		if target := targets[p.customer]; target != nil {
			s = s.book(target.key, p).moveItem(p.seat, removed.key, target.key)
			affected.Outcome, affected.Event = dems.Rebooked, target.key
		}
		result.Affected = append(result.Affected, affected)
	}

	var freed []dems.EventKey
	for _, o := range ended {
		s, freed = s.vacate(o), append(freed, o.events()...)
	}
	return s.tidy().serveAll(freed, c.Time), result
}

// parties returns the booked seats by customer, order and category, in the order of their oldest tickets.
func (e *event) parties() (parties []party) {
	for _, t := range e.bookings {
		at := slices.IndexFunc(parties, func(p party) bool { return p.seat == t.seat })
		if at < 0 {
			at, parties = len(parties), append(parties, party{seat: t.seat})
		}
		parties[at].seats++
	}
	return parties
}

// targets returns where the customers of a removed event move. The state does not have that event.
func (s state) targets(removed *event, parties []party, c *dems.Command) map[dems.UserID]*event {
	if c.Bookings != dems.Rebook {
		return nil
	}

	targets := make(map[dems.UserID]*event)
	for _, first := range parties {
		if _, isDecided := targets[first.customer]; isDecided {
			continue
		}

		targets[first.customer] = nil
		own := without(parties, func(p party) bool { return p.customer != first.customer })
		for _, e := range s.events {
			if !e.replaces(removed, c) {
				continue
			}
			if next, fits := s.admit(e.key, own); fits {
				s, targets[first.customer] = next, e
				break
			}
		}
	}
	return targets
}

// admit books the parties of one customer, and reports whether the event takes them all. It takes none of a
// customer who has seats there.
func (s state) admit(key dems.EventKey, parties []party) (state, bool) {
	customer := parties[0].customer
	if s.find(key).seatsOf(customer) > 0 || s.exceedsLimit(customer, key) {
		return s, false
	}

	for _, p := range parties {
		if e := s.find(key); !e.sells(p.category) || !e.fits(p) {
			return s, false
		}
		s = s.book(key, p)
	}

	e := s.find(key)
	return s, e.seatsOf(customer) <= e.seatsPerCustomer()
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

	s.orders = slices.Clone(s.orders)
	s.orders[slices.Index(s.orders, o)] = &moved
	return s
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
			end(i.event, party{o.seat(i), s.seatsIn(o, i)}, dems.Released)
		}
	}
	for _, p := range removed.waits {
		end(removed.key, p, dems.Left)
	}
	return effects
}
