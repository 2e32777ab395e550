package fsm

import (
	"iter"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/planted"
)

// A customer has its bookings, holds and waits under a seat key of 48 bits:
//
//	month of the event (11) · whether it is foreign (1) · number of the event (28) · seat (8)
//
// So the events that the monthly limit counts lie side by side. The last part leaves room for several
// seats of one event, and is 0 for the first.
const (
	seatBits    = 8
	eventBits   = 28 // the events would take 100 GB before they ran out of numbers
	foreignSeat = 1 << (eventBits + seatBits)
	monthShift  = eventBits + seatBits + 1
)

// seatKey returns the key under which a user has a seat of the event.
func (e *event) seatKey(user dems.UserID) uint64 {
	key := uint64(e.place.month())<<monthShift | uint64(e.number)<<seatBits
	if e.key.IsForeign(user) {
		key |= foreignSeat
	}
	return key
}

// eventOf returns the event of a seat key.
func (s *state) eventOf(seatKey uint64) *event {
	return s.events.at(uint32(seatKey >> seatBits % (1 << eventBits)))
}

// withinLimit reports whether the monthly limit allows a user a seat of an event, as if the booking of
// except were cancelled. c is the user's customer. Both c and except may be nil.
func (s *state) withinLimit(user dems.UserID, c *customer, e, except *event) bool {
	limit, limited := s.catalogue.monthlyLimit()
	if planted.Has(planted.FixedLimit) {
		limit, limited = dems.MaxForeignBookingsPerMonth, true
	}

	switch {
	case !limited || !e.key.IsForeign(user):
		return true
	case c == nil:
		return limit > 0
	case c.planted.reached(e, limit):
		return false
	}

	count := c.foreignEvents(e.place.month())
	if except != nil && except.key.IsForeign(user) && except.place.month() == e.place.month() {
		count--
	}
	return count < limit
}

// foreignEvents counts the foreign events that a customer has booked or holds in a month.
func (c *customer) foreignEvents(month int) int {
	first := uint64(month)<<monthShift | foreignSeat
	count := c.bookings.Rank(first+foreignSeat) - c.bookings.Rank(first)
	return count + c.holds().Rank(first+foreignSeat) - c.holds().Rank(first)
}

// changeMonth gives the bookings, holds and waits of an event the seat keys of its new month.
func (m *Machine) changeMonth(former, e *event) {
	for number := range e.customers() {
		c, home := m.openCustomer(number)
		from, to := former.seatKey(c.id), e.seatKey(c.id)

		moveKey(&c.bookings, from, to)
		if c.claims != nil {
			moveKey(&c.claims.holds, from, to)
			moveKey(&c.claims.waits, from, to)
		}
		c.planted.moved(c.id, former)
		m.closeCustomer(c, home)
	}
}

func moveKey[V any](list *packed.Map[V], from, to uint64) {
	if value, found := list.Delete(from); found {
		list.Set(to, value)
	}
}

// customers returns the numbers of the event's holders, and then of those who wait.
func (e *event) customers() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for number := range e.holders() {
			if !yield(number) {
				return
			}
		}
		for _, wait := range e.waits.All() {
			if !yield(wait.customer.Value()) {
				return
			}
		}
	}
}
