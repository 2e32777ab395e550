package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// releasedHolds are the seats of other events that a removal releases with their held orders. From level 4 on,
// bookings move after that. A removal is planned without a change, so this shows the state as it will be then.
type releasedHolds struct {
	byEvent, byCustomer packed.Map[[]*lot]
}

func (s *state) releasedBeside(removed *event, held []lot) (r releasedHolds) {
	add := func(to *packed.Map[[]*lot], number uint32, l *lot) {
		lots, _ := to.Get(uint64(number))
		to.Set(uint64(number), append(lots, l))
	}

	for i := range held {
		if l := &held[i]; l.event != removed {
			add(&r.byEvent, l.event.number, l)
			add(&r.byCustomer, s.customerOf(l.seat), l)
		}
	}
	return r
}

// from returns an event with the counts and the hall that it has without the holds. The caller may change the hall.
func (r *releasedHolds) from(e *event) *event {
	lots, _ := r.byEvent.Get(uint64(e.number))
	if len(lots) == 0 && e.house == nil {
		return e
	}

	after := new(*e)
	after.quotas, after.house = slices.Clone(e.quotas), e.house.copy()
	for _, l := range lots {
		after.count(l.category, 0, -int(l.size()))
		if places := l.places(); places != nil {
			after.house.openHall().Release(places...)
		}
	}
	return after
}

// seated is customer.seated without the holds.
func (r *releasedHolds) seated(c *customer, e *event) dems.Code {
	lots, _ := r.byCustomer.Get(uint64(c.number))
	left := c.seatsOf(e)
	for _, l := range lots {
		if l.event.number == e.number {
			left -= int(l.size())
		}
	}

	if left == 0 {
		return dems.OK
	}
	return c.seated(e)
}

// fewerEventsLike returns how many events a customer loses of those that the monthly limit counts together with one.
func (r *releasedHolds) fewerEventsLike(c *customer, e *event) (fewer int) {
	lots, _ := r.byCustomer.Get(uint64(c.number))
	for i, l := range lots {
		isCounted := slices.ContainsFunc(lots[:i], func(other *lot) bool { return other.event == l.event })
		if !isCounted && l.event.countsWith(e, c.id) && r.seated(c, l.event) == dems.OK {
			fewer++
		}
	}
	return fewer
}
