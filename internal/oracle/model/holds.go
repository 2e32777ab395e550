package model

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
	due    instant // it does not expire before this
	shown  bool    // due is exact, and not just a lower bound
	offer  bool
	number uint64 // in order of creation; 0 without an observer
}

func (h hold) String() string {
	return fmt.Sprintf("%s until %s", h.party, h.due.time().Format("15:04:05.000"))
}

// shownHold returns a hold with the earliest end that it can have.
func (s State) shownHold(h hold, key dems.EventKey) dems.Hold {
	shown := dems.Hold{Customer: h.customer, Event: key, Expires: h.due.time(), Offer: h.offer, Party: h.party.shown()}
	shown.Split = s.isSplit(key, h.places)
	return shown
}

func (s State) hold(c *dems.Command) (State, dems.Result) {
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

	h := hold{party: wanted.party, due: s.after(cmp.Or(c.Seconds, 600))}
	return s.withHold(c.Event, h), dems.Result{Outcome: dems.Held, Holds: []dems.Hold{s.shownHold(h, c.Event)}}
}

// ownHolds counts the holds of customer, except for waiting-list offers. A held order counts as one.
func (s State) ownHolds(customer dems.UserID) int {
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

func (s State) release(c *dems.Command) (State, dems.Result) {
	e := s.find(c.Event)
	if e == nil {
		return s, refused(dems.NotHeld)
	}

	h, isHeld := e.plainHold(c.Customer)
	if !isHeld {
		return s, refused(dems.NotHeld)
	}
	return s.unhold(e.key, h.seat).settle(e.key), dems.Result{Outcome: dems.Released, Holds: []dems.Hold{s.shownHold(h, e.key)}}
}

// Due returns the holds that could be the next to expire at the time now, in Unix milliseconds. A hold cannot expire
// before another one that is known to be due earlier.
func (s State) Due(now int64) (due []dems.Hold) {
	limit := instant(now)
	for _, e := range s.events {
		for _, h := range e.holds {
			if h.shown {
				limit = min(limit, h.due)
			}
			if h.due <= limit {
				due = append(due, s.shownHold(h, e.key))
			}
		}
	}
	return slices.DeleteFunc(due, func(h dems.Hold) bool { return instantOf(h.Expires) > limit })
}

// Expire frees held seats for those who wait. An order ends as a whole.
func (s State) Expire(h dems.Hold) State {
	of := seatOf(h.Customer, h.Party)
	released := s.releases(h.Event, of, dems.ReasonExpired)
	s.note(released...)

	if o := s.order(of.customer, of.order); o != nil {
		s.noteOrder(o)
		s = s.vacate(o)
	} else {
		s = s.unhold(h.Event, of)
	}
	for _, one := range released {
		s = s.Serve(one.Event, h.Expires)
	}
	return s
}

// heldWith returns the items that are released together with a hold at the event key: all items of its order, or just
// the hold itself if it has no order.
func (s State) heldWith(key dems.EventKey, of seat) []item {
	if o := s.order(of.customer, of.order); o != nil {
		return o.items
	}
	return []item{{key, of.category}}
}

// releases returns the effects of the end of some held seats.
func (s State) releases(key dems.EventKey, of seat, reason dems.Reason) (effects []dems.SeatEffect) {
	for _, i := range s.heldWith(key, of) {
		of.category = i.category
		effect := s.find(i.event).holdOf(of).effect(i.event, dems.Released, reason)
		effect.Split = s.isSplit(i.event, effect.Places)
		effects = append(effects, effect)
	}
	return effects
}

// plainHold returns the hold or the offer that a customer has outside of orders.
func (e *event) plainHold(customer dems.UserID) (h hold, found bool) {
	at := slices.IndexFunc(e.holds, func(h hold) bool { return h.customer == customer && h.order == "" })
	if at < 0 {
		return hold{}, false
	}
	return e.holds[at], true
}

// holdOf returns the hold with the given customer, order and category, or the zero hold.
func (e *event) holdOf(of seat) hold {
	if at := slices.IndexFunc(e.holds, func(h hold) bool { return h.seat == of }); at >= 0 {
		return e.holds[at]
	}
	return hold{}
}

// withHold returns the state with a hold, in place of a former one of those seats. It takes the customer off the
// waiting list.
func (s State) withHold(key dems.EventKey, h hold) State {
	if s.observer != nil {
		s.observer.lastHold++
		h.number, h.shown = s.observer.lastHold, true
	}

	e := *s.dismiss(key, h.customer, dems.ReasonOrder).find(key)
	e.holds = append(slices.Clip(without(e.holds, func(other hold) bool { return other.seat == h.seat })), h)
	slices.SortFunc(e.holds, func(a, b hold) int { return cmp.Or(cmp.Compare(a.number, b.number), a.compare(b.seat)) })
	return s.with(e)
}

func (s State) unhold(key dems.EventKey, of seat) State {
	e := *s.find(key)
	e.holds = without(e.holds, func(h hold) bool { return h.seat == of })
	return s.with(e)
}
