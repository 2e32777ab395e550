package fsm

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"dems"
)

// model implements the rules a second time, written to be obviously right and not to be fast: one
// list of bookings, searched from end to end, and identifiers compared as text. It shares no code
// with the machine.
type model struct {
	events   map[string]modelEvent // by "type/ID"
	bookings []modelBooking        // in booking order
	keys     []modelKey            // in log order
	now      time.Time             // log time
	maxKeys  int

	raised          bool
	revision        uint64
	holds           []dems.Hold
	waits           []modelBooking
	atLeast, atMost time.Time
	effects         []dems.SeatEffect // of the last step
}

type modelEvent struct {
	key      dems.EventKey
	capacity uint32
	revision uint64
	details  dems.Details
}

type modelBooking struct {
	customer dems.UserID
	event    dems.EventKey
}

type modelKey struct {
	owner   string // "" at level 1
	user    dems.UserID
	key     string
	request dems.Command // without key and time
	result  dems.Result
	stored  time.Time
}

func newModel(maxKeys int) *model { return &model{events: map[string]modelEvent{}, maxKeys: maxKeys} }

// apply executes one command of the entry at an index.
func (m *model) apply(index uint64, command dems.Command) dems.Result {
	if command.Time.After(m.now) {
		m.now = command.Time
	}
	changes := slices.Contains([]string{
		"addEvent", "removeEvent", "bookEvent", "cancelEvent", "swapEvent", "holdSeat", "releaseHold", "joinWaitlist",
		"leaveWaitlist",
	}, command.Op.String())
	request := command
	request.Key, request.Time = "", time.Time{}
	if changes && command.Key != "" {
		for _, known := range m.keys {
			if known.user == command.By && known.key == command.Key {
				if !reflect.DeepEqual(known.request, request) {
					return dems.Result{Code: dems.IdempotencyKeyReused, Sequence: index}
				}
				replayed := known.result
				replayed.Replayed = true
				return replayed
			}
		}
	}
	result := m.execute(command)
	result.Sequence = index
	if result.Code != dems.OK {
		result = dems.Result{Code: result.Code, Sequence: index}
	}
	if changes && command.Key != "" {
		owner := ""
		if m.raised {
			owner = command.By.String()
		}
		m.keys = append(m.keys, modelKey{owner, command.By, command.Key, request, result, m.now})
		if len(m.keys) > m.maxKeys {
			m.forgetKey()
		}
	}
	return result
}

// endOfBatch forgets the keys that are older than a day.
func (m *model) endOfBatch() {
	for len(m.keys) > 0 && m.now.Sub(m.keys[0].stored) > 24*time.Hour {
		m.keys = m.keys[1:]
	}
}

func refused(code dems.Code) dems.Result { return dems.Result{Code: code} }

func (m *model) execute(c dems.Command) dems.Result {
	manager := c.By.String()[3] == 'M'
	switch c.Op.String() {
	case "addEvent", "removeEvent", "listEventAvailability", "getEvent", "listBookings", "previewRemoval",
		"listWaitlist":
		if !manager {
			return refused(dems.ForbiddenRole)
		}
	default:
		if !manager && c.By != c.Customer {
			return refused(dems.ForbiddenCustomer)
		}
	}
	switch c.Op {
	case dems.AddEvent, dems.RemoveEvent, dems.ListBookings, dems.PreviewRemoval, dems.ListWaitlist:
		if c.By.String()[:3] != c.Event.ID.String()[:3] {
			return refused(dems.ForbiddenCity)
		}
		if !m.meets(c) {
			return refused(dems.PreconditionFailed)
		}
		if c.Op == dems.ListWaitlist {
			result := m.seats(c.Event)
			result.Seats, result.Waits = nil, m.line(c.Event)
			return result
		}
		if c.Op == dems.AddEvent {
			return m.add(c)
		}
		if c.Op == dems.ListBookings {
			return m.seats(c.Event)
		}
		if c.Op == dems.PreviewRemoval {
			result := m.clone().remove(c)
			result.Outcome = dems.NoOutcome
			return result
		}
		return m.remove(c)
	case dems.BookEvent:
		if code := m.take(c, m.bookings); code != dems.OK {
			return refused(code)
		}
		return dems.Result{Outcome: dems.Booked, Booking: c.Event, Customer: c.Customer}
	case dems.GetBooking:
		result := m.clone().cancel(c)
		result.Outcome = dems.NoOutcome
		return result
	case dems.CancelEvent:
		return m.cancel(c)
	case dems.SwapEvent:
		return m.swap(c)
	case dems.GetBookingSchedule:
		return m.agenda(c.Customer)
	case dems.HoldSeat:
		return m.holdSeat(c)
	case dems.ReleaseHold:
		return m.releaseHold(c)
	case dems.JoinWaitlist:
		return m.joinWaitlist(c)
	case dems.LeaveWaitlist:
		return m.leaveWaitlist(c)
	case dems.GetEvent:
		if e, found := m.events[c.Event.String()]; found {
			return dems.Result{Event: m.view(e)}
		}
		return refused(dems.EventNotFound)
	}
	return dems.Result{Type: c.Event.Type, Events: m.list(c.Event.Type)}
}

func (m *model) view(e modelEvent) dems.EventView {
	view := dems.EventView{Key: e.key, Capacity: e.capacity, Revision: e.revision, Waiting: uint32(len(m.line(e.key)))}
	for _, b := range m.bookings {
		if b.event == e.key {
			view.Booked++
		}
	}
	for _, h := range m.holds {
		if h.Event == e.key {
			view.Held++
		}
	}

	if e.details != (dems.Details{}) {
		view.Details = &e.details
	}
	return view
}

func without(bookings []modelBooking, unwanted func(modelBooking) bool) []modelBooking {
	return slices.DeleteFunc(slices.Clone(bookings), unwanted)
}

// bookable judges a booking on the bookings given: existence, duplicate, window, capacity, monthly limit.
func (m *model) bookable(bookings []modelBooking, customer dems.UserID, event dems.EventKey, manager bool) dems.Code {
	e, found := m.events[event.String()]
	if !found {
		return dems.EventNotFound
	}

	seats := without(m.taken(bookings), func(b modelBooking) bool { return b.event != event })
	switch {
	case slices.Contains(bookings, modelBooking{customer, event}):
		return dems.AlreadyBooked
	case m.holdOf(customer, event) >= 0:
		return dems.AlreadyHeld
	case !manager && !m.onSale(e):
		return dems.SalesClosed
	case len(seats) >= int(e.capacity):
		return dems.EventFull
	case m.atLimit(bookings, customer, event):
		return dems.MonthlyLimit
	}
	return dems.OK
}

func (m *model) add(c dems.Command) dems.Result {
	e, found := m.events[c.Event.String()]
	e.key, e.details = c.Event, c.Patch.Apply(e.details)
	if c.Capacity != 0 {
		e.capacity = c.Capacity
	}

	switch view, d := m.view(e), e.details; {
	case e.capacity == 0:
		return refused(dems.InvalidCapacity)
	case !d.Closes.IsZero() && !d.Opens.Before(d.Closes):
		return refused(dems.MalformedRequest)
	case view.Booked+view.Held > e.capacity:
		return refused(dems.CapacityBelowBooked)
	}

	if m.raised {
		m.revision++
		e.revision = m.revision
	}
	m.events[c.Event.String()] = e
	m.settle(c.Event)
	if found {
		return dems.Result{Outcome: dems.Updated, Event: m.view(e)}
	}
	return dems.Result{Outcome: dems.Created, Event: m.view(e)}
}

func (m *model) remove(c dems.Command) dems.Result {
	e, found := m.events[c.Event.String()]
	if !found {
		return refused(dems.EventNotFound)
	}
	result := dems.Result{Outcome: dems.Removed, Event: m.view(e)}
	if result.Event.Booked+result.Event.Held > 0 && c.Bookings.String() == "refuse" {
		return refused(dems.HasBookings)
	}
	delete(m.events, c.Event.String())
	result.Released = m.endClaims(c.Event)
	events := m.list(c.Event.Type)
	for _, b := range slices.Clone(m.bookings) {
		if b.event != c.Event {
			continue
		}
		m.bookings = without(m.bookings, func(other modelBooking) bool { return other == b })
		affected := dems.Affected{Customer: b.customer, Outcome: dems.Cancelled}
		if c.Bookings.String() == "rebook" {
			for _, later := range events {
				inCity := later.Key.ID.String()[:3] == c.Event.ID.String()[:3]
				follows := chronological(later.Key) > chronological(c.Event)
				if inCity && follows && m.bookable(m.bookings, b.customer, later.Key, false) == dems.OK {
					m.bookings = append(m.bookings, modelBooking{b.customer, later.Key})
					affected.Outcome, affected.Event = dems.Rebooked, later.Key
					break
				}
			}
		}
		result.Affected = append(result.Affected, affected)
	}
	return result
}

// clone returns a copy whose events and bookings can be changed.
func (m *model) clone() *model {
	copied := *m
	copied.events, copied.bookings = maps.Clone(m.events), slices.Clone(m.bookings)
	copied.holds, copied.waits, copied.effects = slices.Clone(m.holds), slices.Clone(m.waits), nil
	return &copied
}

// seats returns the customers that have booked an event, all on one page and without the numbers of
// the bookings.
func (m *model) seats(key dems.EventKey) dems.Result {
	e, found := m.events[key.String()]
	if !found {
		return refused(dems.EventNotFound)
	}
	result := dems.Result{Event: m.view(e)}
	for _, b := range m.bookings {
		if b.event == key {
			result.Seats = append(result.Seats, dems.Seat{Customer: b.customer})
		}
	}
	return result
}

func (m *model) cancel(c dems.Command) dems.Result {
	var held []dems.EventKey
	for _, b := range m.bookings {
		if b.customer == c.Customer && b.event.ID == c.Event.ID && (c.Event.Type == 0 || b.event.Type == c.Event.Type) {
			held = append(held, b.event)
		}
	}
	switch len(held) {
	case 0:
		return refused(dems.NotBooked)
	case 1:
		m.bookings = without(m.bookings, func(b modelBooking) bool { return b == modelBooking{c.Customer, held[0]} })
		m.settle(held[0])
		return dems.Result{Outcome: dems.Cancelled, Booking: held[0], Customer: c.Customer}
	}
	return refused(dems.AmbiguousEventType)
}

func (m *model) swap(c dems.Command) dems.Result {
	old := modelBooking{c.Customer, c.OldEvent}
	if !slices.Contains(m.bookings, old) {
		return refused(dems.NotBooked)
	}
	if c.Event == c.OldEvent {
		return refused(dems.SameEvent)
	}
	left := without(m.bookings, func(b modelBooking) bool { return b == old })
	if code := m.take(c, left); code != dems.OK {
		return refused(code)
	}
	m.settle(c.OldEvent)
	return dems.Result{Outcome: dems.Swapped, Booking: c.Event, Old: c.OldEvent, Customer: c.Customer}
}

// chronological returns text that sorts as events do: date, slot, city, type.
func chronological(key dems.EventKey) string {
	id := key.ID.String() // CCCSddmmyy
	slot := map[byte]string{'M': "1", 'A': "2", 'E': "3"}[id[3]]
	return id[8:10] + id[6:8] + id[4:6] + slot + id[:3] + key.Type.String()
}

// all returns every event in chronological order.
func (m *model) all() []dems.EventView {
	views := map[string]dems.EventView{}
	for _, e := range m.events {
		views[chronological(e.key)] = m.view(e)
	}

	var events []dems.EventView
	for _, order := range slices.Sorted(maps.Keys(views)) {
		events = append(events, views[order])
	}
	return events
}

// list returns the events of a type without their descriptions.
func (m *model) list(eventType dems.EventType) []dems.EventView {
	var events []dems.EventView
	for _, view := range m.all() {
		if view.Key.Type == eventType {
			e := m.events[view.Key.String()]
			e.details.Description = ""
			events = append(events, m.view(e))
		}
	}
	return events
}

// browse returns a page of events and the first one of the next page.
func (m *model) browse(b dems.Browse) []dems.EventView {
	var page []dems.EventView
	for _, e := range m.all() {
		id := e.Key.ID.String()
		day := "20" + id[8:10] + "-" + id[6:8] + "-" + id[4:6]
		switch {
		case b.City != (dems.City{}) && b.City.String() != id[:3], b.Type != 0 && b.Type != e.Key.Type,
			day < b.From.String(), b.Until != (dems.Date{}) && day > b.Until.String(),
			b.Available && e.Booked+e.Held >= e.Capacity, !mentions(e.Details, b.Query),
			b.After != (dems.EventKey{}) && chronological(e.Key) <= chronological(b.After):
		case len(page) <= b.Limit:
			page = append(page, e)
		}
	}
	return page
}

func (m *model) schedule(customer dems.UserID) []dems.EventKey {
	var events []dems.EventKey
	for _, b := range m.bookings {
		if b.customer == customer {
			events = append(events, b.event)
		}
	}
	slices.SortFunc(events, func(a, b dems.EventKey) int { return strings.Compare(chronological(a), chronological(b)) })
	return events
}
