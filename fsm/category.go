package fsm

import (
	"slices"

	"dems"

	"github.com/zeebo/xxh3"
)

// category identifies a seat category within one event, and stays the same as long as the event has that category. Like
// the numbers of events, these numbers are not part of the replicated state.
type category uint8

const (
	noCategory      category = 0
	unknownCategory category = 255 // a name that the event lacks
)

// quota counts the seats of one category of an event: how many there are, and how many are booked and held. It is
// derived from the event's details, tickets and holds.
type quota struct {
	name                string
	tag                 uint64 // stands for the name in the digest
	seats, booked, held uint32
	number              category
}

func (q quota) taken() uint32 { return q.booked + q.held }

// quota returns the quota of c, or the zero quota if the event has no such category.
func (e *event) quota(c category) quota {
	for i := range e.quotas {
		if e.quotas[i].number == c {
			return e.quotas[i]
		}
	}
	return quota{}
}

// categoryNamed returns noCategory for "", and unknownCategory for a name that the event lacks.
func (e *event) categoryNamed(name string) category {
	if name == "" {
		return noCategory
	}

	for i := range e.quotas {
		if e.quotas[i].name == name {
			return e.quotas[i].number
		}
	}
	return unknownCategory
}

// sells reports whether e sells new seats in c. An event with categories sells no seat in noCategory, unless its
// seating plan has places without a category.
func (e *event) sells(c category) bool {
	if c == noCategory {
		return len(e.quotas) == 0 || e.isNumbered(c)
	}
	return c != unknownCategory
}

// freeIn returns how many seats are left in c. It ignores the event's overall capacity.
func (e *event) freeIn(c category) uint32 { return e.freeWithBlocked(c, 0) }

// freeWithBlocked is like freeIn, but also counts blocked places that the guests in question may take, for example because a
// manager has picked them. blocked is their number. They do not raise the category's quota: with 2 free places, 3 such
// blocked places and 4 seats left in the quota, the result is 4.
func (e *event) freeWithBlocked(c category, blocked uint32) uint32 {
	q := e.quota(c)
	if e.isNumbered(c) {
		return min(q.left(c), uint32(e.seating.hall.Free(q.name))+blocked)
	}
	return q.left(c)
}

// left returns how many seats are left in q, which is the quota of c. noCategory has no quota, and so no limit.
func (q quota) left(c category) uint32 {
	if c == noCategory {
		return dems.MaxCapacity
	}
	if q.taken() > q.seats { // only a bug can oversell a category
		return 0
	}
	return q.seats - q.taken()
}

// available returns how many seats can be sold: those that both the capacity and some category have left.
func (e *event) available() uint32 {
	left := uint32(0)
	if e.sells(noCategory) {
		left = e.freeIn(noCategory)
	}
	for i := range e.quotas {
		left += e.freeIn(e.quotas[i].number)
	}
	return min(e.free(), left)
}

// fits reports whether the party that waits for d can get its seats now. Both the event and the category must have
// enough free seats, and numbered seats must be side by side unless d.apart is set.
func (e *event) fits(d wantedSeats) bool {
	if uint32(d.seats) > min(e.free(), e.freeIn(d.category)) {
		return false
	}
	return d.apart || !e.isNumbered(d.category) || e.seating.hall.HasGap(e.quota(d.category).name, int(d.seats))
}

// couldFit reports whether a party would fit if no seat were taken or blocked.
func (e *event) couldFit(d wantedSeats) bool {
	q, most := e.quota(d.category), e.capacity
	if e.isNumbered(d.category) {
		numbered, _ := e.plan().layout.Category(q.name)
		most = min(most, uint32(numbered.Places))
		if !d.apart {
			most = min(most, uint32(numbered.Longest))
		}
	}
	if d.category != noCategory {
		most = min(most, q.seats)
	}
	return uint32(d.seats) <= most
}

// count adds booked and held, which may be negative, to the counters of c. e must be open (see openEvent).
func (e *event) count(c category, booked, held int) {
	e.heldSeats += uint32(held)
	for i := range e.quotas {
		if q := &e.quotas[i]; q.number == c {
			q.booked, q.held = q.booked+uint32(booked), q.held+uint32(held)
		}
	}
}

// quotasFor returns the quotas that e would have if categories replaced its current ones. A category that stays keeps
// its number. ok is false if a category would be removed or too small although its seats are taken.
func (e *event) quotasFor(categories dems.Categories) (quotas []quota, ok bool) {
	for name, seats := range categories.All() {
		q := e.quota(e.categoryNamed(name))
		q.name = name
		q.tag = xxh3.HashString(name)
		q.seats = seats
		quotas = append(quotas, q)
	}

	ok = true
	for _, former := range e.quotas {
		at := slices.IndexFunc(quotas, func(q quota) bool { return q.number == former.number })
		hasRoom := at >= 0 && quotas[at].seats >= former.taken()
		if former.taken() > 0 && !hasRoom {
			ok = false
		}
	}

	for i := range quotas {
		if quotas[i].number == noCategory {
			quotas[i].number = unusedCategory(quotas)
		}
	}
	return quotas, ok
}

func unusedCategory(quotas []quota) category {
	number := noCategory + 1
	for slices.ContainsFunc(quotas, func(q quota) bool { return q.number == number }) {
		number++
	}
	return number
}

// byCategory returns the categories as views have them, or nil if there are none.
func (e *event) byCategory() *dems.ByCategory {
	if len(e.quotas) == 0 {
		return nil
	}

	views := make(dems.ByCategory, len(e.quotas))
	for i, q := range e.quotas {
		available := min(e.free(), e.freeIn(q.number))
		views[i] = dems.CategoryView{Name: q.name, Booked: q.booked, Held: q.held, Available: available}
	}
	return &views
}
