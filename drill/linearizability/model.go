package linearizability

import (
	"cmp"
	"hash/maphash"
	"slices"

	"dems"
)

// The rules as the specification has them. They share no code with the state machine, so that its
// mistakes show, and are meant to be obviously right. Commands have been checked for syntax. Their
// time is that of their call.

// state is the events of one group, who has booked them, and the cluster's settings. It is a value:
// operations return another one.
type state struct {
	events   []*event // in chronological order
	settings settings
}

// event is an event with its bookings. It is never changed.
type event struct {
	key      dems.EventKey
	capacity uint32
	bookings []dems.UserID // in booking order
	holds    []hold        // by customer
	waits    []dems.UserID // the first is next
	details  *dems.Details // nil if none is set
	revision uint64        // the last one that an answer has shown
	revised  bool          // it has a higher revision now, which no answer has shown
}

func refused(code dems.Code) dems.Result { return dems.Result{Code: code} }

// do returns the answer to a command, without a sequence, and the state after it. A refusal and a
// read return s itself.
func (s state) do(c *dems.Command) (state, dems.Result) {
	if code := permitted(c); code != dems.OK {
		return s, refused(code)
	}
	switch c.Op {
	case dems.AddEvent:
		return s.add(c)
	case dems.RemoveEvent:
		return s.remove(c)
	case dems.BookEvent:
		if code := s.bookable(c); code != dems.OK {
			return s, refused(code)
		}
		return s.book(c.Customer, c.Event), dems.Result{Outcome: dems.Booked, Booking: c.Event, Customer: c.Customer}
	case dems.CancelEvent:
		return s.cancel(c)
	case dems.SwapEvent:
		return s.swap(c)
	case dems.GetEvent:
		if e := s.find(c.Event); e != nil {
			return s, dems.Result{Event: e.view()}
		}
		return s, refused(dems.EventNotFound)
	case dems.ListEventAvailability:
		return s, dems.Result{Type: c.Event.Type, TypeName: c.Event.TypeName, Events: s.list(c.Event)}
	case dems.GetBookingSchedule:
		return s, s.schedule(c.Customer)
	case dems.HoldSeat:
		return s.hold(c)
	case dems.ReleaseHold:
		return s.release(c)
	case dems.JoinWaitlist:
		return s.join(c)
	case dems.LeaveWaitlist:
		return s.leave(c)
	case dems.ListWaitlist:
		return s, s.waitlist(c)
	}
	return s, refused(dems.MalformedRequest)
}

// permitted checks role, city and customer.
func permitted(c *dems.Command) dems.Code {
	switch c.Op {
	case dems.AddEvent, dems.RemoveEvent, dems.ListWaitlist:
		if c.By.Role != dems.Manager {
			return dems.ForbiddenRole
		}
		if c.By.City != c.Event.ID.City {
			return dems.ForbiddenCity
		}
	case dems.ListEventAvailability, dems.GetEvent:
		if c.By.Role != dems.Manager {
			return dems.ForbiddenRole
		}
	default:
		if c.By.Role != dems.Manager && c.By != c.Customer {
			return dems.ForbiddenCustomer
		}
	}
	return dems.OK
}

func (s state) add(c *dems.Command) (state, dems.Result) {
	before := s.find(c.Event)
	if !meets(before, c.If) {
		return s, refused(dems.PreconditionFailed)
	}

	e, outcome := event{key: c.Event}, dems.Created
	if before != nil {
		e, outcome = *before, dems.Updated
	}
	e.capacity, e.details, e.revised = cmp.Or(c.Capacity, e.capacity), patched(&e, c.Patch), true

	switch {
	case e.capacity == 0:
		return s, refused(dems.InvalidCapacity)
	case e.hasEmptyWindow(), e.isMisdated():
		return s, refused(dems.MalformedRequest)
	case e.free() < 0:
		return s, refused(dems.CapacityBelowBooked)
	}

	if e.hasClosed(c.Time) {
		e.waits = nil
	}
	s = s.with(e).serve(e.key, c.Time)
	return s, dems.Result{Outcome: outcome, Event: s.find(e.key).view()}
}

// remove removes an event. Each booking moves, in booking order, to the first replacement that takes
// it, if that is what is wanted and there is one.
func (s state) remove(c *dems.Command) (state, dems.Result) {
	removed := s.find(c.Event)
	switch {
	case !meets(removed, c.If):
		return s, refused(dems.PreconditionFailed)
	case removed == nil, c.To != dems.EventKey{} && s.find(c.To) == nil:
		return s, refused(dems.EventNotFound)
	case c.To == c.Event:
		return s, refused(dems.SameEvent)
	case c.Bookings == dems.Refuse && len(removed.bookings)+len(removed.holds) > 0:
		return s, refused(dems.HasBookings)
	}

	result := dems.Result{Outcome: dems.Removed, Event: removed.view(), Released: removed.released()}
	s = s.without(removed.key)
	for _, customer := range removed.bookings {
		affected := dems.Affected{Customer: customer, Outcome: dems.Cancelled}
		if c.Bookings == dems.Rebook {
			if e := s.nextFor(customer, removed, c); e != nil {
				s = s.book(customer, e.key)
				affected.Outcome, affected.Event = dems.Rebooked, e.key
			}
		}
		result.Affected = append(result.Affected, affected)
	}
	return s, result
}

// nextFor returns the first replacement of a removed event that has a seat for a customer who has none
// there yet.
func (s state) nextFor(customer dems.UserID, removed *event, c *dems.Command) *event {
	for _, e := range s.events {
		isSeated := e.bookedBy(customer) || e.heldBy(customer)
		if e.replaces(removed, c) && !isSeated && e.free() > 0 && !s.barred(customer, e.key) {
			return e
		}
	}
	return nil
}

func (s state) cancel(c *dems.Command) (state, dems.Result) {
	var held []dems.EventKey
	for _, e := range s.events {
		if e.key.ID == c.Event.ID && (c.Event.Type == 0 || sameType(e.key, c.Event)) && e.bookedBy(c.Customer) {
			held = append(held, e.key)
		}
	}
	switch len(held) {
	case 0:
		return s, refused(dems.NotBooked)
	case 1:
		return s.unbook(c.Customer, held[0]).serve(held[0], c.Time),
			dems.Result{Outcome: dems.Cancelled, Booking: held[0], Customer: c.Customer}
	}
	return s, refused(dems.AmbiguousEventType)
}

// swap judges the new booking on the state that giving up the old one leaves.
func (s state) swap(c *dems.Command) (state, dems.Result) {
	if old := s.find(c.OldEvent); old == nil || !old.bookedBy(c.Customer) {
		return s, refused(dems.NotBooked)
	}
	if c.Event == c.OldEvent {
		return s, refused(dems.SameEvent)
	}
	left := s.unbook(c.Customer, c.OldEvent)
	if code := left.bookable(c); code != dems.OK {
		return s, refused(code)
	}
	return left.book(c.Customer, c.Event).serve(c.OldEvent, c.Time),
		dems.Result{Outcome: dems.Swapped, Booking: c.Event, Old: c.OldEvent, Customer: c.Customer}
}

// bookable checks existence, duplicate, sales window, capacity and monthly limit for the event and the
// customer of a command. A hold has passed the last three already.
func (s state) bookable(c *dems.Command) dems.Code {
	e := s.find(c.Event)
	switch {
	case e == nil:
		return dems.EventNotFound
	case e.bookedBy(c.Customer):
		return dems.AlreadyBooked
	case e.heldBy(c.Customer):
		return dems.OK
	case c.By.Role != dems.Manager && !e.isOnSale(c.Time):
		return dems.SalesClosed
	case e.free() <= 0:
		return dems.EventFull
	case s.barred(c.Customer, c.Event):
		return dems.MonthlyLimit
	}
	return dems.OK
}

func foreign(customer dems.UserID, key dems.EventKey) bool { return customer.City != key.ID.City }

// barred reports whether the monthly limit keeps a customer from a seat of an event.
func (s state) barred(customer dems.UserID, key dems.EventKey) bool {
	seats, date := 0, s.find(key).date()
	for _, e := range s.events {
		of := e.date()
		isSeated := e.bookedBy(customer) || e.heldBy(customer)
		if of.Year == date.Year && of.Month == date.Month && foreign(customer, e.key) && isSeated {
			seats++
		}
	}
	return foreign(customer, key) && seats >= s.settings.limit()
}

func (s state) list(ofType dems.EventKey) []dems.EventView {
	var views []dems.EventView
	for _, e := range s.events {
		if sameType(e.key, ofType) {
			views = append(views, e.view())
		}
	}
	return views
}

func (s state) schedule(customer dems.UserID) dems.Result {
	result := dems.Result{Customer: customer}
	for _, e := range s.events {
		switch {
		case e.bookedBy(customer):
			result.Bookings = append(result.Bookings, e.key)
		case e.heldBy(customer):
			result.Holds = append(result.Holds, e.holdOf(customer))
		case e.awaitedBy(customer):
			result.Waits = append(result.Waits, e.waitOf(customer))
		default:
			continue
		}

		if caption := e.caption(); caption != (dems.Caption{}) {
			result.Captions = append(result.Captions, dems.EventCaption{Event: e.key, Caption: caption})
		}
	}
	return result
}

func (e *event) bookedBy(customer dems.UserID) bool { return slices.Contains(e.bookings, customer) }

func (e *event) free() int { return int(e.capacity) - len(e.bookings) - len(e.holds) }

// view returns the event without its revision, which the rules do not predict.
func (e *event) view() dems.EventView {
	return dems.EventView{
		Key: e.key, Capacity: e.capacity, Booked: uint32(len(e.bookings)), Held: uint32(len(e.holds)),
		Waiting: uint32(len(e.waits)), Details: e.details,
	}
}

func (s state) find(key dems.EventKey) *event {
	for _, e := range s.events {
		if e.key == key {
			return e
		}
	}
	return nil
}

// book and unbook return the state with one booking more, or less. The event exists. A booking takes
// the place of the customer's hold.
func (s state) book(customer dems.UserID, key dems.EventKey) state {
	e := *s.find(key)
	e.bookings, e.holds = append(slices.Clip(e.bookings), customer), e.holdsWithout(customer)
	return s.with(e)
}

func (s state) unbook(customer dems.UserID, key dems.EventKey) state {
	e := *s.find(key)
	e.bookings = slices.DeleteFunc(slices.Clone(e.bookings), func(other dems.UserID) bool { return other == customer })
	return s.with(e)
}

// with returns the state in which an event is as given, whether it existed or not.
func (s state) with(e event) state {
	s = s.without(e.key)
	at, _ := slices.BinarySearchFunc(s.events, &e, compareEvents)
	s.events = slices.Insert(s.events, at, &e)
	return s
}

// without returns the state without an event, in a list of its own.
func (s state) without(key dems.EventKey) state {
	s.events = slices.DeleteFunc(slices.Clone(s.events), func(e *event) bool { return e.key == key })
	return s
}

// equal reports whether two states are the same. Most events of states that are the same are one
// and the same in memory.
func (s state) equal(other state) bool {
	return s.settings == other.settings && slices.EqualFunc(s.events, other.events, func(a, b *event) bool {
		return a == b || a.key == b.key && a.capacity == b.capacity && slices.Equal(a.bookings, b.bookings) &&
			slices.Equal(a.holds, b.holds) && slices.Equal(a.waits, b.waits) &&
			valueOf(a.details) == valueOf(b.details) && a.revision == b.revision && a.revised == b.revised
	})
}

// hash returns a number that equal states share. Concurrent bookings leave a state for each of
// their orders, and without it a search compares each of them with all others.
func (s state) hash(seed maphash.Seed) (sum uint64) {
	for _, e := range s.events {
		sum = 31*sum + uint64(e.capacity)
		for _, customer := range e.bookings {
			sum = 31*sum + maphash.Comparable(seed, customer)
		}
		for _, h := range e.holds {
			sum = 37*sum + maphash.Comparable(seed, h)
		}
		for _, customer := range e.waits {
			sum = 41*sum + maphash.Comparable(seed, customer)
		}
	}
	return sum
}
