package ledger

import (
	"fmt"
	"strings"
	"time"

	"dems"
)

// Apply follows a change. The error says which promises the change breaks:
//
//   - It comes after the one before, and fits the state.
//   - Bookings and holds stay within the capacity, and no seat is taken beyond the monthly limit.
//   - No seat is free while somebody waits, and a freed seat goes to the first in line.
//   - No hold expires and no list closes early, by the time of the change.
//   - A revision is higher than all former ones of its event.
//   - A change of dates, times or venue has the former values, and names everybody who has a seat.
//   - A removal moves bookings only to the events that it may move them to.
//
// The ledger goes on after an error, but later errors may be its consequences.
func (l *Ledger) Apply(c *dems.Change) error {
	if c.ID.Compare(l.position) <= 0 {
		return fmt.Errorf("the change %s comes after %s", c.ID, l.position)
	}
	l.position, l.problems = c.ID, nil

	l.operate(c)
	for i := range c.Effects {
		l.affect(c, &c.Effects[i])
	}
	if c.Op == dems.RemoveEvent {
		l.drop(c.Event)
	}

	l.inspect(c.Event)
	l.inspect(c.OldEvent)
	for _, affected := range c.Affected {
		l.inspect(affected.Event)
	}
	for _, effect := range c.Effects {
		l.inspect(effect.Event)
	}

	if len(l.problems) > 0 {
		first := l.problems[:min(len(l.problems), 3)]
		return fmt.Errorf("the change %s, %s: %s", c.ID, c.Name(), strings.Join(first, "; "))
	}
	return nil
}

// operate applies the operation of a change. A timed change has only effects.
func (l *Ledger) operate(c *dems.Change) {
	switch c.Op {
	case dems.AddEvent:
		l.put(c)
	case dems.RemoveEvent:
		l.displace(l.event(c.Event), c)
	case dems.AddType:
		l.putType(c)
	case dems.BookEvent:
		l.book(l.event(c.Event), c.Customer)
	case dems.CancelEvent:
		l.cancel(l.event(c.Event), c.Customer)
	case dems.SwapEvent:
		l.cancel(l.event(c.OldEvent), c.Customer)
		l.book(l.event(c.Event), c.Customer)
	case dems.HoldSeat:
		l.hold(l.event(c.Event), c.Customer, hold{expires: c.Expires})
	case dems.ReleaseHold:
		l.release(l.event(c.Event), c.Customer)
	case dems.JoinWaitlist:
		l.join(l.event(c.Event), c.Customer, c.Position)
	case dems.LeaveWaitlist:
		l.leave(l.event(c.Event), c.Customer)
	default:
		if c.Timed == "" || len(c.Effects) == 0 {
			l.objectf("it changes nothing")
		}
	}
}

// affect applies one effect of a change.
func (l *Ledger) affect(c *dems.Change, effect *dems.SeatEffect) {
	e, customer := l.event(effect.Event), effect.Customer
	if problem := l.unjustified(e, c, effect); problem != "" {
		l.objectf("%s is %s at %s for the reason %s, but %s", customer, effect.Outcome, e.key, effect.Reason, problem)
	}

	switch effect.Outcome {
	case dems.Booked:
		l.leave(e, customer)
		l.book(e, customer)
	case dems.Held:
		l.leave(e, customer)
		l.hold(e, customer, hold{expires: effect.Expires, offer: true})
	case dems.Released:
		l.release(e, customer)
	default:
		l.leave(e, customer)
	}
}

// unjustified returns why the reason of an effect is not true, or "" if it is.
func (l *Ledger) unjustified(e *event, c *dems.Change, effect *dems.SeatEffect) string {
	customer, reason := effect.Customer, effect.Reason
	isTurn := reason == dems.ReasonWaitlist || reason == dems.ReasonMonthlyLimit
	isBarred := l.isAtLimit(e, customer, l.limit.lowest)

	switch {
	case !e.gives(reason, effect.Outcome):
		return "that reason has another outcome"
	case isTurn && len(e.waits) > 0 && e.waits[0] != customer:
		return fmt.Sprintf("%s is overtaken", e.waits[0])
	case isTurn && e.free() <= 0:
		return "no seat is free"
	case reason == dems.ReasonMonthlyLimit && !isBarred:
		return "the limit is not reached"
	case reason == dems.ReasonExpired && c.Time.Before(e.holds[customer].expires):
		return fmt.Sprintf("the hold ends %v early", e.holds[customer].expires.Sub(c.Time).Round(time.Millisecond))
	case reason == dems.ReasonSalesClosed && (e.details.Closes.IsZero() || c.Time.Before(e.details.Closes)):
		return "sales have not closed"
	case reason == dems.ReasonEventRemoved && (c.Op != dems.RemoveEvent || c.Event != e.key):
		return "the event stays"
	}
	return ""
}

// gives reports whether a reason can have an outcome at the event.
func (e *event) gives(reason dems.Reason, outcome dems.Outcome) bool {
	switch reason {
	case dems.ReasonWaitlist:
		if e.details.OfferSeconds > 0 {
			return outcome == dems.Held
		}
		return outcome == dems.Booked
	case dems.ReasonExpired:
		return outcome == dems.Released
	case dems.ReasonEventRemoved:
		return outcome == dems.Released || outcome == dems.Left
	}
	return outcome == dems.Left
}

// inspect checks the seats of an event, if it exists.
func (l *Ledger) inspect(key dems.EventKey) {
	switch e := l.events[key]; {
	case e == nil:
	case e.free() < 0:
		l.objectf("%s has %d bookings and %d holds for %d seats", key, len(e.bookings), len(e.holds), e.capacity)
	case e.free() > 0 && len(e.waits) > 0:
		l.objectf("%s has %d free seats while %d wait", key, e.free(), len(e.waits))
	}
}
