package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems"
)

// affect applies one effect of a change.
func (l *Ledger) affect(c *dems.Change, effect *dems.SeatEffect) {
	e, customer := l.event(effect.Event), effect.Customer
	if problem := cmp.Or(e.misdescribed(effect), l.unjustified(e, c, effect)); problem != "" {
		l.objectf("%s is %s at %s for the reason %s, but %s", customer, effect.Outcome, e.key, effect.Reason, problem)
	}

	switch effect.Outcome {
	case dems.Booked:
		l.leave(e, customer)
		l.bookAlone(e, customer, effect.Party)
	case dems.Held:
		l.leave(e, customer)
		l.holdAlone(e, customer, hold{Party: effect.Party, expires: effect.Expires, offer: true})
	case dems.Released:
		l.release(e, customer, effect.Party)
	default:
		l.leave(e, customer)
	}
}

// heldBy returns the hold that an effect ends.
func (e *event) heldBy(effect *dems.SeatEffect) (_ hold, found bool) {
	at := e.holdOf(effect.Customer, effect.Party)
	if at < 0 {
		return hold{}, false
	}
	return e.customers[effect.Customer].holds[at], true
}

// misdescribed returns how an effect differs from the hold or the waiting-list entry that it ends, or "".
func (e *event) misdescribed(effect *dems.SeatEffect) string {
	party := effect.Party
	if effect.Outcome != dems.Released {
		if at := e.waitOf(effect.Customer); at >= 0 {
			party = e.waits[at].Party
		}
	} else if h, found := e.heldBy(effect); found {
		party = h.Party
		if h.Places != effect.Places {
			return fmt.Sprintf("with the places %q in place of %q", effect.Places, h.Places)
		}
	}

	if isSame(party, effect.Party) {
		return ""
	}
	return fmt.Sprintf("with %+v in place of %+v", effect.Party, party)
}

// unjustified returns why the reason of an effect is not true, or "" if it is.
func (l *Ledger) unjustified(e *event, c *dems.Change, effect *dems.SeatEffect) string {
	if !e.gives(effect.Reason, effect.Outcome) {
		return "that reason has another outcome"
	}

	switch effect.Reason {
	case dems.ReasonWaitlist:
		return e.outOfTurn(effect)
	case dems.ReasonMonthlyLimit:
		isBarred := l.isAtLimit(e, effect.Customer, l.limit.lowest)
		return cmp.Or(e.outOfTurn(effect), unless(isBarred, "the limit is not reached"))
	case dems.ReasonExpired:
		h, _ := e.heldBy(effect)
		early := h.expires.Sub(c.Time)
		return unless(early <= 0, fmt.Sprintf("the hold ends %v early", early.Round(time.Millisecond)))
	case dems.ReasonSalesClosed:
		return unless(!e.details.Closes.IsZero() && !c.Time.Before(e.details.Closes), "sales have not closed")
	case dems.ReasonEventRemoved:
		had := l.formerSeats(orderKey{effect.Customer, effect.OrderID})
		concerns := func(key dems.EventKey) bool { return key == e.key || hasEvent(had, key) }
		givesWay := func(a dems.Affected) bool { return a.Customer == effect.Customer && concerns(a.Event) }
		isJustified := concerns(c.Event) || slices.ContainsFunc(c.Affected, givesWay)
		return unless(c.Op == dems.RemoveEvent && isJustified, "the event stays")
	case dems.ReasonOrder:
		if takesOver(c, orderKey{effect.Customer, effect.OrderID}) {
			return ""
		}
		had, changed := l.touched[e].seats[effect.Customer]
		return unless(changed && e.of(effect.Customer).seats > 0 && (had == 0 || c.Op == dems.PutOrder),
			"the customer has got no seat")
	case dems.ReasonTooManySeats:
		return unless(int(effect.Count()) > e.seatsPerCustomer(), "a customer may have so many")
	}
	return unless(!e.offers(effect.Category), "the event has the category")
}

// unless returns a problem if a condition does not hold.
func unless(condition bool, problem string) string {
	if condition {
		return ""
	}
	return problem
}

// outOfTurn returns why it is not the turn of an effect's customer, or "".
func (e *event) outOfTurn(effect *dems.SeatEffect) string {
	switch first := e.firstThatFits(); {
	case first != nil && first.customer != effect.Customer:
		return fmt.Sprintf("%s is overtaken", first.customer)
	case first == nil:
		return "no seat is free for that party"
	}
	return ""
}

// gives reports whether an effect at e with this reason can have this outcome.
func (e *event) gives(reason dems.Reason, outcome dems.Outcome) bool {
	switch reason {
	case dems.ReasonWaitlist:
		if e.details.OfferSeconds > 0 || e.details.Paid {
			return outcome == dems.Held
		}
		return outcome == dems.Booked
	case dems.ReasonExpired:
		return outcome == dems.Released
	case dems.ReasonEventRemoved, dems.ReasonOrder:
		return outcome == dems.Released || outcome == dems.Left
	}
	return outcome == dems.Left
}
