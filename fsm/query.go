package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// usualAnswerBytes is the memory reserved for an answer. An event without a description fits.
const usualAnswerBytes = 64

// Query answers a read without changing the state. The version of the answer is the index of the
// last entry that touched what the answer depends on:
//
//   - a schedule, a booking, an order: the last entry that touched a ticket, a hold, a wait or an order of the
//     customer; for a schedule also the caption
//     of one of their events, or an event that it waits for; 0 if none did. For a custom ID with none
//     of these, the last entry that forgot a customer of its group in customerTable.forgottenAt
//   - an order or a schedule that shows a party with places: at least its splitVersion
//   - a ticket: as for its customer; if it is not found, the last entry that touched any event
//   - one event: the last entry that touched it; if it does not exist, the last one that added or
//     removed an event of the type in the city
//   - a list: the last entry that touched an event of the type
//   - what a removal would do: the last entry that touched any event or the catalogue, or that brought a time
//   - a search for tickets: the last entry that touched any event or contact, the catalogue or the keys of ticket codes
//   - contacts, the outbox, a guest record: see findContacts, viewOutbox and findGuests
//   - a door list: the last entry that touched its event, the catalogue or the keys of ticket codes
//   - the registry, the catalogue: its last change
//   - the incidents, the revocations: the last one
//   - a rejection that does not depend on the state (syntax, role, another customer): 0
//   - a read of level 2: at least the raise to level 2
//   - a read of level 3: at least the last change of the catalogue, which begins with the raise
//   - a read that shows tickets or parties: at least the last change of the keys of ticket codes, which begin with
//     the raise to level 3 and are touched by those to levels 4 to 7
//
// Answers with equal versions are equal, because whatever changes an answer raises its version.
//
// It declines a brief query whose answer takes more than briefSteps.
func (m *Machine) Query(q *cluster.Query) cluster.Answer {
	if m.declines(q) {
		return cluster.Answer{Declined: cluster.DeclinedLong}
	}

	switch q.Kind {
	case cluster.RegistryQuery:
		registry := m.Registry()
		return cluster.Answer{Version: m.registry.version, Result: cluster.AppendRegistry(nil, &registry)}
	case cluster.CatalogueQuery:
		catalogue := m.catalogue.view()
		return cluster.Answer{Version: m.catalogue.version, Result: cluster.AppendCatalogue(nil, &catalogue)}
	case cluster.IncidentsQuery:
		result := cluster.AppendIncidents(nil, m.Incidents(q.From))
		return cluster.Answer{Version: m.cluster.lastIncident(), Result: result}
	case cluster.RevocationsQuery:
		return cluster.Answer{Version: m.revocations.newest, Result: cluster.AppendRevocations(nil, m.Revocations())}
	case cluster.TicketQuery:
		version := max(m.catalogue.lastTouched(), m.catalogue.version, m.codes.version, m.contacts.changed)
		found := m.searchTickets(q.Search, m.pace)
		return cluster.Answer{Version: version, Result: cluster.AppendResults(nil, []dems.Result{found})}
	case cluster.ContactQuery, cluster.ContactListQuery:
		found, version := m.findContacts(q.Contacts)
		return cluster.Answer{Version: version, Result: cluster.AppendFoundContacts(nil, &found)}
	case cluster.OutboxQuery, cluster.OutboxListQuery:
		view, version := m.viewOutbox(q.Outbox)
		return cluster.Answer{Version: version, Result: cluster.Append(nil, &view, cluster.OutboxViewFields)}
	case cluster.GuestQuery:
		page, version := m.findGuests(q.Guests)
		return cluster.Answer{Version: version, Result: cluster.Append(nil, &page, cluster.GuestPageFields)}
	case cluster.DoorListQuery:
		list := m.doorList(q.Command.Event, m.pace)
		return cluster.Answer{Version: list.Version, Result: cluster.AppendDoorList(nil, &list)}
	}

	results := make([]dems.Result, 1)
	result := &results[0]
	var version uint64
	result.Code = m.check(&q.Command)
	if q.Kind != cluster.OperationQuery && q.Kind != cluster.ListQuery || q.Command.Op.Mutates() {
		result.Code = dems.MalformedRequest
	}
	if result.Code == dems.OK && !m.allows(&q.Command) {
		result.Code = dems.UpgradeRequired
	}
	if result.Code == dems.OK {
		result.Code = q.Command.Permit()
	}
	switch {
	case result.Code != dems.OK:
	case q.IsSchedulePage():
		version = max(m.readSchedulePage(q.Command.Customer, &q.Browse, result), m.codes.version)
	default:
		version = m.read(&q.Command, result)
	}

	// Before the cluster had the level or the event type that the command needs, it rejected the command. The current
	// answer differs from that one, so it needs a higher version.
	level := q.Command.Level()
	if feature.Has(level, feature.BoxOffice) {
		version = max(version, m.history.Raised)
	}
	if feature.Has(level, feature.Catalogue) {
		version = max(version, m.catalogue.version)
	}
	if feature.Has(level, feature.Tickets) {
		version = max(version, m.ticketsVersion())
	}
	return cluster.Answer{Version: version, Result: cluster.AppendResults(make([]byte, 0, usualAnswerBytes), results)}
}

// read executes a permitted read and returns the version of its answer.
func (m *Machine) read(command *dems.Command, result *dems.Result) uint64 {
	switch command.Op {
	case dems.ListEventAvailability:
		result.Type, result.TypeName = command.Event.Type, command.Event.TypeName
		result.Events = m.list(typeOf(command.Event))
		return m.catalogue.find(typeOf(command.Event)).version
	case dems.GetBookingSchedule:
		return max(m.readSchedule(command.Customer, result), m.codes.version)
	case dems.GetTicket:
		return m.readTicket(command, result)
	case dems.GetOrder:
		return max(m.readOrder(command, result), m.codes.version)
	case dems.GetBooking:
		return max(m.readBooking(command, result), m.codes.version)
	case dems.GetEvent, dems.ListBookings, dems.ListWaitlist, dems.PreviewRemoval:
		return m.readEvent(command, result)
	}
	result.Code = dems.MalformedRequest
	return 0
}

func (m *Machine) readBooking(command *dems.Command, result *dems.Result) uint64 {
	c := m.customer(command.Customer)
	version := m.customerVersion(command.Customer, c)
	e, code := m.findBooked(c, command.Event)
	result.Code = code
	if code != dems.OK {
		return version
	}

	result.Booking = e.key
	result.Customer = command.Customer
	result.Tickets = m.shownTickets(c, e)
	if feature.Has(m.Level(), feature.SplitParties) {
		version = max(version, e.scheduleVersion)
	}
	return version
}

func (m *Machine) readEvent(command *dems.Command, result *dems.Result) uint64 {
	state, e := m.find(command.Event)
	if e == nil {
		result.Code = dems.EventNotFound
		return state.membership(typeOf(command.Event))
	}
	if command.Op == dems.PreviewRemoval {
		_, result.Code = m.previewRemoval(command, e, result)
		return max(m.catalogue.lastTouched(), m.catalogue.version, m.now.version, m.ticketsVersion())
	}
	result.Event = e.view()
	switch after := command.After; {
	case command.Op == dems.ListWaitlist:
		result.Waits, result.Next = pageOf(m.waiters(e, after), after, command.Limit)
		return max(e.version, m.codes.version)
	case command.Op == dems.ListBookings && command.OnlyHeld:
		result.Seats, result.Next = pageOf(m.heldGuests(e, after), after, command.Limit)
	case command.Op == dems.ListBookings:
		result.Seats, result.Next = pageOf(m.guests(e, after), after, command.Limit)
	}
	if command.Op != dems.ListBookings {
		return e.version
	}

	result.Version = m.listVersion(e)
	if m.showsSplits(e) || feature.Has(m.Level(), feature.Seasons) {
		return max(e.version, m.codes.version) // covers the raises that have added fields to the guest list
	}
	return e.version
}

// listVersion returns the version that the guest list of e shows, or 0 for none. A read within a batch gets none if
// that batch has changed e, because a later command of the batch could change the list again under the same version.
func (m *Machine) listVersion(e *event) uint64 {
	isChanging := m.executing != 0 && e.version == m.index
	if isChanging || !feature.Has(m.Level(), feature.Seasons) {
		return 0
	}
	return e.version
}

// ticketsVersion is at least the index of the raise to level 4, and 0 before that.
func (s *state) ticketsVersion() uint64 {
	if !feature.Has(s.Level(), feature.Tickets) {
		return 0
	}
	return s.codes.version
}

// countOf returns how many events of a type all cities have.
func (m *Machine) countOf(eventType typeID) (count int) {
	for i := range m.states {
		if index := m.states[i].eventIndex(eventType); index != nil {
			count += index.byID.Len()
		}
	}
	return count
}

// list returns every city's events of a type in chronological order.
func (m *Machine) list(eventType typeID) []dems.EventView {
	events := make([]dems.EventView, 0, m.countOf(eventType))
	for e := range m.selected(selection{eventType: eventType}) {
		events = append(events, e.briefView())
	}
	return events
}
