package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// seatCounts keep the check of a customer's limits from taking longer the more the customer has. They are not part
// of the state: they follow from the customers.
type seatCounts struct {
	// foreign has the number of a customer's foreign events in a month, by monthKey, if their tickets and holds are
	// more than fewEntries. Without a number here, those are counted.
	foreign packed.Map[uint32]
	// own has the seats of each customer's holds, by ownKey. It leaves out offers, of which there can be any number.
	own packed.Map[seat]
}

// fewEntries is how many tickets and holds are quickly counted. Most customers have no more in a month abroad.
const fewEntries = 32

func monthKey(c *customer, month int) uint64 { return uint64(c.number)<<16 | uint64(month) }

// ownKey returns the first key of a customer's holds. MaxHolds orders of MaxOrderItems fit under it.
func ownKey(c *customer) uint64 { return uint64(c.number) << seatBits }

// seatCountsOf returns the counts that follow from some customers.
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

// gained notes that a customer has just got some seats of an event.
func (s *seatCounts) gained(c *customer, e *event, seats int) {
	if !e.key.IsForeign(c.id) {
		return
	}

	more := 0
	if c.seatsOf(e) == seats {
		more = 1
	}
	s.changeForeign(c, e.seatKey(c.id), more)
}

// lost notes that a customer has just lost some seats of an event.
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

// changeForeign follows a change of the entries under a seat key, after which the customer has so many more events.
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

// hasAtMost reports whether a customer has booked or holds at most so many foreign events in a month.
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

// ownHolds returns how many holds count towards a customer's limit: no offers, and each order once. The
// customer may be nil.
func (s *state) ownHolds(c *customer) (count int) {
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
