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

func (s *state) releasedBeside(removed *event, held []seatGroup) (r releasedHolds) {
	for i := range held {
		if g := &held[i]; g.event != removed {
			r.add(g, s.customerOf(g.seat))
		}
	}
	return r
}

func (r *releasedHolds) add(g *seatGroup, customer uint32) {
	ofEvent, _ := r.byEvent.Get(uint64(g.event.number))
	r.byEvent.Set(uint64(g.event.number), append(ofEvent, g))
	r.byCustomer.Set(uint64(customer), append(r.of(customer), g))
}

func (r *releasedHolds) of(customer uint32) endedHolds {
	groups, _ := r.byCustomer.Get(uint64(customer))
	return groups
}

// endedHolds are some of the releasedHolds.
type endedHolds []*seatGroup

// from returns an event with the counts and the hall that it has without the holds. The caller may change the hall.
func (r *releasedHolds) from(e *event) *event {
	groups, _ := r.byEvent.Get(uint64(e.number))
	return groups.from(e)
}

// from is releasedHolds.from for holds of any events.
func (groups endedHolds) from(e *event) *event {
	if len(groups) == 0 && e.seating == nil { // the plan takes places in the hall, so an event with one is always copied
		return e
	}

	after := new(*e)
	after.quotas = slices.Clone(e.quotas)
	after.seating = e.seating.copy()
	for _, g := range groups {
		if g.event.number != e.number {
			continue
		}

		after.count(g.category, 0, -int(g.size()))
		if places := g.places(); places != nil {
			after.seating.openHall().Release(places...)
		}
	}
	return after
}

// duplicateRefusal is customer.duplicateRefusal without some of the customer's holds.
func (groups endedHolds) duplicateRefusal(c *customer, e *event) dems.Code {
	left := c.seatsOf(e)
	for _, g := range groups {
		if g.event.number == e.number {
			left -= int(g.size())
		}
	}

	if left == 0 {
		return dems.OK
	}
	return c.duplicateRefusal(e)
}

// fewerEventsLike returns how many events a customer loses of those that the monthly limit counts together with one.
func (groups endedHolds) fewerEventsLike(c *customer, e *event) (fewer int) {
	for i, g := range groups {
		// An event is lost if none of its seats is left. It may have several of the holds, and counts only once.
		isCounted := slices.ContainsFunc(groups[:i], func(other *seatGroup) bool { return other.event == g.event })
		if !isCounted && g.event.countsWith(e, c.id) && groups.duplicateRefusal(c, g.event) == dems.OK {
			fewer++
		}
	}
	return fewer
}
