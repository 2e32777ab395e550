package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// ticketIndex finds the event of a ticket. It is not part of the state: it follows from the events. To
// stay small it has only the low 16 bits of each event's number, so a search tries one of every 65,536.
type ticketIndex struct{ events packed.Sparse }

// add reports whether the number is new.
func (x *ticketIndex) add(number uint64, e *event) bool {
	return !x.events.Set(number, uint16(e.number))
}

func (x *ticketIndex) remove(number uint64) { x.events.Delete(number) }

// findTicket returns a ticket as a lot of its own, or false if there is none with that number.
func (m *Machine) findTicket(number uint64) (lot, bool) {
	low, found := m.tickets.events.Get(number)
	for candidate := int(low); found && candidate < m.events.End(); candidate += 1 << 16 {
		if l, found := m.events.at(uint32(candidate)).ticket(number); found {
			return l, true
		}
	}
	return lot{}, false
}

// ticket is findTicket within one event.
func (e *event) ticket(number uint64) (lot, bool) {
	booking, found := e.bookings.Get(number)
	if !found {
		return lot{}, false
	}
	return lot{event: e, seat: booking, tickets: []uint64{number}}, true
}

// ticketView returns a ticket with its number, its type and its check-in.
func (e *event) ticketView(number uint64) dems.Ticket {
	ticket := dems.Ticket{Number: number, TicketType: e.typeOfTicket(number)}
	if scan, found := e.checkIns.Get(number); found {
		ticket.CheckedIn, ticket.Outside = instant(scan.time.Value()), scan.outside
	}
	return ticket
}

// appendTicketViews appends the tickets of a lot with their numbers, check-ins and places. A hold has none.
func (l *lot) appendTicketViews(views []dems.Ticket, places dems.PlaceList) []dems.Ticket {
	if l.isHeld() {
		return views
	}

	at := len(views)
	views = slices.Grow(views, len(l.tickets))
	for _, number := range l.tickets {
		views = append(views, l.event.ticketView(number))
	}
	for place := range places.All() {
		views[at].Place = place
		at++
	}
	return views
}

// answerWith makes a lot of one ticket the answer of an operation, without its code.
func (s *state) answerWith(result *dems.Result, l *lot, scan *checkIn) {
	party := s.party(l.event, l.seat, 1)
	ticket := dems.Ticket{
		Number: l.tickets[0], Event: l.event.key, Customer: s.userOf(l.seat), Category: party.Category,
		OrderID: party.OrderID, Place: l.event.placeName(l.tickets[0]), TicketType: l.event.typeOfTicket(l.tickets[0]),
	}
	if scan != nil {
		ticket.CheckedIn, ticket.By, ticket.Outside = instant(scan.time.Value()), scan.by, scan.outside
	}
	result.Tickets = []dems.Ticket{ticket}
}

// namedTicket returns the ticket of a command. For a customer, the tickets of others do not exist.
func (m *Machine) namedTicket(command *dems.Command) (lot, bool) {
	l, found := m.findTicket(command.Ticket)
	isHidden := found && command.By.IsCustomer() && command.By != m.userOf(l.seat)
	return l, found && !isHidden
}

// showTicket is answerWith for those who may see the code.
func (s *state) showTicket(result *dems.Result, l *lot) {
	s.answerWith(result, l, nil)
	view := l.event.ticketView(l.tickets[0])
	result.Tickets[0].CheckedIn, result.Tickets[0].Outside = view.CheckedIn, view.Outside
	s.codes.fillIn(result.Tickets)
}

// readTicket fills a ticket in and returns its version. A number never has another customer.
func (m *Machine) readTicket(command *dems.Command, result *dems.Result) uint64 {
	l, found := m.namedTicket(command)
	if !found {
		result.Code = dems.UnknownTicket
		return m.catalogue.lastTouched()
	}

	m.showTicket(result, &l)
	return m.customers.at(m.customerOf(l.seat)).version
}

// operateCancelTicket checks in this order: existence, paid, checked in.
func (m *Machine) operateCancelTicket(command *dems.Command, result *dems.Result) dems.Code {
	l, found := m.namedTicket(command)
	if !found {
		return dems.UnknownTicket
	}

	lots := []lot{l}
	if code := m.mayCancel(lots, command.By); code != dems.OK {
		return code
	}

	result.Outcome = dems.Cancelled
	m.answerWith(result, &l, nil)
	m.cancel(lots)
	return dems.OK
}
