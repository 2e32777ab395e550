package fsm

import (
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/tidwall/btree"
)

// Query answers a read without changing the state. The version of the answer is the index of the
// last entry that touched what the answer depends on:
//
//   - a schedule: the last entry that touched a booking, a hold or a wait of the customer, the caption
//     of one of their events, or an event that it waits for; 0 if none did
//   - one event: the last entry that touched it; if it does not exist, the last one that added or
//     removed an event of the type in the city
//   - a list: the last entry that touched an event of the type
//   - what a removal would do: the last entry that touched any event, or that brought a time
//   - the registry: its last change
//   - the incidents, the revocations: the last one
//   - a refusal that does not depend on the state (syntax, role, another customer): 0
//   - a read of level 2: at least the raise
//
// Answers with equal versions are equal, because whatever changes an answer raises its version.
func (m *Machine) Query(q *cluster.Query) cluster.Answer {
	switch q.Kind {
	case cluster.RegistryQuery:
		registry := m.Registry()
		return cluster.Answer{Version: m.registry.version, Result: cluster.AppendRegistry(nil, &registry)}
	case cluster.IncidentsQuery:
		result := cluster.AppendIncidents(nil, m.Incidents(q.From))
		return cluster.Answer{Version: m.cluster.lastIncident(), Result: result}
	case cluster.RevocationsQuery:
		return cluster.Answer{Version: m.revocations.newest, Result: cluster.AppendRevocations(nil, m.Revocations())}
	}
	var result dems.Result
	var version uint64
	result.Code = m.cities.Check(&q.Command)
	if q.Kind != cluster.OperationQuery && q.Kind != cluster.ListQuery || q.Command.Op.Mutates() {
		result.Code = dems.MalformedRequest
	}
	if result.Code == dems.OK && !m.allows(&q.Command) {
		result.Code = dems.UpgradeRequired
	}
	if result.Code == dems.OK {
		if result.Code = permit(&q.Command); result.Code == dems.OK {
			version = m.read(&q.Command, &result)
		}
	}
	if feature.Has(q.Command.Level(), feature.BoxOffice) {
		version = max(version, m.history.Raised) // before, the answer was another refusal
	}
	return cluster.Answer{Version: version, Result: cluster.AppendResults(nil, []dems.Result{result})}
}

// read executes a permitted read and returns the version of its answer.
func (m *Machine) read(command *dems.Command, result *dems.Result) uint64 {
	switch command.Op {
	case dems.ListEventAvailability:
		result.Type = command.Event.Type
		result.Events = m.list(command.Event.Type)
		return m.typeVersions[command.Event.Type]
	case dems.GetBookingSchedule:
		return m.readSchedule(command.Customer, result)
	case dems.GetBooking:
		c := m.customer(command.Customer)
		key, _, code := c.find(command.Event)
		if result.Code = code; code == dems.OK {
			result.Booking, result.Customer = key, command.Customer
		}
		if c == nil {
			return 0
		}
		return c.version
	case dems.GetEvent, dems.ListBookings, dems.ListWaitlist, dems.PreviewRemoval:
		return m.readEvent(command, result)
	}
	result.Code = dems.MalformedRequest
	return 0
}

func (m *Machine) readEvent(command *dems.Command, result *dems.Result) uint64 {
	state, e := m.find(command.Event)
	if e == nil {
		result.Code = dems.EventNotFound
		return state.membership[command.Event.Type]
	}
	if command.Op == dems.PreviewRemoval {
		if result.Code = removable(e, command.Bookings); result.Code == dems.OK {
			result.Event, result.Affected = e.view(), m.affected(state, e, command.Bookings)
			result.Released = e.released()
		}
		return max(slices.Max(m.typeVersions[:]), m.now.version)
	}
	result.Event = e.view()
	switch command.Op {
	case dems.ListBookings:
		result.Seats, result.Next = pageOf(&e.bookings, command.After, command.Limit)
	case dems.ListWaitlist:
		result.Waits, result.Next = e.waitlist(command.After, command.Limit)
	}
	return e.version
}

// pageOf returns a page of bookings or waits and, if there are more, the number of its last one.
func pageOf(list *btree.Map[uint64, dems.UserID], after uint64, limit int) (page []dems.Seat, next uint64) {
	list.Ascend(after, func(number uint64, user dems.UserID) bool {
		switch {
		case number == after:
		case len(page) == limit:
			next = page[limit-1].Number
			return false
		default:
			page = append(page, dems.Seat{Number: number, Customer: user})
		}
		return true
	})
	return page, next
}

// waitlist is pageOf for the waiting list, with positions.
func (e *event) waitlist(after uint64, limit int) (waits []dems.Wait, next uint64) {
	page, next := pageOf(&e.waits, after, limit)
	if len(page) == 0 {
		return nil, 0
	}

	first := e.position(page[0].Number)
	for i, seat := range page {
		waits = append(waits, dems.Wait{Customer: seat.Customer, Event: e.key, Position: first + uint32(i)})
	}
	return waits, next
}

// list returns every city's events of a type in chronological order.
func (m *Machine) list(eventType dems.EventType) []dems.EventView {
	count := 0
	for i := range m.states {
		count += m.states[i].events[eventType].Len()
	}
	events := make([]dems.EventView, 0, count)
	merge(m.seek(dems.City{}, eventType, 0), func(e *event) bool {
		events = append(events, e.briefView())
		return true
	})
	return events
}

// eventIterator stands at an event of one type in one city.
type eventIterator = btree.MapIter[uint64, *event]

// seek returns iterators at the first events from an EventKey.Order on. The zero city and the zero type
// stand for all.
func (s *state) seek(city dems.City, only dems.EventType, first uint64) (heads []eventIterator) {
	for i := range s.states {
		if city != (dems.City{}) && city != s.states[i].city {
			continue
		}
		for _, eventType := range dems.EventTypes {
			head := s.states[i].events[eventType].Iter()
			if (only == 0 || only == eventType) && head.Seek(first) {
				heads = append(heads, head)
			}
		}
	}
	return heads
}

// merge visits the events from some iterators on, in chronological order, until visit returns
// false.
func merge(heads []eventIterator, visit func(*event) bool) {
	for len(heads) > 0 {
		first := 0
		for i := range heads {
			if heads[i].Key() < heads[first].Key() {
				first = i
			}
		}
		if !visit(heads[first].Value()) {
			return
		}
		if !heads[first].Next() {
			heads = slices.Delete(heads, first, first+1)
		}
	}
}
