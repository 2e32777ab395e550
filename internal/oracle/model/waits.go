package model

import (
	"cmp"
	"slices"
	"time"

	"dems"
	"dems/internal/feature"
)

func (s State) join(c *dems.Command) (State, dems.Result) {
	e, wanted := s.find(c.Event), partyOf(c)
	wanted.types = c.TicketTypes.OrNone()
	switch {
	case e == nil:
		return s, refused(dems.EventNotFound)
	case !e.sells(wanted.category):
		return s, refused(dems.UnknownCategory)
	case slices.ContainsFunc(slices.Collect(wanted.types.All()), func(name string) bool { return !e.lists(name) }):
		return s, e.unknownType()
	case e.seatsOf(c.Customer) > 0:
		return s, refused(e.duplicate(c.Customer))
	case e.awaitedBy(c.Customer):
		return s, refused(dems.AlreadyWaiting)
	case !s.isOnSale(e):
		return s, refused(dems.SalesClosed)
	case wanted.seats > e.seatsPerCustomer(), s.has(feature.Tickets) && !e.couldFit(wanted):
		return s, refused(dems.TooManySeats)
	case e.fits(wanted):
		return s, refused(dems.SeatsAvailable)
	case s.ExceedsLimit(c.Customer, c.Event):
		return s, refused(dems.MonthlyLimit)
	case len(e.waits) >= s.maxWaiting():
		return s, refused(dems.WaitlistFull)
	}

	joined := *e
	joined.waits = append(slices.Clip(e.waits), wanted)
	return s.with(joined), dems.Result{Outcome: dems.Waiting, Waits: []dems.Wait{joined.waitOf(c.Customer)}}
}

func (s State) leave(c *dems.Command) (State, dems.Result) {
	e := s.find(c.Event)
	if e == nil || !e.awaitedBy(c.Customer) {
		return s, refused(dems.NotWaiting)
	}

	ended := e.waitOf(c.Customer)
	ended.Position = 0
	return s.with(e.withoutWait(c.Customer)), dems.Result{Outcome: dems.Left, Waits: []dems.Wait{ended}}
}

// waitlist returns the first page of a waiting list.
func (s State) waitlist(c *dems.Command) (State, dems.Result) {
	e := s.find(c.Event)
	if e == nil {
		return s, refused(dems.EventNotFound)
	}

	result := dems.Result{Event: e.view()}
	for _, p := range e.waits[:min(len(e.waits), cmp.Or(c.Limit, 100))] {
		result.Waits = append(result.Waits, e.waitOf(p.customer))
	}
	return s, result
}

// dismiss takes customer off the waiting list of the event key, if the customer is on it.
func (s State) dismiss(key dems.EventKey, customer dems.UserID, reason dems.Reason) State {
	e := s.find(key)
	if !e.awaitedBy(customer) {
		return s
	}

	s.note(e.waits[e.waitIndex(customer)].effect(key, dems.Left, reason))
	return s.with(e.withoutWait(customer))
}

// CloseSales ends the waiting list of an event.
func (s State) CloseSales(key dems.EventKey) State {
	for _, p := range s.find(key).waits {
		s = s.dismiss(key, p.customer, dems.ReasonSalesClosed)
	}
	return s
}

// settle serves the waiting lists of the events keys after a command that may have freed seats, or clears them if sales
// have closed. It skips events that no longer exist.
func (s State) settle(keys ...dems.EventKey) State {
	for _, key := range keys {
		switch e := s.find(key); {
		case e == nil, len(e.waits) == 0:
		case e.hasClosed(s.now):
			s = s.CloseSales(key)
		default:
			s = s.Serve(key, s.now.time())
		}
	}
	return s
}

// Serve gives the free seats of an event to the first in line who fit. A customer whom the monthly limit bars
// leaves the list. From level 4 on, nobody is served before sales open, or after they have ended with the event.
func (s State) Serve(key dems.EventKey, now time.Time) State {
	s = s.at(now)
	for {
		e := s.find(key)
		at := slices.IndexFunc(e.waits, e.fits)
		isEarly := s.has(feature.Tickets) && e.details != nil && s.now < instantOf(e.details.Opens)
		if at < 0 || isEarly || s.hasEnded(e) {
			return s
		}

		next := seated(s.hallOf(e), e.waits[at])
		if s.ExceedsLimit(next.customer, key) {
			s = s.dismiss(key, next.customer, dems.ReasonMonthlyLimit)
			continue
		}

		s = s.with(e.withoutWait(next.customer))
		served := next.effect(key, dems.Booked, dems.ReasonWaitlist)
		if seconds := e.offerSeconds(); seconds == 0 {
			s, served.Party = s.issue(key, next)
		} else {
			served.Outcome, served.Expires = dems.Held, s.after(seconds).time()
			s = s.withHold(key, hold{party: next, due: s.after(seconds), offer: true})
		}
		served.Split = s.isSplit(key, next.places)
		s.note(served)
	}
}

func (e *event) awaitedBy(customer dems.UserID) bool { return e.waitIndex(customer) >= 0 }

// waitIndex returns the index of customer in the waiting list, or -1.
func (e *event) waitIndex(customer dems.UserID) int {
	return slices.IndexFunc(e.waits, func(p party) bool { return p.customer == customer })
}

func (e *event) waitOf(customer dems.UserID) dems.Wait {
	at := e.waitIndex(customer)
	wait := dems.Wait{Customer: customer, Event: e.key, Position: uint32(1 + at), Party: e.waits[at].shown()}
	wait.Apart = e.waits[at].apart
	return wait
}

func (e *event) withoutWait(customer dems.UserID) event {
	left := *e
	left.waits = without(e.waits, func(p party) bool { return p.customer == customer })
	return left
}
