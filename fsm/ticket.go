package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
)

// ticketIndex maps ticket numbers to events. It is not part of the state, but derived from the events. To
// save memory, it stores only the low 16 bits of an event's number. If those are 7, findTicket tries the
// events 7, 65,543, 131,079 and so on.
type ticketIndex struct{ events packed.Sparse }

// add records that the ticket with number belongs to e, and reports whether number is new.
func (x *ticketIndex) add(number uint64, e *event) bool {
	return !x.events.Set(number, uint16(e.number))
}

func (x *ticketIndex) remove(number uint64) { x.events.Delete(number) }

// findTicket returns a ticket as a group of its own, or false if there is none with that number.
func (m *Machine) findTicket(number uint64) (seatGroup, bool) {
	low, found := m.tickets.events.Get(number)
	for candidate := int(low); found && candidate < m.events.End(); candidate += 1 << 16 {
		if g, found := m.events.at(uint32(candidate)).ticket(number); found {
			return g, true
		}
	}
	return seatGroup{}, false
}

// ticket is findTicket within one event.
func (e *event) ticket(number uint64) (seatGroup, bool) {
	booking, found := e.bookings.Get(number)
	if !found {
		return seatGroup{}, false
	}
	return seatGroup{event: e, seat: booking, tickets: []uint64{number}}, true
}

// ticketView returns a ticket with its number, its type and its check-in.
func (e *event) ticketView(number uint64) dems.Ticket {
	ticket := dems.Ticket{Number: number, TicketType: e.typeOfTicket(number)}
	if scan, found := e.checkIns.Get(number); found {
		ticket.CheckedIn, ticket.Outside = instant(scan.time.Value()), scan.outside
	}
	return ticket
}

// appendTicketViews appends the tickets of a group with their numbers, check-ins and places. A hold has none.
func (g *seatGroup) appendTicketViews(views []dems.Ticket, places dems.PlaceList) []dems.Ticket {
	if g.isHeld() {
		return views
	}

	at := len(views)
	views = slices.Grow(views, len(g.tickets))
	for _, number := range g.tickets {
		views = append(views, g.event.ticketView(number))
	}
	for place := range places.All() {
		views[at].Place = place
		at++
	}
	return views
}

// answerWith puts the only ticket of g into result, without its code. scan is the check-in to show, or nil.
func (s *state) answerWith(result *dems.Result, g *seatGroup, scan *checkIn) {
	party := s.party(g.event, g.seat, 1)
	ticket := dems.Ticket{
		Number: g.tickets[0], Event: g.event.key, Customer: s.userOf(g.seat), Category: party.Category,
		OrderID: party.OrderID, Place: g.event.placeName(g.tickets[0]), TicketType: g.event.typeOfTicket(g.tickets[0]),
	}
	if scan != nil {
		ticket.CheckedIn = instant(scan.time.Value())
		ticket.By = scan.by
		ticket.Outside = scan.outside
	}
	result.Tickets = []dems.Ticket{ticket}
}

// namedTicket returns the ticket of a command. For a customer, the tickets of others do not exist.
func (m *Machine) namedTicket(command *dems.Command) (seatGroup, bool) {
	g, found := m.findTicket(command.Ticket)
	isHidden := found && command.By.IsCustomer() && command.By != m.userOf(g.seat)
	return g, found && !isHidden
}

// showTicket is like answerWith, but includes the ticket's code, for users who may see it.
func (s *state) showTicket(result *dems.Result, g *seatGroup) {
	s.answerWith(result, g, nil)
	view := g.event.ticketView(g.tickets[0])
	result.Tickets[0].CheckedIn, result.Tickets[0].Outside = view.CheckedIn, view.Outside
	s.codes.fillIn(result.Tickets)
}

// readTicket fills result with a ticket, and returns its version. The customer's version can serve for that, because a
// ticket number never passes to another customer.
func (m *Machine) readTicket(command *dems.Command, result *dems.Result) uint64 {
	g, found := m.namedTicket(command)
	if !found {
		result.Code = dems.UnknownTicket
		return m.catalogue.lastTouched()
	}

	m.showTicket(result, &g)
	return m.customers.at(m.customerOf(g.seat)).version
}

// operateCancelTicket checks in this order: existence and holder, paid, checked in.
func (m *Machine) operateCancelTicket(command *dems.Command, result *dems.Result) dems.Code {
	g, found := m.namedTicket(command)
	if !found || command.ChecksHolder() && command.Customer != m.userOf(g.seat) {
		return dems.UnknownTicket
	}

	groups := []seatGroup{g}
	if code := m.mayCancel(groups, command.By); code != dems.OK {
		return code
	}

	result.Outcome = dems.Cancelled
	m.answerWith(result, &g, nil)
	m.cancel(groups)
	return dems.OK
}

// replayWithoutHolder replays a cancellation whose first attempt was made before the raise. The front end has checked
// the holder itself then, and has sent command without its customer.
func (m *Machine) replayWithoutHolder(stored keyRecord, command *dems.Command, result *dems.Result) {
	sent := *command
	sent.Customer = dems.UserID{}

	var first dems.Result
	m.replay(stored, m.fingerprintOf(&sent), &first)
	if first.Replayed && !first.HasTicketOfOther(command.Customer) {
		*result = first
	}
}
