package ledger

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/seating"
)

// Apply follows a change. The error says which promises the change breaks:
//
//   - It comes after the one before, and fits the state.
//   - Seats stay within the capacity and their categories. None is taken beyond what one customer may have,
//     or beyond the monthly limit.
//   - No request that waits fits, and a freed seat goes to the first in line whose request does.
//   - No hold expires and no list closes early, by the time of the change.
//   - Only an offer is extended, by at most three days, and not beyond the end of sales or the start. It is shortened
//     only if it would outlast one of those.
//   - An order is as its change says, and never partly there.
//   - No ticket gets a former number, is checked in twice, or once it is, is cancelled by others than managers.
//   - A replacement ends an unused ticket of the same seat. From level 4 on, a moved ticket keeps its number.
//   - Each numbered seat has a place of its category, no place is taken twice, and only managers take blocked ones.
//   - Former places are those that the tickets had. An order that is taken over ends as a whole.
//   - Only a request that names ticket types changes those of seats, and it gives new seats only types that their event lists.
//     The seats that a waiting-list entry gets have its types.
//   - A revision is higher than all former ones of its event or order.
//   - A change of dates, times or venue has the former values, and names everybody who has a seat. From level 11
//     on, it also names the waiting list.
//   - A removal moves bookings only to the events that it may move them to, and counts the used tickets.
//   - An archive moves and cancels nobody, and lists exactly the orders that go on.
//
// The ledger continues after an error, but later errors may be its consequences.
func (l *Ledger) Apply(c *dems.Change) error {
	if c.ID.Compare(l.position) <= 0 {
		return fmt.Errorf("the change %s comes after %s", c.ID, l.position)
	}
	l.position = c.ID
	l.begin(c.By)
	l.overLimit = c.OverLimit && c.By.IsManager()

	l.operate(c)
	for i := range c.Effects {
		l.affect(c, &c.Effects[i])
	}
	if c.Op == dems.RemoveEvent {
		l.drop(c.Event)
	}

	inOrder := len(l.problems)
	l.inspectOrders(c)
	l.reviseOrders(c)
	for e, before := range l.touched {
		l.inspect(e, before)
	}
	slices.Sort(l.problems[inOrder:])

	if len(l.problems) > 0 {
		first := l.problems[:min(len(l.problems), 3)]
		return fmt.Errorf("the change %s, %s: %s", c.ID, c.Name(), strings.Join(first, "; "))
	}
	return nil
}

// operate applies the operation of a change. A timed change has only effects, unless it extends an offer.
func (l *Ledger) operate(c *dems.Change) {
	switch c.Op {
	case dems.AddEvent:
		l.put(c)
	case dems.RemoveEvent:
		l.displace(l.event(c.Event), c)
	case dems.AddType:
		l.putType(c)
	case dems.BookEvent:
		l.bookAlone(l.event(c.Event), c.Customer, c.Party)
	case dems.CancelEvent:
		l.cancelAll(l.event(c.Event), c.Customer, c.Count())
	case dems.SwapEvent:
		l.cancelAll(l.event(c.OldEvent), c.Customer, c.Count())
		l.bookAlone(l.event(c.Event), c.Customer, c.Party)
	case dems.HoldSeat:
		l.holdAlone(l.event(c.Event), c.Customer, hold{Party: c.Party, expires: c.Expires})
	case dems.ReleaseHold:
		l.release(l.event(c.Event), c.Customer, dems.Party{})
	case dems.JoinWaitlist:
		l.join(l.event(c.Event), wait{c.Customer, c.Party}, c.Position)
		l.event(c.Event).mayAwaitOpening = false
	case dems.LeaveWaitlist:
		l.leave(l.event(c.Event), c.Customer)
	case dems.PutOrder, dems.CancelOrder:
		l.putOrder(c)
	case dems.CancelTicket, dems.CheckIn, dems.UndoCheckIn, dems.CheckOut:
		l.useTicket(l.event(c.Event), c)
	case dems.ReplaceTicket:
		l.replace(l.event(c.Event), c)
	case dems.ReseatTicket:
		l.reseat(l.event(c.Event), c)
	case dems.SetTicketType:
		l.retype(l.event(c.Event), c)
	case dems.PutPlan, dems.RemovePlan:
		l.changePlan(c)
	default:
		if c.Timed == dems.ExtendOffer {
			l.extend(l.event(c.Event), c)
			return
		}
		if c.Timed == dems.OpenSales {
			l.open(l.event(c.Event), c.Time)
		}
		if c.Timed == "" || len(c.Effects) == 0 {
			l.objectf("it changes nothing")
		}
	}
}

// open checks a timed change that serves the waiting list of e because its sales have opened.
func (l *Ledger) open(e *event, now time.Time) {
	if now.Before(e.details.Opens) {
		l.objectf("the sales of %s open early", e.key)
	}
	e.mayAwaitOpening = false
}

// extend applies the extension of an offer, or takes one back.
func (l *Ledger) extend(e *event, c *dems.Change) {
	at := e.holdOf(c.Customer, dems.Party{})
	if at < 0 || !e.customers[c.Customer].holds[at].offer {
		l.objectf("%s has no offer for %s", c.Customer, e.key)
		return
	}

	h := &e.customers[c.Customer].holds[at]
	former := h.expires
	gain := c.Expires.Sub(former)
	h.expires = c.Expires
	h.gained += gain
	switch closes := e.details.Closes; {
	case gain < 0:
		outlastedSales := !closes.IsZero() && former.After(closes)
		if !outlastedSales && !former.After(e.earliestStart()) {
			l.objectf("the offer to %s is shortened without a reason", c.Customer)
		}
	case gain == 0 || !c.Expires.After(c.Time):
		l.objectf("the offer to %s gains no time", c.Customer)
	case h.gained > 3*24*time.Hour:
		l.objectf("the offer to %s has gained %v", c.Customer, h.gained)
	case !closes.IsZero() && c.Expires.After(closes):
		l.objectf("the offer to %s outlasts the sales of %s", c.Customer, e.key)
	case c.Expires.After(e.latestStart()):
		l.objectf("the offer to %s outlasts the start of %s", c.Customer, e.key)
	}
}

// earliestStart returns a time before which e doesn't start, whatever its time zone.
func (e *event) earliestStart() time.Time {
	day := e.chronology().Date
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day), -14, 0, 0, 0, time.UTC)
}

// latestStart returns a time by which e has started, whatever its time zone, which changes don't show.
func (e *event) latestStart() time.Time {
	day := e.chronology().Date
	hour, minute := 17, 0 // the last slot begins then
	if e.details.StartTime != 0 {
		hour, minute = e.details.StartTime.Clock()
	}
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day), hour+12, minute, 0, 0, time.UTC)
}

// baseline holds what inspect needs to compare an event with its state before the current change.
type baseline struct {
	uncategorised int                   // seats without a category
	seats         map[dems.UserID]int   // the previous counts of the customers whose seats have changed
	takers        map[seating.Place]int // how many occupants each numbered seat has gained
}

// inspect checks the seats of an event after a change.
func (l *Ledger) inspect(e *event, before *baseline) {
	if l.events[e.key] != e {
		return
	}

	if e.free() < 0 {
		l.objectf("%s has %d bookings and %d holds for %d seats", e.key, e.booked, e.held, e.capacity)
	}
	if e.free() > 0 && !l.mayRest(e) && e.firstThatFits() != nil {
		l.objectf("%s has %d free seats while %d wait", e.key, e.free(), len(e.waits))
	}

	for category, taken := range e.taken {
		if category != "" && taken.all() > e.categories[category] {
			l.objectf("%s has %d seats taken of %d in %s", e.key, taken.all(), e.categories[category], category)
		}
	}
	if !e.offers("") && e.taken[""].all() > before.uncategorised {
		l.objectf("%s has a new seat without a category", e.key)
	}

	l.inspectPlaces(e, before)
	for customer, had := range before.seats {
		l.inspectCustomer(e, customer, had)
	}
}

// inspectCustomer checks the limits that apply when a customer takes a seat.
func (l *Ledger) inspectCustomer(e *event, customer dems.UserID, had int) {
	p := e.customers[customer]
	if p == nil || p.seats <= had {
		return
	}

	isExempt := l.movesTickets || l.overLimit && l.by.City == e.key.ID.City && p.seats <= dems.MaxSeats
	if p.seats > e.seatsPerCustomer() && !isExempt {
		l.objectf("%s has %d seats at %s, and may have %d", customer, p.seats, e.key, e.seatsPerCustomer())
	}
	if p.waits {
		l.objectf("%s has a seat at %s, and still waits", customer, e.key)
	}
	if had == 0 && customer.City != e.key.ID.City && l.abroad[e.monthOf(customer)] > l.limit.highest {
		l.objectf("%s exceeds the monthly limit with %s", customer, e.key)
	}
}
