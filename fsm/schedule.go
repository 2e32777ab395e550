package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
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
	result.Tickets = m.shownTickets(c, booked...)

	for _, e := range held {
		for _, h := range c.holdsOf(e) {
			result.Holds = append(result.Holds, m.holdView(e, h))
		}
	}
	for _, e := range awaited {
		number, _ := c.wait(e)
		w, _ := e.waits.Get(number)
		version = max(version, e.version) // others move the customer up
		result.Waits = append(result.Waits, m.waitView(e, w, e.inLine(number)))
	}

	all := slices.Concat(booked, held, awaited)
	for _, e := range all {
		version = max(version, e.captioned)
	}
	result.Captions = captionsOf(all)
	return version
}

// shownTickets returns a customer's tickets of some events with their codes, or none below level 3.
func (s *state) shownTickets(c *customer, events ...*event) (tickets []dems.Ticket) {
	if !feature.Has(s.Level(), feature.Orders) {
		return nil
	}

	tickets = slices.Grow(tickets, len(events))
	for _, e := range events {
		for _, number := range c.ticketsOf(e) {
			booking, _ := e.bookings.Get(number)
			party := s.party(e, booking, 1)
			tickets = append(tickets, dems.Ticket{
				Number: number, Event: e.key, Category: party.Category, OrderID: party.OrderID,
				CheckedIn: e.checkedInAt(number),
			})
		}
	}

	s.codes.fillIn(tickets)
	return tickets
}

// eventsIn returns the events of a customer's list, in their order.
func eventsIn[V any](s *state, list *packed.Map[V]) []*event {
	events := make([]*event, 0, list.Len())
	for seatKey := range eventKeys(list, 0, packed.Max48+1) {
		events = append(events, s.eventOf(seatKey))
	}

	slices.SortFunc(events, compareEvents)
	return events
}

// captionsOf sorts some events, and returns the captions of those that have one, each once.
func captionsOf(events []*event) (captions []dems.EventCaption) {
	slices.SortFunc(events, compareEvents)
	for _, e := range slices.Compact(events) {
		if caption := e.caption(); caption != (dems.Caption{}) {
			captions = append(captions, dems.EventCaption{Event: e.key, Caption: caption})
		}
	}
	return captions
}
