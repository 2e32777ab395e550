package model

import (
	"cmp"
	"slices"
	"time"

	"dems"
	"dems/internal/feature"
)

// Learn fills in the values that Do left open (ticket numbers, revisions and times) from answer, the response to c. s
// is the state after c, and before is the state before it. The rest of answer must match Do's prediction. Learn reports
// false if answer contradicts values that were learned earlier.
func (s State) Learn(before State, c *dems.Command, answer *dems.Result) (_ State, fits bool) {
	if c.Op == dems.RemoveEvent || c.Op == dems.ReleaseHold { // the response shows what has ended
		_, fits = before.learn(answer)
	} else {
		s, fits = s.learn(answer)
	}

	if !fits {
		return s, false
	}
	return s.learnTickets(c, answer)
}

// learn returns the state with the revisions and the ends of holds that a response shows. It reports false if they
// contradict earlier responses or the rules. The response's events and holds exist.
func (s State) learn(answer *dems.Result) (next State, fits bool) {
	next, fits = s.learnRevision(answer.Event)
	for i := 0; fits && i < len(answer.Events); i++ {
		next, fits = next.learnRevision(answer.Events[i])
	}
	for i := 0; fits && i < len(answer.Holds); i++ {
		h := &answer.Holds[i]
		next, fits = next.learnEnd(h.Event, seatOf(h.Customer, h.Party), h.Expires)
	}

	if o := answer.Order; fits && o != nil {
		next, fits = next.learnOrderRevision(o.Customer, o.ID, o.Revision)
	}
	if o := answer.Order; fits && o != nil && o.State == dems.Held {
		return next.learnEnd(o.Items[0].Event, seat{o.Customer, o.ID, o.Items[0].Category}, o.Expires)
	}
	return next, fits
}

func (s State) learnRevision(view dems.EventView) (State, bool) {
	e := s.find(view.Key)
	switch {
	case e == nil || !e.revision.isOpen && view.Revision == e.revision.last:
		return s, true
	case e.revision.last != 0 && (!e.revision.isOpen || view.Revision <= e.revision.last): // at level 1 every revision is 0
		return s, false
	}

	known := *e
	known.revision = revision{last: view.Revision}
	return s.with(known), true
}

// learnOrderRevision is learnRevision for an order. One that has ended shows none.
func (s State) learnOrderRevision(customer dems.UserID, id string, shown uint64) (State, bool) {
	o := s.order(customer, id)
	switch {
	case o == nil:
		return s, shown == 0
	case !o.revision.isOpen:
		return s, shown == o.revision.last
	}

	known := *o
	known.revision = revision{last: shown}
	return s.withOrder(known), shown > o.revision.last
}

// LearnRemoved learns the ticket numbers in affected, which the removal of the event key lists from level 4 on. Call it
// on the state before the removal, because the numbers decide the order in which bookings are moved.
func (s State) LearnRemoved(key dems.EventKey, affected []dems.Affected) (_ State, fits bool) {
	for _, a := range affected {
		if (a.Tickets != nil) != s.has(feature.Tickets) {
			return s, false
		}
		if a.Tickets == nil {
			continue
		}

		which, e := ofSeat(seatOf(a.Customer, a.Party)), s.find(key)
		if e == nil || len(e.tickets(which)) != len(*a.Tickets) {
			return s, false
		}

		var shown []dems.Ticket
		for i, t := range e.tickets(which) {
			t.number = (*a.Tickets)[i]
			shown = append(shown, t.brief())
		}
		if s, fits = s.learnNumbers(key, which, shown); !fits {
			return s, false
		}
	}
	return s, true
}

// learnEnd learns when a hold ends. All holds of an order end together.
func (s State) learnEnd(key dems.EventKey, of seat, shown time.Time) (State, bool) {
	h, end := s.find(key).holdOf(of), instantOf(shown)
	if h.shown || end < h.due {
		return s, end == h.due
	}

	for _, i := range s.heldWith(key, of) {
		h := s.find(i.event).holdOf(seat{of.customer, of.order, i.category})
		h.due, h.shown = end, true
		s = s.withHold(i.event, h)
	}
	return s, true
}

// learnTickets returns the state with the numbers of tickets and the times of check-ins that a response shows. It
// reports false if they contradict earlier responses. The response has the tickets that the rules predict.
func (s State) learnTickets(c *dems.Command, answer *dems.Result) (next State, fits bool) {
	next, fits = s, true
	learn := func(key dems.EventKey, which func(ticket) bool, shown []dems.Ticket) {
		if fits && len(shown) > 0 {
			next, fits = next.learnNumbers(key, which, shown)
		}
	}

	switch c.Op {
	case dems.BookEvent, dems.SwapEvent:
		learn(answer.Booking, ofCustomer(answer.Customer), consecutive(answer.Party))
	case dems.RemoveEvent:
		for _, a := range answer.Affected {
			if !s.has(feature.Tickets) {
				learn(a.Event, ofSeat(seatOf(a.Customer, a.Party)), consecutive(a.Party))
			} else if fits {
				next, fits = next.learnOrderRevision(a.Customer, a.OrderID, a.Revision)
			}
		}
	case dems.GetBookingSchedule:
		for _, key := range answer.Bookings {
			shown := without(answer.Tickets, func(t dems.Ticket) bool { return t.Event != key })
			learn(key, ofCustomer(answer.Customer), shown)
		}
	case dems.ReseatTicket:
		for i, shown := range answer.Tickets {
			learn(shown.Event, func(t ticket) bool { return t.place == shown.Place }, answer.Tickets[i:i+1])
		}
	case dems.ReplaceTicket:
		if answer.Code == dems.OK {
			return s.learnReplacement(answer.Tickets[0], c.Ticket)
		}
	default:
		if e, _ := s.findTicket(c.Ticket); e != nil {
			learn(e.key, numbered(c.Ticket), answer.Tickets)
		}
	}

	if o := answer.Order; o != nil {
		for _, i := range o.Items {
			learn(i.Event, ofSeat(seat{o.Customer, o.ID, i.Category}), i.Tickets)
		}
	}
	return next, fits
}

// learnReplacement gives the newest ticket of an event its number, which has to be above the others and the former one.
func (s State) learnReplacement(shown dems.Ticket, former uint64) (State, bool) {
	e := *s.find(shown.Event)
	isNew := !slices.ContainsFunc(e.bookings, func(t ticket) bool { return t.number >= shown.Number })
	e.bookings = slices.Clone(e.bookings)
	e.bookings[len(e.bookings)-1].number = shown.Number
	return s.with(e), isNew && shown.Number > former
}

// consecutive returns the tickets of a party that has just been booked, or none if the response names none.
func consecutive(p dems.Party) (tickets []dems.Ticket) {
	for i := uint32(0); p.Ticket != 0 && i < p.Count(); i++ {
		tickets = append(tickets, dems.Ticket{Number: p.Ticket + uint64(i)})
	}
	return tickets
}

// learnNumbers learns what a response shows of some tickets of an event, oldest first. Later tickets have higher
// numbers.
func (s State) learnNumbers(key dems.EventKey, which func(ticket) bool, shown []dems.Ticket) (State, bool) {
	e := s.find(key)
	if e == nil {
		return s, false
	}

	known, highest := *e, uint64(0)
	known.bookings = slices.Clone(e.bookings)
	for i := range known.bookings {
		t := &known.bookings[i]
		if which(*t) && len(shown) > 0 {
			if !t.learn(shown[0]) {
				return s, false
			}
			shown = shown[1:]
		}

		if t.number != 0 && t.number <= highest && !t.isMoved {
			return s, false
		}
		highest = max(highest, t.number)
	}

	if slices.Equal(known.bookings, e.bookings) {
		return s, true
	}
	return s.with(known), true
}

// learn takes the number and the time of the check-in from a response. It reports false if they were others before.
func (t *ticket) learn(shown dems.Ticket) bool {
	t.number = cmp.Or(t.number, shown.Number)
	if !t.isCheckedIn() {
		return t.number == shown.Number
	}

	t.scanned = cmp.Or(t.scanned, instantOf(shown.CheckedIn))
	return t.number == shown.Number && t.scanned == instantOf(shown.CheckedIn)
}
