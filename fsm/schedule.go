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

	all := m.scheduleBetween(c, 0, packed.Max48+1)
	return max(version, m.showSchedule(c, all, result))
}

// readSchedulePage is like readSchedule, but shows only the first page.Limit events after page.After. If more follow,
// result.Event has the key and the position of the page's last event.
func (m *Machine) readSchedulePage(user dems.UserID, page *dems.Browse, result *dems.Result) (version uint64) {
	result.Customer = user
	c := m.customer(user)
	version = m.customerVersion(user, c)
	if c == nil {
		return version
	}

	// A customer's lists are sorted by month but not within it, so whole months are read to fill a page. Rescheduling
	// any event of those months can move it into or out of the page, so all of them count towards the version.
	after := position{page.After, startOf(page.After.Start())}
	var events []*event
	month, found := c.firstMonthFrom(after.start.month())
	for ; found && len(events) <= page.Limit; month, found = c.firstMonthFrom(month + 1) {
		for _, e := range m.scheduleBetween(c, uint64(month)<<monthShift, uint64(month+1)<<monthShift) {
			version = max(version, e.scheduleVersion)
			if e.compare(&after) > 0 {
				events = append(events, e)
			}
		}
	}

	if len(events) > page.Limit {
		events = events[:page.Limit]
		last := events[len(events)-1]
		result.Event = dems.EventView{Key: last.key}
		if caption := last.caption(); caption != (dems.Caption{}) {
			result.Event.Details = new(caption.Details())
		}
	}
	return max(version, m.showSchedule(c, events, result))
}

// firstMonthFrom returns the first month, not before month, in which c has a ticket, a hold or a wait.
func (c *customer) firstMonthFrom(month int) (first int, found bool) {
	from := uint64(month) << monthShift
	key := min(firstKeyFrom(&c.bookings, from), firstKeyFrom(c.holds(), from), firstKeyFrom(c.waits(), from))
	return int(key >> monthShift), key <= packed.Max48
}

// firstKeyFrom returns the first key of list that is at least from, or packed.Max48+1 if there is none.
func firstKeyFrom[V any](list *packed.Map[V], from uint64) uint64 {
	for key := range list.From(from) {
		return key
	}
	return packed.Max48 + 1
}

// scheduleBetween returns the events that c has booked, holds or waits for, with seat keys in [from, until). They are
// in chronological order, and each appears once.
func (s *state) scheduleBetween(c *customer, from, until uint64) []*event {
	events := make([]*event, 0, countBetween(&c.bookings, from, until))
	events = appendEvents(events, s, &c.bookings, from, until)
	events = appendEvents(events, s, c.holds(), from, until)
	events = appendEvents(events, s, c.waits(), from, until)

	slices.SortFunc(events, compareEvents)
	return slices.Compact(events)
}

func appendEvents[V any](events []*event, s *state, list *packed.Map[V], from, until uint64) []*event {
	for seatKey := range eventKeys(list, from, until) {
		events = append(events, s.eventOf(seatKey))
	}
	return events
}

// showSchedule fills result with the tickets, holds and waits that c has for events, which are in chronological order.
// It returns the index of the last entry that changed what the schedule shows of those events.
func (m *Machine) showSchedule(c *customer, events []*event, result *dems.Result) (version uint64) {
	result.Bookings = make([]dems.EventKey, 0, len(events))
	for _, e := range events {
		version = max(version, e.scheduleVersion)
		// Without holds and waits, each of events is booked, which saves the lookup.
		if c.holdsAndWaits == nil || c.hasBooked(e) {
			result.Bookings = append(result.Bookings, e.key)
		}
		for _, h := range c.holdsOf(e) {
			shown := m.holdView(e, h)
			result.Holds = append(result.Holds, shown)
			version = max(version, m.splitVersion(e, shown.Party.Seats, shown.Party.Places))
		}

		if number, waits := c.wait(e); waits {
			version = max(version, e.version) // the position in the list changes when others leave it
			result.Waits = append(result.Waits, m.waitView(e, number, e.waitPosition(number)))
		}
	}

	result.Tickets, result.Captions = m.shownTickets(c, events...), captionsOf(events)
	return version
}

// shownTickets returns the tickets that c has for events, with their codes. It returns none below level 3.
func (s *state) shownTickets(c *customer, events ...*event) (tickets []dems.Ticket) {
	if !feature.Has(s.Level(), feature.Orders) {
		return nil
	}

	tickets = slices.Grow(tickets, len(events))
	var numbers [dems.MaxSeats]uint64
	for _, e := range events {
		first := len(tickets)
		for _, number := range c.ticketsIn(numbers[:], e) {
			booking, _ := e.bookings.Get(number)
			party := s.party(e, booking, 1)
			ticket := e.ticketView(number)
			ticket.Event = e.key
			ticket.Category = party.Category
			ticket.OrderID = party.OrderID
			ticket.Place = e.placeName(number)
			tickets = append(tickets, ticket)
		}
		s.markSplit(c, e, tickets[first:])
	}

	s.codes.fillIn(tickets)
	return tickets
}

// captionsOf sorts events in place, and returns the caption of each distinct event that has one.
func captionsOf(events []*event) (captions []dems.EventCaption) {
	slices.SortFunc(events, compareEvents)
	for _, e := range slices.Compact(events) {
		if caption := e.caption(); caption != (dems.Caption{}) {
			captions = append(captions, dems.EventCaption{Event: e.key, Caption: caption})
		}
	}
	return captions
}
