package fsm

import (
	"slices"

	"dems"
)

// targets are the events to which the bookings of a removed event can move, with the seats that are left.
// Seats are only taken during a removal, so each event of the series is looked at once. Beyond that, a
// customer passes over no more events and months than it has seats.
type targets struct {
	state   *state
	removed *event
	months  []targetMonth // in order; none is empty
	taken   []*event      // those that got a booking

	// The series is the list from which more targets come.

	shelf *shelf  // nil once the series has ended, or if there is none
	next  listing // where it goes on
}

type targetMonth []target

type target struct {
	event *event
	left  uint32 // not 0
}

// targetsAtOnce is how many events extend looks at.
const targetsAtOnce = 64

// targetsOf returns the targets of a removal. Unless the command names one, they are the later events of
// the type and the city that are on sale: for a short ID those with short IDs, for an own ID those with
// the same title.
func (s *state) targetsOf(command *dems.Command, removed *event) (*targets, dems.Code) {
	t := &targets{state: s, removed: removed}

	switch {
	case command.To == removed.key:
		return nil, dems.SameEvent

	case command.To != dems.EventKey{}:
		_, named := s.find(command.To)
		if named == nil {
			return nil, dems.EventNotFound
		}
		t.add(named)

	case command.Bookings == dems.Rebook:
		city := removed.key.ID.City
		t.shelf, t.next = s.city(city).shelf(typeOf(removed.key)), removed.next(city, typeOf(removed.key))
		t.next.list = allList(false)
		if removed.key.ID.IsOwn() {
			t.next.list = s.events.titleList(removed.title())
		}
	}
	return t, dems.OK
}

// add adds an event that is later than the others, unless it is full.
func (t *targets) add(e *event) {
	if e.full() {
		return
	}

	last := len(t.months) - 1
	if last < 0 || t.months[last][0].event.place.month() != e.place.month() {
		t.months = append(t.months, nil)
		last++
	}
	t.months[last] = append(t.months[last], target{e, e.free()})
}

// extend looks at more events of the series, and reports whether there were any.
func (t *targets) extend() bool {
	if t.shelf == nil {
		return false
	}

	looked := 0
	for e := range t.state.listed(t.shelf, t.next) {
		isOfSeries := !t.removed.key.ID.IsOwn() || e.title() == t.removed.title()
		if isOfSeries && e.onSale(t.state.now.atLeast) {
			t.add(e)
		}

		looked++
		if looked == targetsAtOnce {
			t.next.place, t.next.name = e.place, nameAfter(e.key.ID.Name)
			return true
		}
	}

	t.shelf = nil
	return looked > 0
}

// take takes a seat of the first target that a customer can book, and returns that event, or nil.
func (t *targets) take(c *customer) *event {
	if limit, limited := t.state.catalogue.monthlyLimit(); limited && limit == 0 && t.removed.key.IsForeign(c.id) {
		return nil // in every month
	}

	// The last month may still grow, so the search goes on within it after an extension.
	for month, at := 0, 0; ; {
		hasNext := month < len(t.months) && at < len(t.months[month])
		switch {
		case !hasNext && month+1 < len(t.months):
			month, at = month+1, 0
		case !hasNext:
			if !t.extend() {
				return nil
			}
		case !t.state.withinLimit(c.id, c, t.months[month][at].event, t.removed):
			at = len(t.months[month])
		case c.seated(t.months[month][at].event) != dems.OK:
			at++
		default:
			return t.takeAt(month, at)
		}
	}
}

func (t *targets) takeAt(month, at int) *event {
	events := t.months[month]
	e := events[at].event
	if events[at].left == e.free() {
		t.taken = append(t.taken, e)
	}

	events[at].left--
	switch {
	case events[at].left > 0:
	case len(events) == 1:
		t.months = slices.Delete(t.months, month, month+1)
	default:
		copy(events[1:], events[:at]) // those before it are few, and those after it may be many
		t.months[month] = events[1:]
	}
	return e
}
