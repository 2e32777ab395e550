package fsm

import (
	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// A ticket is unused, inside or outside:
//
//	unused ── checkIn ──► inside ── checkOut ──► outside ── checkIn ──► inside
//
// undoCheckIn, and a move to another event, make it unused again.

// checkIn is the first scan that let a ticket in.
type checkIn struct {
	time    packed.Uint48 // in Unix milliseconds; see timeOfScan
	outside bool
	by      dems.UserID
}

func (c checkIn) hash(e *event, number uint64) hash {
	h := hashOf(checkInSeed, e.tag, number, c.time.Value(), userTag(c.by))
	if c.outside {
		return hashOf(checkInSeed, h.Hi, h.Lo)
	}
	return h
}

// isCheckedIn reports whether a ticket is used: inside or outside.
func (e *event) isCheckedIn(number uint64) bool {
	_, found := e.checkIns.Get(number)
	return found
}

// used returns how many tickets of the group are checked in.
func (g *seatGroup) used() (count uint32) {
	for _, number := range g.tickets {
		if g.event.isCheckedIn(number) {
			count++
		}
	}
	return count
}

// scannedTicket returns the ticket that command specifies by its number or its code. It checks in this order: the event
// exists, the ticket exists, the ticket is for that event.
func (m *Machine) scannedTicket(command *dems.Command, result *dems.Result) (seatGroup, dems.Code) {
	_, e := m.find(command.Event)
	if e == nil {
		return seatGroup{}, dems.EventNotFound
	}

	number := command.Ticket
	if number == 0 {
		number = m.codes.ticketOf(command.Code)
	}
	g, found := m.findTicket(number)
	switch {
	case !found:
		return seatGroup{}, dems.UnknownTicket
	case g.event == e:
		return g, dems.OK
	case feature.Has(m.Level(), feature.Tickets):
		// The result tells the door staff which event the ticket is for.
		result.Booking = g.event.key
	}
	return seatGroup{}, dems.WrongEvent
}

// timeOfScan returns the time at which the guest of command, a check-in, was admitted. A scanner that was offline says
// when that was. Its clock may be wrong, so the time is clamped to the dems.MaxScanAge before command.Time. Rejecting
// the check-in instead would leave a used ticket valid.
func timeOfScan(command *dems.Command) uint64 {
	received := milliseconds(command.Time)
	if command.ScannedAt.IsZero() {
		return received
	}
	earliest := milliseconds(command.Time.Add(-dems.MaxScanAge))
	return min(max(milliseconds(command.ScannedAt), earliest), received)
}

// isMeantBy reports whether command, a check-out or an undo, refers to the check-in c. A scanner that was offline sends
// such a command late, and puts the time of the check-in that it means into ScannedAt. Meanwhile, another door may have
// undone that check-in and admitted the guest again, and the late command must not change the new one.
func (c checkIn) isMeantBy(command *dems.Command) bool {
	return command.ScannedAt.IsZero() || milliseconds(command.ScannedAt) == c.time.Value()
}

func (m *Machine) operateCheckIn(command *dems.Command, result *dems.Result) dems.Code {
	g, code := m.scannedTicket(command, result)
	if code != dems.OK {
		return code
	}

	scan, isUsed := g.event.checkIns.Get(g.tickets[0])
	switch {
	case !isUsed:
		scan = checkIn{time: packed.NewUint48(timeOfScan(command)), by: command.By}
	case scan.outside:
		scan.outside, result.Again = false, true
	default:
		m.answerWith(result, &g, &scan)
		return dems.AlreadyCheckedIn
	}

	m.setCheckIn(&g, &scan)
	result.Outcome = dems.CheckedIn
	m.answerWith(result, &g, &scan)
	return dems.OK
}

func (m *Machine) operateCheckOut(command *dems.Command, result *dems.Result) dems.Code {
	if command.All {
		return m.checkOutAll(command.Event, result)
	}

	g, code := m.scannedTicket(command, result)
	if code != dems.OK {
		return code
	}
	scan, isUsed := g.event.checkIns.Get(g.tickets[0])
	if isUsed && !scan.isMeantBy(command) {
		m.answerWith(result, &g, &scan)
		return dems.OtherCheckIn
	}
	if !isUsed || scan.outside {
		return dems.NotInside
	}

	scan.outside = true
	m.setCheckIn(&g, &scan)
	result.Outcome = dems.CheckedOut
	m.answerWith(result, &g, &scan)
	return dems.OK
}

func (m *Machine) checkOutAll(key dems.EventKey, result *dems.Result) dems.Code {
	_, e := m.find(key)
	if e == nil {
		return dems.EventNotFound
	}

	count := e.checkIns.Len() - int(e.outside)
	inside := make([]uint64, 0, count)
	for number, scan := range e.checkIns.All() {
		if len(inside) == count {
			break
		}
		if !scan.outside {
			inside = append(inside, number)
		}
	}

	for _, number := range inside {
		g, found := e.ticket(number)
		if !found {
			m.fail("%s has a check-in of %d, which is no ticket", e.key, number)
			break
		}
		scan, _ := e.checkIns.Get(number)
		scan.outside = true
		m.setCheckIn(&g, &scan)
	}

	result.Outcome, result.Count = dems.CheckedOut, uint32(count)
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

	g, found := e.ticket(command.Ticket)
	if !found {
		m.fail("%s has a check-in of %d, which is no ticket", e.key, command.Ticket)
		return dems.NotCheckedIn
	}
	if scan, _ := e.checkIns.Get(command.Ticket); !scan.isMeantBy(command) {
		m.answerWith(result, &g, &scan)
		return dems.OtherCheckIn
	}

	m.setCheckIn(&g, nil)
	result.Outcome = dems.Undone
	m.answerWith(result, &g, nil)
	return dems.OK
}

// setCheckIn replaces the check-in of the only ticket in g with scan. A nil scan makes the ticket unused.
func (m *Machine) setCheckIn(g *seatGroup, scan *checkIn) {
	state, number := m.city(g.event.key.ID.City), g.tickets[0]
	e := m.openEvent(state, g.event)
	e.dropCheckIn(state, number)
	if scan != nil {
		e.addCheckIn(number, *scan)
		state.sum.add(scan.hash(e, number))
	}
	m.closeEvent(state, e)
	m.touchCustomer(m.customerOf(g.seat))
}

func (e *event) addCheckIn(number uint64, scan checkIn) {
	e.checkIns.Set(number, scan)
	if scan.outside {
		e.outside++
	}
}

// dropCheckIn removes the check-in of a ticket from an open event, if there is one.
func (e *event) dropCheckIn(state *cityState, number uint64) {
	scan, found := e.checkIns.Delete(number)
	if found {
		state.sum.remove(scan.hash(e, number))
	}
	if scan.outside {
		e.outside--
	}
}
