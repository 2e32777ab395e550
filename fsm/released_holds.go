package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// releasedHolds are the holds at other events that the removal of an event releases, because a held order is released
// as a whole. From level 4 on, the bookings that move can take those seats. A removal is planned without changing the
// state, so the methods here show events and customers as they will be once the holds are gone.
type releasedHolds struct {
	byEvent, byCustomer packed.Map[endedHolds]
}

// releasedElsewhere collects those groups of held that are at events other than removed.
func (s *state) releasedElsewhere(removed *event, held []seatGroup) (r releasedHolds) {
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

// endedHolds is a list of held groups that the plan of a removal treats as released.
type endedHolds []*seatGroup

// from returns e as it will be without the released holds. Only its seat counts and its hall are adjusted. The caller
// may change the hall.
func (r *releasedHolds) from(e *event) *event {
	groups, _ := r.byEvent.Get(uint64(e.number))
	return groups.from(e)
}

// from is like releasedHolds.from. It ignores the groups of events other than e.
func (groups endedHolds) from(e *event) *event {
	if len(groups) == 0 && e.seating == nil { // an event with a hall is always copied: the caller may change the hall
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

// duplicateRefusal is like c.duplicateRefusal(e), but ignores groups, which are holds of c.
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

// fewerEventsLike returns how many fewer events count towards the monthly limit of c in the month of e, once
// groups are released.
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
