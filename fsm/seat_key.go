package fsm

import (
	"iter"

	"dems"
	"dems/fsm/internal/packed"
)

// A customer's bookings, holds and waits are stored in sorted maps under a seat key of 48 bits:
//
//	month of the event (11) · whether it is foreign (1) · number of the event (28) · seat (8)
//
// An event is foreign if it is outside the customer's home city. The events that the monthly limit counts together thus
// form one range of keys. The seat part tells the tickets or holds of one event apart. A new one gets the lowest free
// value, so that part says nothing about their age. The key with a seat part of 0 is the event's first key.
const (
	seatBits    = 8
	eventBits   = 28 // the events would take 100 GB before they ran out of numbers
	foreignSeat = 1 << (eventBits + seatBits)
	monthShift  = eventBits + seatBits + 1
)

// seatKey returns the first key of e in the lists of user.
func (e *event) seatKey(user dems.UserID) uint64 {
	key := uint64(e.start.month())<<monthShift | uint64(e.number)<<seatBits
	if e.key.IsForeign(user) {
		key |= foreignSeat
	}
	return key
}

// eventOf returns the event of a seat key.
func (s *state) eventOf(seatKey uint64) *event {
	return s.events.at(uint32(seatKey >> seatBits % (1 << eventBits)))
}

// seatsUnder returns the entries that list has for one event. first is the event's first key.
func seatsUnder[V any](list *packed.Map[V], first uint64) iter.Seq2[uint64, V] {
	return list.Between(first, first+1<<seatBits)
}

// addSeat stores value under the lowest free key of the event whose first key is first. It reports false if none is free.
func addSeat[V any](list *packed.Map[V], first uint64, value V) bool {
	free := first
	for key := range seatsUnder(list, first) {
		if key != free {
			break
		}
		free++
	}

	if free == first+1<<seatBits {
		return false
	}
	list.Set(free, value)
	return true
}

// findSeat returns the key of value among seatsUnder(list, first).
func findSeat[V comparable](list *packed.Map[V], first uint64, value V) (uint64, bool) {
	for key, other := range seatsUnder(list, first) {
		if other == value {
			return key, true
		}
	}
	return 0, false
}

// removeSeat undoes addSeat, and reports whether the list had the value.
func removeSeat[V comparable](list *packed.Map[V], first uint64, value V) bool {
	key, found := findSeat(list, first, value)
	if found {
		list.Delete(key)
	}
	return found
}

// seatsOf returns how many seats of an event the customer has booked and holds. The receiver may be nil.
func (c *customer) seatsOf(e *event) (seats int) {
	if c == nil {
		return 0
	}

	first := e.seatKey(c.id)
	for range seatsUnder(&c.bookings, first) {
		seats++
	}
	if c.holdsAndWaits != nil {
		for _, h := range seatsUnder(&c.holdsAndWaits.holds, first) {
			seats += int(h.seats)
		}
	}
	return seats
}

// countsWith reports whether e counts towards the monthly limit of user in the month of other.
func (e *event) countsWith(other *event, user dems.UserID) bool {
	return e.key.IsForeign(user) && e.start.month() == other.start.month()
}

// withinLimit reports whether the monthly limit allows user a seat of e. more is by how much the whole request changes
// the user's number of foreign events in that month, including e. c is the user's customer, or nil.
func (s *state) withinLimit(user dems.UserID, c *customer, e *event, more int) bool {
	limit, limited := s.catalogue.monthlyLimit()

	switch {
	case !limited || !e.key.IsForeign(user):
		return true
	case c == nil:
		return more <= limit
	}
	return s.customers.counts.hasAtMost(c, limit-more, e.start.month())
}

// foreignKeys returns the range of the seat keys of foreign events in a month.
func foreignKeys(month int) (first, end uint64) {
	first = uint64(month)<<monthShift | foreignSeat
	return first, first + foreignSeat
}

// foreignEntries returns how many tickets and holds of foreign events the customer has in a month.
func (c *customer) foreignEntries(month int) int {
	first, end := foreignKeys(month)
	return c.bookings.Rank(end) - c.bookings.Rank(first) + c.holds().Rank(end) - c.holds().Rank(first)
}

// countForeignEvents returns how many foreign events the customer has booked or holds in a month. It looks at each
// of their entries.
func (c *customer) countForeignEvents(month int) (events int) {
	first, end := foreignKeys(month)
	for range eventKeys(&c.bookings, first, end) {
		events++
	}
	for key := range eventKeys(c.holds(), first, end) {
		// A held event counts here only if the customer has no ticket for it, or it would count twice.
		if c.bookings.Rank(key) == c.bookings.Rank(key+1<<seatBits) {
			events++
		}
	}
	return events
}

// eventKeys returns the first key of each event that has entries in list with keys in [from, until).
func eventKeys[V any](list *packed.Map[V], from, until uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		next := from
		for key := range list.Between(from, until) {
			if key < next {
				continue
			}

			first := key >> seatBits << seatBits
			if !yield(first) {
				return
			}
			next = first + 1<<seatBits
		}
	}
}

// changeMonth moves the bookings, holds and waiting-list entries of e to the seat keys of its new month. former is the
// event before the change. It has to visit all seats of the event, which is the price of grouping a customer's seats by
// month for the monthly limit.
func (m *Machine) changeMonth(former, e *event) {
	move := func(number uint32) {
		c, home := m.openCustomer(number)
		from, to := former.seatKey(c.id), e.seatKey(c.id)

		moveSeats(&c.bookings, from, to)
		if c.holdsAndWaits != nil {
			moveSeats(&c.holdsAndWaits.holds, from, to)
			moveSeats(&c.holdsAndWaits.waits, from, to)
		}
		if seats := c.seatsOf(e); seats > 0 {
			m.customers.counts.lost(c, former)
			m.customers.counts.gained(c, e, seats)
		}
		m.closeCustomer(c, home)
	}

	for number := range m.holdersOf(e) {
		move(number)
	}
	for _, w := range e.waits.All() {
		move(w.customer.Value())
	}
}

func moveSeats[V any](list *packed.Map[V], from, to uint64) {
	keys := make([]uint64, 0, dems.MaxSeats)
	for key := range seatsUnder(list, from) {
		keys = append(keys, key)
	}

	for _, key := range keys {
		value, _ := list.Delete(key)
		list.Set(key-from+to, value)
	}
}
