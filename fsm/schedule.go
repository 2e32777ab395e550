package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// readSchedule fills a customer's schedule in and returns its version.
func (m *Machine) readSchedule(user dems.UserID, result *dems.Result) (version uint64) {
	result.Customer = user
	c := m.customer(user)
	version = m.customerVersion(user, c)
	if c == nil {
		return version
	}

	booked, held, awaited := eventsIn(&m.state, &c.bookings), eventsIn(&m.state, c.holds()), eventsIn(&m.state, c.waits())
	result.Bookings = make([]dems.EventKey, len(booked))
	for i, e := range booked {
		result.Bookings[i] = e.key
	}
	for _, e := range held {
		h, _ := c.hold(e)
		result.Holds = append(result.Holds, h.view(user, e))
	}
	for _, e := range awaited {
		number, _ := c.wait(e)
		version = max(version, e.version) // others move the customer up
		result.Waits = append(result.Waits, dems.Wait{Customer: user, Event: e.key, Position: e.inLine(number)})
	}

	// A customer has an event in at most one of its lists.
	all := slices.Concat(booked, held, awaited)
	for _, e := range all {
		version = max(version, e.captioned)
	}
	result.Captions = captionsOf(all)
	return version
}

// eventsIn returns the events of a customer's list, in their order.
func eventsIn[V any](s *state, list *packed.Map[V]) []*event {
	events := make([]*event, 0, list.Len())
	for seatKey := range list.All() {
		events = append(events, s.eventOf(seatKey))
	}

	slices.SortFunc(events, compareEvents)
	return events
}

// captionsOf sorts some events, and returns the captions of those that have one.
func captionsOf(events []*event) (captions []dems.EventCaption) {
	slices.SortFunc(events, compareEvents)
	for _, e := range events {
		if caption := e.caption(); caption != (dems.Caption{}) {
			captions = append(captions, dems.EventCaption{Event: e.key, Caption: caption})
		}
	}
	return captions
}
