package linearizability

import (
	"slices"

	"dems"
)

// A history does not say when its cluster reaches level 4, which changes some rules. So that may happen before any
// step, and the answers decide. It is never undone.

// raised returns the state after the raise to level 4.
func (s state) raised() state {
	s.isRaised, s.orders = true, slices.Clone(s.orders)
	for i, o := range s.orders {
		s.orders[i] = new(*o)
		s.orders[i].revision, s.orders[i].revised = 1, false
	}
	return s
}

// after adds the states to which a step can lead, with or without a raise before it. A raise that makes no difference
// yet is left to a later step. The step is that of an operation, or the end of a hold.
func (p possibilities) after(from state, since instant, op dems.Op, step func(state) (state, bool)) possibilities {
	next, fits := step(from)
	if fits {
		p = p.with(next, since)
	}
	if from.isRaised || from.isPlain(op) {
		return p
	}

	other, fitsRaised := step(from.raised())
	if !fitsRaised {
		return p
	}
	if fits && other.equal(next.raised()) {
		return p
	}
	return p.with(other, since)
}

// isPlain reports whether an operation surely does the same at every level, which saves the search half its work.
func (s state) isPlain(op dems.Op) bool {
	hasMore := func(e *event) bool { return e.details != nil || slices.ContainsFunc(e.bookings, ticket.isCheckedIn) }

	switch op {
	case dems.GetEvent, dems.GetBookingSchedule, dems.ListEventAvailability, dems.ListWaitlist:
		return true
	case dems.AddEvent:
		return !slices.ContainsFunc(s.events, func(e *event) bool { return len(e.waits) > 0 })
	case dems.BookEvent, dems.CancelEvent, dems.SwapEvent:
		return len(s.orders) == 0 && !slices.ContainsFunc(s.events, hasMore)
	}
	return false
}

// needsRaise reports whether only a cluster at level 4 executes a command.
func needsRaise(c *dems.Command) bool {
	switch c.Op {
	case dems.GetTicket, dems.ReplaceTicket, dems.CheckOut, dems.PutPlan, dems.RemovePlan:
		return true
	}
	return c.OrderID != "" && c.If != dems.Precondition{}
}
