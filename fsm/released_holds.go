package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// releasedHolds are the seats of other events that a removal releases with their held orders. From level 4 on,
// bookings move after that. A removal is planned without a change, so this shows the state as it will be then.
type releasedHolds struct {
	byEvent, byCustomer packed.Map[endedHolds]
}

func (s *state) releasedBeside(removed *event, held []lot) (r releasedHolds) {
	for i := range held {
		if l := &held[i]; l.event != removed {
			r.add(l, s.customerOf(l.seat))
		}
	}
	return r
}

func (r *releasedHolds) add(l *lot, customer uint32) {
	ofEvent, _ := r.byEvent.Get(uint64(l.event.number))
	r.byEvent.Set(uint64(l.event.number), append(ofEvent, l))
	r.byCustomer.Set(uint64(customer), append(r.of(customer), l))
}

func (r *releasedHolds) of(customer uint32) endedHolds {
	lots, _ := r.byCustomer.Get(uint64(customer))
	return lots
}

// endedHolds are some of the releasedHolds.
type endedHolds []*lot

// from returns an event with the counts and the hall that it has without the holds. The caller may change the hall.
func (r *releasedHolds) from(e *event) *event {
	lots, _ := r.byEvent.Get(uint64(e.number))
	return lots.from(e)
}

// from is releasedHolds.from for holds of any events.
func (lots endedHolds) from(e *event) *event {
	if len(lots) == 0 && e.house == nil {
		return e
	}

	after := new(*e)
	after.quotas, after.house = slices.Clone(e.quotas), e.house.copy()
	for _, l := range lots {
		if l.event.number != e.number {
			continue
		}

		after.count(l.category, 0, -int(l.size()))
		if places := l.places(); places != nil {
			after.house.openHall().Release(places...)
		}
	}
	return after
}

// seated is customer.seated without some of the customer's holds.
func (lots endedHolds) seated(c *customer, e *event) dems.Code {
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
func (lots endedHolds) fewerEventsLike(c *customer, e *event) (fewer int) {
	for i, l := range lots {
		isCounted := slices.ContainsFunc(lots[:i], func(other *lot) bool { return other.event == l.event })
		if !isCounted && l.event.countsWith(e, c.id) && lots.seated(c, l.event) == dems.OK {
			fewer++
		}
	}
	return fewer
}
