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
	revision := e.revision
	if c.OrderID != "" {
		o, exists := m.orderOf(c.Customer, c.OrderID)
		revision, found = o.revision, exists
	}

	switch {
	case c.If.Absent && found, c.If.Exists && !found:
		return false
	case c.If.Revision != 0:
		return found && revision == c.If.Revision
	}
	return true
}

// plainHold returns the customer's hold or offer that is in no order.
func (m *model) plainHold(customer dems.UserID, event dems.EventKey) (dems.Hold, bool) {
	for _, h := range m.holdsOf(customer, event) {
		if h.OrderID == "" {
			return h, true
		}
	}
	return dems.Hold{}, false
}

func (m *model) dropHold(hold dems.Hold) {
	m.holds = without(m.holds, func(h *dems.Hold) bool { return *h == hold })
}

// countHolds returns how many of its 10 holds a customer uses: one for each plain hold and each held order.
func (m *model) countHolds(customer dems.UserID) int {
	isPlain := func(h *dems.Hold) bool { return h.Customer == customer && !h.Offer && h.OrderID == "" }
	isHeld := func(o *modelOrder) bool { return o.customer == customer && o.state == dems.Held }
	return len(those(m.holds, isPlain)) + len(those(m.orders, isHeld))
}

// line returns the waiting list of an event.
func (m *model) line(event dems.EventKey) []dems.Wait {
	line := those(m.waits, func(w *dems.Wait) bool { return w.Event == event })
	for i := range line {
		line[i].Position, line[i].Party = uint32(i+1), m.shown(line[i].Party)
	}
	return line
}

func (m *model) waitOf(customer dems.UserID, event dems.EventKey) (dems.Wait, bool) {
	for _, w := range m.line(event) {
		if w.Customer == customer {
			return w, true
		}
	}
	return dems.Wait{}, false
}

func (m *model) leave(wait dems.Wait) {
	m.waits = without(m.waits, func(w *dems.Wait) bool { return w.Customer == wait.Customer && w.Event == wait.Event })
}

// dismiss ends a wait without a seat.
func (m *model) dismiss(w dems.Wait, reason dems.Reason) {
	m.leave(w)
	m.note(w.Customer, w.Event, w.Party, dems.Left, reason)
}

// stopWaiting ends the wait of a customer who gets seats in another way.
func (m *model) stopWaiting(customer dems.UserID, event dems.EventKey) {
	if w, waits := m.waitOf(customer, event); waits {
		m.dismiss(w, dems.ReasonOrder)
	}
}

// revoke ends a hold that no command names.
func (m *model) revoke(h dems.Hold, reason dems.Reason) {
	m.dropHold(h)
	m.note(h.Customer, h.Event, h.Party, dems.Released, reason)
}

func (m *model) holdSeat(c dems.Command) dems.Result {
	if !m.exists(c.Event) {
		return refused(dems.EventNotFound)
	}

	seated := m.seatAlone(m.judgeSingle(c, c.Party), c, c.Party, dems.Hold{})
	if seated.Code != dems.OK {
		return seated
	}
	if m.countHolds(c.Customer) >= 10 {
		return refused(dems.TooManyHolds)
	}

	m.stopWaiting(c.Customer, c.Event)
	h := dems.Hold{Customer: c.Customer, Event: c.Event, Expires: m.after(c.Seconds), Party: seated.Party}
	m.holds = append(m.holds, h)
	return dems.Result{Outcome: dems.Held, Holds: m.shownHolds(h)}
}

// after returns when something ends that begins now.
func (m *model) after(seconds uint32) time.Time {
	return m.atMost.Add(time.Duration(seconds) * time.Second)
}

func (m *model) shownHolds(holds ...dems.Hold) (shown []dems.Hold) {
	for _, h := range holds {
		h.Party = m.shown(h.Party)
		shown = append(shown, h)
	}
	return shown
}

func (m *model) releaseHold(c dems.Command) dems.Result {
	h, found := m.plainHold(c.Customer, c.Event)
	if !found {
		return refused(dems.NotHeld)
	}

	m.dropHold(h)
	m.settle(c.Event)
	return dems.Result{Outcome: dems.Released, Holds: m.shownHolds(h)}
}

func (m *model) joinWaitlist(c dems.Command) dems.Result {
	e, found := m.events[c.Event.String()]
	_, waits := m.waitOf(c.Customer, c.Event)
	switch duplicate := m.duplicate(c.Customer, c.Event); {
	case !found:
		return refused(dems.EventNotFound)
	case !e.sells(c.Category):
		return refused(dems.UnknownCategory)
	case duplicate != dems.OK:
		return refused(duplicate)
	case waits:
		return refused(dems.AlreadyWaiting)
	case !m.onSale(e):
		return refused(dems.SalesClosed)
	case c.Count() > e.seatsPerCustomer(), m.hasTickets && !e.couldServe(c.Party):
		return refused(dems.TooManySeats)
	case m.canServe(e, c.Party):
		return refused(dems.SeatsAvailable)
	case m.atLimit(c.Customer, e):
		return refused(dems.MonthlyLimit)
	case len(m.line(c.Event)) == comparedWaiting:
		return refused(dems.WaitlistFull)
	}

	m.waits = append(m.waits, dems.Wait{Customer: c.Customer, Event: c.Event, Party: c.Party})
	line := m.line(c.Event)
	return dems.Result{Outcome: dems.Waiting, Waits: line[len(line)-1:]}
}

func (m *model) leaveWaitlist(c dems.Command) dems.Result {
	w, waits := m.waitOf(c.Customer, c.Event)
	if !waits {
		return refused(dems.NotWaiting)
	}

	m.leave(w)
	w.Position = 0
	return dems.Result{Outcome: dems.Left, Waits: []dems.Wait{w}}
}

func (m *model) note(customer dems.UserID, event dems.EventKey, p dems.Party, what dems.Outcome, why dems.Reason) {
	p.Apart = false
	effect := dems.SeatEffect{Customer: customer, Event: event, Outcome: what, Reason: why, Party: m.shown(p)}
	m.effects = append(m.effects, effect)
}

func (m *model) endLine(event dems.EventKey, reason dems.Reason) {
	for _, w := range m.line(event) {
		m.dismiss(w, reason)
	}
}

// settle follows a command that may have freed a seat.
func (m *model) settle(event dems.EventKey) {
	if closes := m.events[event.String()].details.Closes; !closes.IsZero() && !m.atLeast.Before(closes) {
		m.endLine(event, dems.ReasonSalesClosed)
	}
	m.serve(event)
}

func (m *model) awaitsOpening(e modelEvent) bool {
	return m.hasTickets && m.atLeast.Before(e.details.Opens)
}

// serve gives seats to the first in line whose request fits, until there is none.
func (m *model) serve(event dems.EventKey) {
	e := m.events[event.String()]
	fitting := those(m.line(event), func(w *dems.Wait) bool { return m.canServe(e, w.Party) })
	if len(fitting) == 0 || m.awaitsOpening(e) {
		return
	}

	w, seconds := fitting[0], e.details.OfferSeconds
	if seconds == 0 && e.details.Paid {
		seconds = 24 * 60 * 60
	}

	if w.Position > 1 {
		m.overtakings++
	}

	m.leave(w)
	seated, _ := m.bestFor(e, w.Party)
	switch {
	case m.atLimit(w.Customer, e):
		m.note(w.Customer, event, w.Party, dems.Left, dems.ReasonMonthlyLimit)
	case seconds == 0:
		m.note(w.Customer, event, m.issue(w.Customer, event, seated), dems.Booked, dems.ReasonWaitlist)
	default:
		offer := dems.Hold{Customer: w.Customer, Event: event, Expires: m.after(seconds), Offer: true, Party: seated}
		m.holds = append(m.holds, offer)
		m.note(w.Customer, event, seated, dems.Held, dems.ReasonWaitlist)
		m.effects[len(m.effects)-1].Expires = offer.Expires
	}
	m.serve(event)
}

// dismissMisfits ends the waits for what an event no longer sells.
func (m *model) dismissMisfits(e modelEvent) {
	for _, w := range m.line(e.key) {
		switch {
		case !e.sells(w.Category):
			m.dismiss(w, dems.ReasonUnknownCategory)
		case w.Count() > e.seatsPerCustomer():
			m.dismiss(w, dems.ReasonTooManySeats)
		}
	}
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
	ends := m.ends()
	if len(ends) == 0 || ends[0].Expires.After(m.atLeast) {
		return dems.Hold{}, false
	}

	ended = ends[0]
	if ended.Customer == (dems.UserID{}) {
		m.endLine(ended.Event, dems.ReasonSalesClosed)
		return ended, true
	}

	before := m.orderView(ended.Customer, ended.OrderID)
	holds := m.revokeWhole(ended, dems.ReasonExpired)
	if ended.OrderID != "" {
		m.noteOrder(before)
	}
	for _, h := range holds {
		m.serve(h.Event)
	}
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
		if shown {
			result.Tickets = append(result.Tickets, m.wallet(customer, e.key)...)
		}
		if holds := m.holdsOf(customer, e.key); len(holds) > 0 {
			result.Holds, shown = append(result.Holds, m.shownHolds(holds...)...), true
		}
		if w, waits := m.waitOf(customer, e.key); waits {
			result.Waits, shown = append(result.Waits, w), true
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
// the oldest key, and then the first by ID. A thousand keys of a shop count as one. From level 4 on, the
// user's refusals go first.
func (m *model) forgetKey() {
	counts := map[string]int{}
	for _, k := range m.keys {
		if k.owner != "" && roleOf(k.user) == "shop" {
			counts[k.owner]++
		} else {
			counts[k.owner] += 1000
		}
	}

	chosen := 0
	for i, k := range m.keys {
		best := m.keys[chosen]
		tie := counts[k.owner] == counts[best.owner] && k.stored.Equal(best.stored)
		if counts[k.owner] > counts[best.owner] || tie && k.owner < best.owner {
			chosen = i
		}
	}

	owner := m.keys[chosen].owner
	if at := slices.IndexFunc(m.keys, func(k modelKey) bool { return k.owner == owner && k.goesFirst }); at >= 0 {
		chosen = at
	}
	m.keys = slices.Delete(m.keys, chosen, chosen+1)
}
