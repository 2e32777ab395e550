package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems"
)

// instant is a time in milliseconds since 1970, the unit of the ends of holds.
type instant int64

func instantOf(t time.Time) instant { return instant(t.UnixMilli()) }

func (i instant) time() time.Time { return time.UnixMilli(int64(i)).UTC() }

// hold is a seat that is kept for a customer.
type hold struct {
	customer dems.UserID
	due      instant // it does not end by itself before
	shown    bool    // an answer has shown its end. Otherwise the end may be later than due
	offer    bool
}

func (h hold) String() string {
	return fmt.Sprintf("%s until %s", h.customer, h.due.time().Format("15:04:05.000"))
}

func (s state) hold(c *dems.Command) (state, dems.Result) {
	e := s.find(c.Event)
	if e != nil && e.heldBy(c.Customer) {
		return s, refused(dems.AlreadyHeld)
	}
	if code := s.bookable(c); code != dems.OK {
		return s, refused(code)
	}
	if s.ownHolds(c.Customer) >= 10 {
		return s, refused(dems.TooManyHolds)
	}

	held := e.withHold(hold{customer: c.Customer, due: instantOf(c.Time) + 1000*instant(cmp.Or(c.Seconds, 600))})
	return s.with(held), dems.Result{Outcome: dems.Held, Holds: []dems.Hold{held.holdOf(c.Customer)}}
}

// ownHolds counts the holds of a customer that are no offers.
func (s state) ownHolds(customer dems.UserID) int {
	count := 0
	for _, e := range s.events {
		if e.heldBy(customer) && !e.holdOf(customer).Offer {
			count++
		}
	}
	return count
}

func (s state) release(c *dems.Command) (state, dems.Result) {
	e := s.find(c.Event)
	if e == nil || !e.heldBy(c.Customer) {
		return s, refused(dems.NotHeld)
	}

	result := dems.Result{Outcome: dems.Released, Holds: []dems.Hold{e.holdOf(c.Customer)}}
	return s.endHold(c.Customer, c.Event, c.Time), result
}

// endHold frees a held seat for the first in line.
func (s state) endHold(customer dems.UserID, key dems.EventKey, now time.Time) state {
	e := *s.find(key)
	e.holds = e.holdsWithout(customer)
	return s.with(e).serve(key, now)
}

func (s state) join(c *dems.Command) (state, dems.Result) {
	e := s.find(c.Event)
	switch {
	case e == nil:
		return s, refused(dems.EventNotFound)
	case e.bookedBy(c.Customer):
		return s, refused(dems.AlreadyBooked)
	case e.heldBy(c.Customer):
		return s, refused(dems.AlreadyHeld)
	case e.awaitedBy(c.Customer):
		return s, refused(dems.AlreadyWaiting)
	case !e.isOnSale(c.Time):
		return s, refused(dems.SalesClosed)
	case e.free() > 0:
		return s, refused(dems.SeatsAvailable)
	case s.barred(c.Customer, c.Event):
		return s, refused(dems.MonthlyLimit)
	case len(e.waits) >= 100_000:
		return s, refused(dems.WaitlistFull)
	}

	joined := *e
	joined.waits = append(slices.Clip(e.waits), c.Customer)
	return s.with(joined), dems.Result{Outcome: dems.Waiting, Waits: []dems.Wait{joined.waitOf(c.Customer)}}
}

func (s state) leave(c *dems.Command) (state, dems.Result) {
	e := s.find(c.Event)
	if e == nil || !e.awaitedBy(c.Customer) {
		return s, refused(dems.NotWaiting)
	}

	left := *e
	left.waits = slices.DeleteFunc(slices.Clone(e.waits), func(other dems.UserID) bool { return other == c.Customer })
	return s.with(left), dems.Result{Outcome: dems.Left, Waits: []dems.Wait{{Customer: c.Customer, Event: c.Event}}}
}

// waitlist returns the first page of a waiting list.
func (s state) waitlist(c *dems.Command) dems.Result {
	e := s.find(c.Event)
	if e == nil {
		return refused(dems.EventNotFound)
	}

	result := dems.Result{Event: e.view()}
	for _, customer := range e.waits[:min(len(e.waits), cmp.Or(c.Limit, 100))] {
		result.Waits = append(result.Waits, e.waitOf(customer))
	}
	return result
}

// serve gives the free seats of an event to those who wait, in their order. A customer whom the
// monthly limit bars leaves the list.
func (s state) serve(key dems.EventKey, now time.Time) state {
	for {
		e := *s.find(key)
		if e.free() <= 0 || len(e.waits) == 0 {
			return s
		}

		next, seconds := e.waits[0], valueOf(e.details).OfferSeconds
		e.waits = e.waits[1:]
		switch {
		case s.barred(next, key):
			s = s.with(e)
		case seconds == 0:
			s = s.with(e).book(next, key)
		default:
			s = s.with(e.withHold(hold{customer: next, due: instantOf(now) + 1000*instant(seconds), offer: true}))
		}
	}
}

// released returns the holds and waits that end with an event.
func (e *event) released() []dems.SeatEffect {
	var effects []dems.SeatEffect
	end := func(customer dems.UserID, outcome dems.Outcome) {
		effect := dems.SeatEffect{Customer: customer, Event: e.key, Outcome: outcome, Reason: dems.ReasonEventRemoved}
		effects = append(effects, effect)
	}

	for _, h := range e.holds {
		end(h.customer, dems.Released)
	}
	for _, customer := range e.waits {
		end(customer, dems.Left)
	}
	return effects
}

// holdAt returns the place of a customer's hold, or where it belongs.
func (e *event) holdAt(customer dems.UserID) (int, bool) {
	return slices.BinarySearchFunc(e.holds, customer, func(h hold, customer dems.UserID) int {
		return compareUsers(h.customer, customer)
	})
}

func compareUsers(a, b dems.UserID) int {
	return cmp.Or(slices.Compare(a.City[:], b.City[:]), cmp.Compare(a.Number, b.Number), cmp.Compare(a.Name, b.Name))
}

func (e *event) heldBy(customer dems.UserID) bool {
	_, found := e.holdAt(customer)
	return found
}

// holdOf returns a customer's hold without its end, which the rules do not predict.
func (e *event) holdOf(customer dems.UserID) dems.Hold {
	at, _ := e.holdAt(customer)
	return dems.Hold{Customer: customer, Event: e.key, Offer: e.holds[at].offer}
}

// withHold returns the event with a hold, in place of the customer's former one.
func (e *event) withHold(h hold) event {
	next := *e
	next.holds = e.holdsWithout(h.customer)

	at, _ := next.holdAt(h.customer)
	next.holds = slices.Insert(slices.Clip(next.holds), at, h)
	return next
}

func (e *event) holdsWithout(customer dems.UserID) []hold {
	at, found := e.holdAt(customer)
	if !found {
		return e.holds
	}
	return slices.Concat(e.holds[:at], e.holds[at+1:])
}

func (e *event) awaitedBy(customer dems.UserID) bool { return slices.Contains(e.waits, customer) }

func (e *event) waitOf(customer dems.UserID) dems.Wait {
	return dems.Wait{Customer: customer, Event: e.key, Position: uint32(1 + slices.Index(e.waits, customer))}
}
