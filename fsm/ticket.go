package fsm

import (
	"slices"
	"time"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/planted"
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

// checkIn is the scan that let a ticket in.
type checkIn struct {
	time uint64 // of the command, in Unix milliseconds
	by   dems.UserID
}

func (c checkIn) hash(e *event, number uint64) hash {
	return hashOf(checkInSeed, e.tag, number, c.time, userTag(c.by))
}

func (e *event) isCheckedIn(number uint64) bool {
	_, found := e.checkIns.Get(number)
	return found
}

// checkedInAt returns when a ticket was checked in, or the zero time.
func (e *event) checkedInAt(number uint64) time.Time {
	if scan, found := e.checkIns.Get(number); found {
		return instant(scan.time)
	}
	return time.Time{}
}

// appendTicketViews appends the tickets of a lot with their numbers and check-ins. A hold has none.
func (l *lot) appendTicketViews(views []dems.Ticket) []dems.Ticket {
	views = slices.Grow(views, len(l.tickets))
	for _, number := range l.tickets {
		views = append(views, dems.Ticket{Number: number, CheckedIn: l.event.checkedInAt(number)})
	}
	return views
}

// answerWith makes a lot of one ticket the answer of an operation. Facts keep the answer, so it has no code.
func (s *state) answerWith(result *dems.Result, l *lot, scan *checkIn) {
	party := s.party(l.event, l.seat, 1)
	ticket := dems.Ticket{
		Number: l.tickets[0], Event: l.event.key, Customer: s.userOf(l.seat), Category: party.Category,
		OrderID: party.OrderID,
	}
	if scan != nil {
		ticket.CheckedIn, ticket.By = instant(scan.time), scan.by
	}
	result.Tickets = []dems.Ticket{ticket}
}

// operateCancelTicket checks in this order: existence, paid, checked in. For a customer, the tickets of
// others do not exist.
func (m *Machine) operateCancelTicket(command *dems.Command, result *dems.Result) dems.Code {
	l, found := m.findTicket(command.Ticket)
	isHidden := found && command.By.IsCustomer() && command.By != m.userOf(l.seat)
	if !found || isHidden {
		return dems.UnknownTicket
	}

	lots := []lot{l}
	if code := mayCancel(lots, command.By); code != dems.OK {
		return code
	}

	result.Outcome = dems.Cancelled
	m.answerWith(result, &l, nil)
	m.cancel(lots)
	return dems.OK
}

// operateCheckIn checks in this order: existence of the event, of the ticket, its event, checked in.
func (m *Machine) operateCheckIn(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	number := m.codes.ticketOf(command.Code)
	l, found := m.findTicket(number)
	switch {
	case !found:
		return dems.UnknownTicket
	case l.event != e:
		return dems.WrongEvent
	}

	earlier, found := e.checkIns.Get(number)
	if planted.Has(planted.SecondScan) {
		found = found && earlier.by == command.By
	}
	if found {
		m.answerWith(result, &l, &earlier)
		return dems.AlreadyCheckedIn
	}

	scan := &checkIn{time: milliseconds(command.Time), by: command.By}
	m.setCheckIn(&l, scan)
	result.Outcome = dems.CheckedIn
	m.answerWith(result, &l, scan)
	return dems.OK
}

func (m *Machine) operateUndoCheckIn(command *dems.Command, result *dems.Result) dems.Code {
	_, e := m.find(command.Event)
	switch {
	case e == nil:
		return dems.EventNotFound
	case !e.isCheckedIn(command.Ticket):
		return dems.NotCheckedIn
	}

	l, found := e.ticket(command.Ticket)
	if !found {
		m.fail("%s has a check-in of %d, which is no ticket", e.key, command.Ticket)
		return dems.NotCheckedIn
	}

	m.setCheckIn(&l, nil)
	result.Outcome = dems.Undone
	m.answerWith(result, &l, nil)
	return dems.OK
}

// setCheckIn checks a lot of one ticket in, or undoes that for nil.
func (m *Machine) setCheckIn(l *lot, scan *checkIn) {
	state, number := m.city(l.event.key.ID.City), l.tickets[0]
	e := m.openEvent(state, l.event)

	if former, found := e.checkIns.Delete(number); found {
		state.sum.remove(former.hash(e, number))
	}
	if scan != nil {
		e.checkIns.Set(number, *scan)
		state.sum.add(scan.hash(e, number))
	}

	m.closeEvent(state, e)
	m.touchCustomer(m.customerOf(l.seat))
}
