package fsm

import (
	"slices"

	"dems"

	"github.com/tidwall/btree"
)

func (m *Machine) operateRemoveEvent(command *dems.Command, result *dems.Result) dems.Code {
	state, removed := m.find(command.Event)
	if !removed.meets(command.If) {
		return dems.PreconditionFailed
	}
	if removed == nil {
		return dems.EventNotFound
	}
	if code := removable(removed, command.Bookings); code != dems.OK {
		return code
	}
	result.Outcome, result.Event = dems.Removed, removed.view()
	result.Affected = m.affected(state, removed, command.Bookings)
	result.Released = removed.released()
	m.effects = append(m.effects, result.Released...)

	m.dropEvent(state, removed)
	removed.holds.Scan(func(_ uint64, h hold) bool {
		m.forgetHold(state, removed.key, h)
		return true
	})
	removed.waits.Scan(func(number uint64, user dems.UserID) bool {
		m.forgetWait(state, removed.key, number, user)
		return true
	})

	moved := result.Affected
	removed.bookings.Scan(func(number uint64, user dems.UserID) bool {
		state.sum.remove(bookingHash(removed.key.Order(), number, user))
		c := m.unindex(removed.key, number, user, m.customer(user))
		if moved[0].Outcome == dems.Rebooked {
			_, e := m.find(moved[0].Event)
			m.book(state, e, user, c)
		}
		moved = moved[1:]
		return true
	})
	return dems.OK
}

func removable(e *event, policy dems.BookingPolicy) dems.Code {
	if policy == dems.Refuse && e.booked()+e.held() > 0 {
		return dems.HasBookings
	}
	return dems.OK
}

// released returns the holds and then the waits that end when the event is removed, each in their order.
func (e *event) released() (effects []dems.SeatEffect) {
	end := func(user dems.UserID, outcome dems.Outcome) bool {
		effect := dems.SeatEffect{Customer: user, Event: e.key, Outcome: outcome, Reason: dems.ReasonEventRemoved}
		effects = append(effects, effect)
		return true
	}

	e.holds.Scan(func(_ uint64, h hold) bool { return end(h.user, dems.Released) })
	e.waits.Scan(func(_ uint64, user dems.UserID) bool { return end(user, dems.Left) })
	return effects
}

// affected returns what happens to the bookings of an event when it is removed, in booking order.
// It changes nothing.
func (m *Machine) affected(state *cityState, removed *event, policy dems.BookingPolicy) []dems.Affected {
	affected := make([]dems.Affected, 0, removed.booked())
	later := laterEvents{
		events: &state.events[removed.key.Type], removed: removed.key, now: m.now.atLeast, last: removed.key.Order(),
	}
	removed.bookings.Scan(func(_ uint64, user dems.UserID) bool {
		booking := dems.Affected{Customer: user, Outcome: dems.Cancelled}
		if policy == dems.Rebook {
			if at, found := later.find(user, m.customer(user)); found {
				booking.Outcome, booking.Event = dems.Rebooked, later.take(at)
			}
		}
		affected = append(affected, booking)
		return true
	})
	return affected
}

// laterEvents finds the next later events to which bookings can move. Seats are only taken while an
// event is being removed, so a full event is never looked at again.
type laterEvents struct {
	events  *btree.Map[uint64, *event]
	removed dems.EventKey
	now     uint64      // events that are not on sale then are skipped
	last    uint64      // EventKey.Order of the last event looked at
	free    []freeSeats // of events up to last, in chronological order
}

// freeSeats are those of one event.
type freeSeats struct {
	event dems.EventKey
	left  uint32 // not 0
}

// laterEventsAtOnce is how many events extend looks at.
const laterEventsAtOnce = 64

// find returns the position in free of the next event that the customer can book.
func (l *laterEvents) find(user dems.UserID, c *customer) (int, bool) {
	month, within := -1, false
	for at := 0; ; at++ {
		for at == len(l.free) {
			if !l.extend() {
				return 0, false
			}
		}
		key := l.free[at].event
		if c.seated(key) != dems.OK {
			continue
		}
		if number := key.ID.Date.MonthNumber(); number != month {
			month, within = number, c.withinLimit(user, key, l.removed)
		}
		if within {
			return at, true
		}
	}
}

// extend looks at more events and reports whether there were any.
func (l *laterEvents) extend() bool {
	looked := 0
	l.events.Ascend(l.last+1, func(order uint64, e *event) bool {
		l.last = order
		if !e.full() && e.onSale(l.now) {
			l.free = append(l.free, freeSeats{e.key, e.free()})
		}
		looked++
		return looked < laterEventsAtOnce
	})
	return looked > 0
}

func (l *laterEvents) take(at int) dems.EventKey {
	seats := &l.free[at]
	event := seats.event
	if seats.left--; seats.left == 0 {
		l.free = slices.Delete(l.free, at, at+1)
	}
	return event
}
