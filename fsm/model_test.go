package fsm

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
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

	hasCatalogue bool // the level has it
	catalogue    modelCatalogue
	before       *dems.Details // of the last step, as are holders
	holders      []dems.UserID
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

func newModel(maxKeys int) *model {
	return &model{events: map[string]modelEvent{}, maxKeys: maxKeys, catalogue: newModelCatalogue()}
}

// apply executes one command of the entry at an index.
func (m *model) apply(index uint64, command dems.Command) dems.Result {
	if command.Time.After(m.now) {
		m.now = command.Time
	}
	changes := slices.Contains([]string{
		"addEvent", "removeEvent", "bookEvent", "cancelEvent", "swapEvent", "holdSeat", "releaseHold", "joinWaitlist",
		"leaveWaitlist", "addType",
	}, command.Op.String())
	if m.catalogue.lacksType(command) { // this is not stored under the key
		return dems.Result{Code: dems.InvalidEventType, Sequence: index}
	}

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
	if m.catalogue.lacksType(c) {
		return refused(dems.InvalidEventType)
	}

	manager := c.By.String()[3] == 'M'
	switch c.Op.String() {
	case "addEvent", "removeEvent", "listEventAvailability", "getEvent", "listBookings", "previewRemoval",
		"listWaitlist", "addType":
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
	case dems.AddType:
		return m.catalogue.addType(c)
	case dems.GetEvent:
		if e, found := m.events[c.Event.String()]; found {
			return dems.Result{Event: m.view(e)}
		}
		return refused(dems.EventNotFound)
	}
	return dems.Result{Type: c.Event.Type, TypeName: c.Event.TypeName, Events: m.list(c.Event.TypeString())}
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
	before, found := m.events[c.Event.String()]
	e := before
	e.key, e.details = c.Event, c.Patch.Apply(e.details)
	if !e.isOwn() {
		e.details.Date = dems.Date{} // its ID has it
	}
	if c.Capacity != 0 {
		e.capacity = c.Capacity
	}

	switch view, d := m.view(e), e.details; {
	case e.capacity == 0:
		return refused(dems.InvalidCapacity)
	case !d.Closes.IsZero() && !d.Opens.Before(d.Closes), e.isMisdated():
		return refused(dems.MalformedRequest)
	case view.Booked+view.Held > e.capacity:
		return refused(dems.CapacityBelowBooked)
	}

	if m.raised {
		m.revision++
		e.revision = m.revision
	}
	if found {
		m.announce(before, e)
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
	_, hasTarget := m.events[c.To.String()]
	switch {
	case !found, c.To != dems.EventKey{} && !hasTarget:
		return refused(dems.EventNotFound)
	case c.To == c.Event:
		return refused(dems.SameEvent)
	}

	result := dems.Result{Outcome: dems.Removed, Event: m.view(e)}
	if result.Event.Booked+result.Event.Held > 0 && c.Bookings.String() == "refuse" {
		return refused(dems.HasBookings)
	}
	delete(m.events, c.Event.String())
	result.Released = m.endClaims(c.Event)
	targets := m.targets(c, e)
	for _, b := range slices.Clone(m.bookings) {
		if b.event != c.Event {
			continue
		}
		m.bookings = without(m.bookings, func(other modelBooking) bool { return other == b })
		affected := dems.Affected{Customer: b.customer, Outcome: dems.Cancelled}
		for _, target := range targets {
			if m.bookable(m.bookings, b.customer, target.key, true) == dems.OK {
				m.bookings = append(m.bookings, modelBooking{b.customer, target.key})
				affected.Outcome, affected.Event = dems.Rebooked, target.key
				break
			}
		}
		result.Affected = append(result.Affected, affected)
	}

	for _, target := range targets {
		isUsed := slices.ContainsFunc(result.Affected, func(a dems.Affected) bool { return a.Event == target.key })
		if m.hasCatalogue && isUsed {
			result.Captions = target.withCaption(result.Captions)
		}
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
		isOfType := c.Event.Type == 0 || b.event.TypeString() == c.Event.TypeString()
		if b.customer == c.Customer && b.event.ID == c.Event.ID && isOfType {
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

// sorted returns every event in chronological order.
func (m *model) sorted() []modelEvent {
	byOrder := map[string]modelEvent{}
	for _, e := range m.events {
		byOrder[e.order()] = e
	}

	var events []modelEvent
	for _, order := range slices.Sorted(maps.Keys(byOrder)) {
		events = append(events, byOrder[order])
	}
	return events
}

// list returns the events of a type without their descriptions.
func (m *model) list(typeName string) []dems.EventView {
	var events []dems.EventView
	for _, e := range m.sorted() {
		if e.key.TypeString() == typeName {
			e.details.Description = ""
			events = append(events, m.view(e))
		}
	}
	return events
}

// browse returns a page of events and the first one of the next page. After is the order of the last event
// of the page before, or "".
func (m *model) browse(b dems.Browse, after string) []dems.EventView {
	ofType := dems.EventKey{Type: b.Type, TypeName: b.TypeName}.TypeString()

	var page []dems.EventView
	for _, e := range m.sorted() {
		isShort := !e.isOwn() && slices.Contains(firstTypes, e.key.TypeString())
		switch {
		case len(page) > b.Limit:
			return page
		case b.City != (dems.City{}) && b.City.String() != e.city(), ofType != "" && ofType != e.key.TypeString():
		case b.ID != (dems.EventID{}) && b.ID != e.key.ID, b.ShortOnly && !isShort:
		case max(e.day(), b.From.String()) > min(e.lastDay(), cmp.Or(b.Until.String(), "9999")): // no day in common
		case !mentions(&e.details, b.Query), e.order() <= after:
		default:
			if view := m.view(e); !b.Available || view.Booked+view.Held < view.Capacity {
				page = append(page, view)
			}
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
	slices.SortFunc(events, m.inOrder)
	return events
}
