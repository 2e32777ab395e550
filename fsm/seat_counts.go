package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// seatCounts caches what the monthly limit and the limit on holds count, so that checking them does not get slower as a
// customer gets more seats. It is not part of the state, but derived from the customers.
type seatCounts struct {
	// foreign has the number of events outside the home city that a customer has in a month, by monthKey. It has an
	// entry only if there are more than fewEntries tickets and holds for them. Fewer are counted on demand.
	foreign packed.Map[uint32]
	// own has the seat of each hold that a customer has asked for, by ownKey. It leaves out offers from waiting lists,
	// of which there can be any number.
	own packed.Map[seat]
}

// fewEntries is how many tickets and holds can be counted quickly. Most customers have no more than that outside their
// home city in one month.
const fewEntries = 32

func monthKey(c *customer, month int) uint64 { return uint64(c.number)<<16 | uint64(month) }

// ownKey returns the first of the 1<<seatBits keys that c has in seatCounts.own. They are enough for dems.MaxHolds
// orders of dems.MaxOrderItems items each.
func ownKey(c *customer) uint64 { return uint64(c.number) << seatBits }

// seatCountsOf computes the counts for all customers in t.
func seatCountsOf(t *customerTable, p *pace) (counts seatCounts) {
	for _, c := range t.All() {
		p.count()
		for _, h := range c.holds().All() {
			counts.addHold(c, h)
		}
		if c.bookings.Len()+c.holds().Len() <= fewEntries {
			continue
		}

		for first := range eventKeys(&c.bookings, 0, packed.Max48+1) {
			counts.changeForeign(c, first, 0)
		}
		for first := range eventKeys(c.holds(), 0, packed.Max48+1) {
			counts.changeForeign(c, first, 0)
		}
	}
	return counts
}

// gained updates the counts after c has received the given number of seats of e.
func (s *seatCounts) gained(c *customer, e *event, seats int) {
	if !e.key.IsForeign(c.id) {
		return
	}

	more := 0
	if c.seatsOf(e) == seats { // they are the customer's first seats of e
		more = 1
	}
	s.changeForeign(c, e.seatKey(c.id), more)
}

// lost updates the counts after c has lost seats of e.
func (s *seatCounts) lost(c *customer, e *event) {
	if !e.key.IsForeign(c.id) {
		return
	}

	more := 0
	if c.seatsOf(e) == 0 {
		more = -1
	}
	s.changeForeign(c, e.seatKey(c.id), more)
}

// changeForeign updates s.foreign after the tickets or holds of c under seatKey have changed. more is the change in the
// customer's number of events: 1, 0 or -1.
func (s *seatCounts) changeForeign(c *customer, seatKey uint64, more int) {
	if seatKey&foreignSeat == 0 {
		return
	}

	month := int(seatKey >> monthShift)
	key := monthKey(c, month)
	events, isKept := s.foreign.Get(key)

	switch isMany := c.foreignEntries(month) > fewEntries; {
	case isMany && isKept:
		s.foreign.Set(key, uint32(int(events)+more))
	case isMany:
		s.foreign.Set(key, uint32(c.countForeignEvents(month)))
	case isKept:
		s.foreign.Delete(key)
	}
}

// hasAtMost reports whether the number of foreign events that c has booked or holds in month is at most events.
func (s *seatCounts) hasAtMost(c *customer, events, month int) bool {
	if c.foreignEntries(month) <= events { // each event has at least one entry
		return true
	}
	if kept, isKept := s.foreign.Get(monthKey(c, month)); isKept {
		return int(kept) <= events
	}
	return c.countForeignEvents(month) <= events
}

func (s *seatCounts) addHold(c *customer, h hold) {
	if !h.offer {
		addSeat(&s.own, ownKey(c), h.seat)
	}
}

func (s *seatCounts) removeHold(c *customer, h hold) {
	if !h.offer {
		removeSeat(&s.own, ownKey(c), h.seat)
	}
}

// countedHolds returns how many holds of c count towards dems.MaxHolds. Offers do not count, and a held order counts once.
// c may be nil.
func (s *state) countedHolds(c *customer) (count int) {
	if c.holds().Len() == 0 {
		return 0
	}

	orders := make([]packed.Uint32, 0, dems.MaxHolds)
	for _, held := range seatsUnder(&s.customers.counts.own, ownKey(c)) {
		switch {
		case !held.inOrder:
			count++
		case !slices.Contains(orders, held.owner):
			orders = append(orders, held.owner)
		}
	}
	return count + len(orders)
}

// equal reports whether two counts say the same. The holds of a customer may be in any order.
func (s *seatCounts) equal(other *seatCounts) bool {
	for key, events := range s.foreign.All() {
		if theirs, _ := other.foreign.Get(key); theirs != events {
			return false
		}
	}
	for key, held := range s.own.All() {
		if _, found := findSeat(&other.own, key>>seatBits<<seatBits, held); !found {
			return false
		}
	}
	return s.foreign.Len() == other.foreign.Len() && s.own.Len() == other.own.Len()
}
