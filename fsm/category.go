package fsm

import (
	"slices"

	"dems"

	"github.com/zeebo/xxh3"
)

// category is the number that an event gives one of its categories, for as long as it has it. Like those
// of events, the numbers are not part of the state.
type category uint8

const (
	noCategory      category = 0
	unknownCategory category = 255 // a name that the event lacks
)

// quota is a category of an event. It follows from the event's details and seats.
type quota struct {
	name                string
	tag                 uint64 // stands for the name in the digest
	seats, booked, held uint32
	number              category
}

func (q quota) taken() uint32 { return q.booked + q.held }

// quota returns a category of the event, or the zero quota if it has none with that number.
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

// sells reports whether a new seat can have a category. An event with categories sells no seat
// without one, unless its plan has such places.
func (e *event) sells(c category) bool {
	if c == noCategory {
		return len(e.quotas) == 0 || e.isNumbered(c)
	}
	return c != unknownCategory
}

// freeIn returns how many seats a category has left, whatever the capacity.
func (e *event) freeIn(c category) uint32 { return e.freeWith(c, 0) }

// freeWith is freeIn for guests who get some blocked places. Those count against the category's seats, too.
func (e *event) freeWith(c category, blocked uint32) uint32 {
	q := e.quota(c)
	if e.isNumbered(c) {
		return min(q.left(c), uint32(e.seating.hall.Free(q.name))+blocked)
	}
	return q.left(c)
}

// left returns how many seats the quota of a category has left.
func (q quota) left(c category) uint32 {
	if c == noCategory {
		return dems.MaxCapacity
	}
	if q.taken() > q.seats { // only a bug does that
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

// fits reports whether the event and the category have the free seats that a party waits for, and a gap if it needs one.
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

// count adds to the seats that an open event has booked and held of a category.
func (e *event) count(c category, booked, held int) {
	e.heldSeats += uint32(held)
	for i := range e.quotas {
		if q := &e.quotas[i]; q.number == c {
			q.booked, q.held = q.booked+uint32(booked), q.held+uint32(held)
		}
	}
}

// quotasFor returns the quotas that the event would have with other categories. Those that stay keep
// their numbers. ok is false if some seats that are taken would not fit into them.
func (e *event) quotasFor(categories dems.Categories) (quotas []quota, ok bool) {
	for name, seats := range categories.All() {
		q := e.quota(e.categoryNamed(name))
		q.name, q.tag, q.seats = name, xxh3.HashString(name), seats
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
