package fsm

import (
	"slices"
	"strings"
	"time"

	"dems"
)

// The rules of level 2 in the model. Holds and waits are lists in the order in which they were made.

func (m *model) raise() {
	m.raised = true
	for name, e := range m.events {
		e.revision, m.revision = 1, 1
		m.events[name] = e
	}
}

// stamp takes the time of an entry. The tests keep stamps within seconds of each other.
func (m *model) stamp(atLeast, atMost time.Time) {
	m.atLeast = later(m.atLeast, atLeast)
	m.atMost = later(m.atLeast, atMost)
}

func (m *model) onSale(e modelEvent) bool {
	return !m.atLeast.Before(e.details.Opens) && (e.details.Closes.IsZero() || m.atLeast.Before(e.details.Closes))
}

func (m *model) meets(c dems.Command) bool {
	e, found := m.events[c.Event.String()]
	switch {
	case c.If.Absent && found, c.If.Exists && !found:
		return false
	case c.If.Revision != 0:
		return found && e.revision == c.If.Revision
	}
	return true
}

func (m *model) holdOf(customer dems.UserID, event dems.EventKey) int {
	return slices.IndexFunc(m.holds, func(h dems.Hold) bool { return h.Customer == customer && h.Event == event })
}

// line returns the waiting list of an event.
func (m *model) line(event dems.EventKey) (line []dems.Wait) {
	for _, w := range m.waits {
		if w.event == event {
			line = append(line, dems.Wait{Customer: w.customer, Event: event, Position: uint32(len(line) + 1)})
		}
	}
	return line
}

func (m *model) leave(customer dems.UserID, event dems.EventKey) {
	m.waits = without(m.waits, func(w modelBooking) bool { return w == modelBooking{customer, event} })
}

// taken returns some bookings and all holds: what takes a seat and counts for the monthly limit.
func (m *model) taken(bookings []modelBooking) []modelBooking {
	all := slices.Clone(bookings)
	for _, h := range m.holds {
		all = append(all, modelBooking{h.Customer, h.Event})
	}
	return all
}

func (m *model) atLimit(bookings []modelBooking, customer dems.UserID, event dems.EventKey) bool {
	home, wanted, foreign := customer.String()[:3], m.events[event.String()], 0
	if wanted.city() == home || m.catalogue.limit == nil {
		return false
	}

	for _, b := range without(m.taken(bookings), func(b modelBooking) bool { return b.customer != customer }) {
		if e := m.events[b.event.String()]; e.city() != home && e.month() == wanted.month() {
			foreign++
		}
	}
	return foreign >= *m.catalogue.limit
}

// take books the event of a command, if the rules allow it beside some bookings.
func (m *model) take(c dems.Command, bookings []modelBooking) dems.Code {
	code := m.bookable(bookings, c.Customer, c.Event, c.By.String()[3] == 'M')
	if code == dems.AlreadyHeld {
		at := m.holdOf(c.Customer, c.Event)
		m.holds, code = slices.Delete(m.holds, at, at+1), dems.OK
	}

	if code == dems.OK {
		m.bookings = append(bookings, modelBooking{c.Customer, c.Event})
	}
	return code
}

func (m *model) holdSeat(c dems.Command) dems.Result {
	if code := m.bookable(m.bookings, c.Customer, c.Event, c.By.String()[3] == 'M'); code != dems.OK {
		return refused(code)
	}

	exempt := func(h dems.Hold) bool { return h.Customer != c.Customer || h.Offer }
	if len(slices.DeleteFunc(slices.Clone(m.holds), exempt)) == 10 {
		return refused(dems.TooManyHolds)
	}

	h := dems.Hold{Customer: c.Customer, Event: c.Event, Expires: m.atMost.Add(time.Duration(c.Seconds) * time.Second)}
	m.holds = append(m.holds, h)
	return dems.Result{Outcome: dems.Held, Holds: []dems.Hold{h}}
}

func (m *model) releaseHold(c dems.Command) dems.Result {
	at := m.holdOf(c.Customer, c.Event)
	if at < 0 {
		return refused(dems.NotHeld)
	}

	h := m.holds[at]
	m.holds = slices.Delete(m.holds, at, at+1)
	m.settle(c.Event)
	return dems.Result{Outcome: dems.Released, Holds: []dems.Hold{h}}
}

func (m *model) joinWaitlist(c dems.Command) dems.Result {
	wait := modelBooking{c.Customer, c.Event}
	switch code := m.bookable(m.bookings, c.Customer, c.Event, false); {
	case code == dems.EventNotFound || code == dems.AlreadyBooked || code == dems.AlreadyHeld:
		return refused(code)
	case slices.Contains(m.waits, wait):
		return refused(dems.AlreadyWaiting)
	case code == dems.SalesClosed:
		return refused(code)
	case code != dems.EventFull:
		return refused(dems.SeatsAvailable)
	case m.atLimit(m.bookings, c.Customer, c.Event):
		return refused(dems.MonthlyLimit)
	case len(m.line(c.Event)) == comparedWaiting:
		return refused(dems.WaitlistFull)
	}

	m.waits = append(m.waits, wait)
	line := m.line(c.Event)
	return dems.Result{Outcome: dems.Waiting, Waits: line[len(line)-1:]}
}

func (m *model) leaveWaitlist(c dems.Command) dems.Result {
	if !slices.Contains(m.waits, modelBooking{c.Customer, c.Event}) {
		return refused(dems.NotWaiting)
	}

	m.leave(c.Customer, c.Event)
	return dems.Result{Outcome: dems.Left, Waits: []dems.Wait{{Customer: c.Customer, Event: c.Event}}}
}

func (m *model) note(customer dems.UserID, event dems.EventKey, outcome dems.Outcome, reason dems.Reason) {
	m.effects = append(m.effects, dems.SeatEffect{Customer: customer, Event: event, Outcome: outcome, Reason: reason})
}

func (m *model) endLine(event dems.EventKey, reason dems.Reason) {
	for _, w := range m.line(event) {
		m.leave(w.Customer, event)
		m.note(w.Customer, event, dems.Left, reason)
	}
}

// settle follows a command that may have freed a seat.
func (m *model) settle(event dems.EventKey) {
	if closes := m.events[event.String()].details.Closes; !closes.IsZero() && !m.atLeast.Before(closes) {
		m.endLine(event, dems.ReasonSalesClosed)
	}
	m.serve(event)
}

func (m *model) serve(event dems.EventKey) {
	e := m.events[event.String()]
	for _, w := range m.line(event) {
		if view := m.view(e); view.Booked+view.Held == view.Capacity {
			return
		}

		m.leave(w.Customer, event)
		switch {
		case m.atLimit(m.bookings, w.Customer, event):
			m.note(w.Customer, event, dems.Left, dems.ReasonMonthlyLimit)
		case e.details.OfferSeconds == 0:
			m.bookings = append(m.bookings, modelBooking{w.Customer, event})
			m.note(w.Customer, event, dems.Booked, dems.ReasonWaitlist)
		default:
			expires := m.atMost.Add(time.Duration(e.details.OfferSeconds) * time.Second)
			m.holds = append(m.holds, dems.Hold{Customer: w.Customer, Event: event, Expires: expires, Offer: true})
			m.note(w.Customer, event, dems.Held, dems.ReasonWaitlist)
			m.effects[len(m.effects)-1].Expires = expires
		}
	}
}

// endClaims ends the holds and the list of an event that is removed, and returns the effects.
func (m *model) endClaims(event dems.EventKey) []dems.SeatEffect {
	for _, h := range m.holds {
		if h.Event == event {
			m.note(h.Customer, event, dems.Released, dems.ReasonEventRemoved)
		}
	}

	m.holds = slices.DeleteFunc(m.holds, func(h dems.Hold) bool { return h.Event == event })
	m.endLine(event, dems.ReasonEventRemoved)
	return m.effects
}

// ends returns what ends by itself, oldest first. A list is a hold of nobody, and precedes holds that
// end at the same time.
func (m *model) ends() (ends []dems.Hold) {
	for _, e := range m.events {
		if !e.details.Closes.IsZero() && len(m.line(e.key)) > 0 {
			ends = append(ends, dems.Hold{Event: e.key, Expires: e.details.Closes})
		}
	}

	slices.SortFunc(ends, func(a, b dems.Hold) int { return m.inOrder(a.Event, b.Event) })
	ends = append(ends, m.holds...)
	slices.SortStableFunc(ends, func(a, b dems.Hold) int { return a.Expires.Compare(b.Expires) })
	return ends
}

func (m *model) nextDue() (time.Time, bool) {
	var times []time.Time
	for _, end := range m.ends() {
		times = append(times, end.Expires)
	}
	for _, e := range m.events {
		for _, edge := range []time.Time{e.details.Opens, e.details.Closes} {
			if edge.After(m.atLeast) {
				times = append(times, edge)
			}
		}
	}

	if len(times) == 0 {
		return time.Time{}, false
	}
	return slices.MinFunc(times, time.Time.Compare), true
}

// endNext ends the oldest hold or list that is due, if there is one.
func (m *model) endNext() (ended dems.Hold, found bool) {
	m.effects = nil
	ends := m.ends()
	if len(ends) == 0 || ends[0].Expires.After(m.atLeast) {
		return dems.Hold{}, false
	}

	ended = ends[0]
	if ended.Customer == (dems.UserID{}) {
		m.endLine(ended.Event, dems.ReasonSalesClosed)
		return ended, true
	}

	m.holds = slices.DeleteFunc(m.holds, func(h dems.Hold) bool { return h == ended })
	m.note(ended.Customer, ended.Event, dems.Released, dems.ReasonExpired)
	m.serve(ended.Event)
	return ended, true
}

func (m *model) inOrder(a, b dems.EventKey) int {
	return strings.Compare(m.events[a.String()].order(), m.events[b.String()].order())
}

// agenda returns the whole schedule of a customer.
func (m *model) agenda(customer dems.UserID) dems.Result {
	result := dems.Result{Customer: customer, Bookings: m.schedule(customer)}
	for _, e := range m.sorted() {
		shown := slices.Contains(result.Bookings, e.key)
		if at := m.holdOf(customer, e.key); at >= 0 {
			result.Holds, shown = append(result.Holds, m.holds[at]), true
		}
		for _, w := range m.line(e.key) {
			if w.Customer == customer {
				result.Waits, shown = append(result.Waits, w), true
			}
		}

		if shown {
			result.Captions = e.withCaption(result.Captions)
		}
	}
	return result
}

// mentions reports whether the title or the venue has a query. It knows the words of the tests only.
func mentions(d *dems.Details, query string) bool {
	has := func(text string) bool { return strings.Contains(strings.ToUpper(text), strings.ToUpper(query)) }
	return query == "" || has(d.Title) || has(d.Venue)
}

// forgetKey forgets the oldest key of the user who has most. Of several such users, it is the one with
// the oldest key, and then the first by ID.
func (m *model) forgetKey() {
	counts := map[string]int{}
	for _, k := range m.keys {
		counts[k.owner]++
	}

	chosen := 0
	for i, k := range m.keys {
		best := m.keys[chosen]
		tie := counts[k.owner] == counts[best.owner] && k.stored.Equal(best.stored)
		if counts[k.owner] > counts[best.owner] || tie && k.owner < best.owner {
			chosen = i
		}
	}
	m.keys = slices.Delete(m.keys, chosen, chosen+1)
}
