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

// hold is seats that are kept for a customer: outside of orders, or as one item of a held order.
type hold struct {
	party
	due   instant // it does not end by itself before
	shown bool    // an answer has shown its end. Otherwise the end may be later than due
	offer bool
}

func (h hold) String() string {
	return fmt.Sprintf("%s until %s", h.party, h.due.time().Format("15:04:05.000"))
}

// view returns the hold without its end, which the rules do not predict.
func (h hold) view(key dems.EventKey) dems.Hold {
	return dems.Hold{Customer: h.customer, Event: key, Offer: h.offer, Party: h.party.shown()}
}

func (s state) hold(c *dems.Command) (state, dems.Result) {
	if s.find(c.Event) == nil {
		return s, refused(dems.EventNotFound)
	}
	wanted := claim{event: c.Event, party: partyOf(c), picked: c.Places}
	if code := s.judgeAlone(c, &wanted); code != dems.OK {
		return s, wanted.refusal(code)
	}
	if s.ownHolds(c.Customer) >= 10 {
		return s, refused(dems.TooManyHolds)
	}

	h := hold{party: wanted.party, due: instantOf(c.Time) + 1000*instant(cmp.Or(c.Seconds, 600))}
	return s.withHold(c.Event, h), dems.Result{Outcome: dems.Held, Holds: []dems.Hold{h.view(c.Event)}}
}

// ownHolds counts the holds of a customer that are no offers. A held order is one.
func (s state) ownHolds(customer dems.UserID) int {
	count := 0
	for _, e := range s.events {
		if h, isHeld := e.plainHold(customer); isHeld && !h.offer {
			count++
		}
	}
	for _, o := range s.orders {
		if o.customer == customer && o.isHeld {
			count++
		}
	}
	return count
}

func (s state) release(c *dems.Command) (state, dems.Result) {
	e := s.find(c.Event)
	if e == nil {
		return s, refused(dems.NotHeld)
	}

	h, isHeld := e.plainHold(c.Customer)
	if !isHeld {
		return s, refused(dems.NotHeld)
	}
	return s.endHold(e.key, h, c.Time), dems.Result{Outcome: dems.Released, Holds: []dems.Hold{h.view(e.key)}}
}

// endHold frees held seats for those who wait. An order ends as a whole.
func (s state) endHold(key dems.EventKey, h hold, now time.Time) state {
	if o := s.order(h.customer, h.order); o != nil {
		return s.vacate(o).serveAll(o.events(), now)
	}
	return s.unhold(key, h.seat).serve(key, now)
}

func (s state) join(c *dems.Command) (state, dems.Result) {
	e, wanted := s.find(c.Event), partyOf(c)
	switch {
	case e == nil:
		return s, refused(dems.EventNotFound)
	case !e.sells(wanted.category):
		return s, refused(dems.UnknownCategory)
	case e.seatsOf(c.Customer) > 0:
		return s, refused(e.duplicate(c.Customer))
	case e.awaitedBy(c.Customer):
		return s, refused(dems.AlreadyWaiting)
	case !e.isOnSale(c.Time):
		return s, refused(dems.SalesClosed)
	case wanted.seats > e.seatsPerCustomer(), s.isRaised && !e.couldFit(wanted):
		return s, refused(dems.TooManySeats)
	case e.fits(wanted):
		return s, refused(dems.SeatsAvailable)
	case s.exceedsLimit(c.Customer, c.Event):
		return s, refused(dems.MonthlyLimit)
	case len(e.waits) >= 100_000:
		return s, refused(dems.WaitlistFull)
	}

	joined := *e
	joined.waits = append(slices.Clip(e.waits), wanted)
	return s.with(joined), dems.Result{Outcome: dems.Waiting, Waits: []dems.Wait{joined.waitOf(c.Customer)}}
}

func (s state) leave(c *dems.Command) (state, dems.Result) {
	e := s.find(c.Event)
	if e == nil || !e.awaitedBy(c.Customer) {
		return s, refused(dems.NotWaiting)
	}

	ended := e.waitOf(c.Customer)
	ended.Position = 0
	return s.with(e.withoutWait(c.Customer)), dems.Result{Outcome: dems.Left, Waits: []dems.Wait{ended}}
}

// waitlist returns the first page of a waiting list.
func (s state) waitlist(c *dems.Command) dems.Result {
	e := s.find(c.Event)
	if e == nil {
		return refused(dems.EventNotFound)
	}

	result := dems.Result{Event: e.view()}
	for _, p := range e.waits[:min(len(e.waits), cmp.Or(c.Limit, 100))] {
		result.Waits = append(result.Waits, e.waitOf(p.customer))
	}
	return result
}

// serve gives the free seats of an event to the first in line who fit. A customer whom the monthly limit bars
// leaves the list. From level 4 on, nobody is served before sales open.
func (s state) serve(key dems.EventKey, now time.Time) state {
	for {
		e := s.find(key)
		at := slices.IndexFunc(e.waits, e.fits)
		isEarly := s.isRaised && now.Before(valueOf(e.details).Opens)
		if at < 0 || isEarly {
			return s
		}

		switch next, seconds := e.seated(e.waits[at]), e.offerSeconds(); {
		case s.exceedsLimit(next.customer, key):
			s = s.with(e.withoutWait(next.customer))
		case seconds == 0:
			s = s.book(key, next)
		default:
			s = s.withHold(key, hold{party: next, due: instantOf(now) + 1000*instant(seconds), offer: true})
		}
	}
}

// serveAll serves some events in turn, as far as they exist.
func (s state) serveAll(keys []dems.EventKey, now time.Time) state {
	for _, key := range keys {
		if s.find(key) != nil {
			s = s.serve(key, now)
		}
	}
	return s
}

// plainHold returns the hold or the offer that a customer has outside of orders.
func (e *event) plainHold(customer dems.UserID) (h hold, found bool) {
	at := slices.IndexFunc(e.holds, func(h hold) bool { return h.customer == customer && h.order == "" })
	if at < 0 {
		return hold{}, false
	}
	return e.holds[at], true
}

// holdOf returns the hold of some seats, or one of no seats.
func (e *event) holdOf(of seat) hold {
	if at := slices.IndexFunc(e.holds, func(h hold) bool { return h.seat == of }); at >= 0 {
		return e.holds[at]
	}
	return hold{}
}

// withHold returns the state with a hold, in place of a former one of those seats. It ends the customer's wait.
func (s state) withHold(key dems.EventKey, h hold) state {
	e := s.find(key).withoutWait(h.customer)
	e.holds = append(slices.Clip(without(e.holds, func(other hold) bool { return other.seat == h.seat })), h)
	slices.SortFunc(e.holds, func(a, b hold) int { return a.compare(b.seat) })
	return s.with(e)
}

func (s state) unhold(key dems.EventKey, of seat) state {
	e := *s.find(key)
	e.holds = without(e.holds, func(h hold) bool { return h.seat == of })
	return s.with(e)
}

func (e *event) awaitedBy(customer dems.UserID) bool { return e.placeOf(customer) >= 0 }

// placeOf returns where the waiting list has a customer, or -1.
func (e *event) placeOf(customer dems.UserID) int {
	return slices.IndexFunc(e.waits, func(p party) bool { return p.customer == customer })
}

func (e *event) waitOf(customer dems.UserID) dems.Wait {
	at := e.placeOf(customer)
	wait := dems.Wait{Customer: customer, Event: e.key, Position: uint32(1 + at), Party: e.waits[at].shown()}
	wait.Apart = e.waits[at].apart
	return wait
}

func (e *event) withoutWait(customer dems.UserID) event {
	left := *e
	left.waits = without(e.waits, func(p party) bool { return p.customer == customer })
	return left
}
