package fsm

import (
	"cmp"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// A ticket is unused, inside or outside:
//
//	unused ── checkIn ──► inside ── checkOut ──► outside ── checkIn ──► inside
//
// undoCheckIn, and a move to another event, make it unused again.
//
// The scans of a door that was offline arrive late, and in no order with those of other doors. From level 11 on, the
// latest scan decides whether a guest is inside, and not the one that arrives last. See isOvertaken.

// checkIn is the first scan that let a ticket in.
type checkIn struct {
	time    packed.Uint48 // in Unix milliseconds; see timeOfScan
	passed  packed.Uint48 // when the guest last left or returned; 0 until then, and below level 11
	outside bool
	by      dems.UserID
}

func (c checkIn) hash(e *event, number uint64) hash {
	h := hashOf(checkInSeed, e.tag, number, c.time.Value(), userTag(c.by))
	if passed := c.passed.Value(); passed != 0 {
		h = hashOf(checkInSeed, h.Hi, h.Lo, passed)
	}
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
	scanned := cmp.Or(command.ScannedAt, command.PassedAt)
	if scanned.IsZero() {
		return received
	}
	earliest := milliseconds(command.Time.Add(-dems.MaxScanAge))
	return min(max(milliseconds(scanned), earliest), received)
}

// timeOfPassage returns when the guest of command, a check-in or a check-out, passed the door. A time in the future or
// beyond dems.MaxScanAge suggests a wrong clock, so such a scan counts as made on arrival, like one without a time.
func timeOfPassage(command *dems.Command) uint64 {
	passed := command.PassedAt
	if passed.IsZero() && command.Op == dems.CheckIn {
		passed = command.ScannedAt
	}
	if command.Time.Before(passed) || passed.Before(command.Time.Add(-dems.MaxScanAge)) {
		passed = command.Time
	}
	return milliseconds(passed)
}

// isOvertaken reports whether the guest of scan has left or returned, or the day of e has ended, since the passage that
// command reports. The command then must not change whether the guest is inside.
func (e *event) isOvertaken(scan checkIn, command *dems.Command) bool {
	// A front end whose clock was ahead may have stored a time in the future. That must not overtake live scans, or a
	// ticket would stay outside and admit any number of guests.
	latest := min(max(scan.passed.Value(), e.dayEnded.Value()), milliseconds(command.Time))
	return timeOfPassage(command)+uint64(dems.ScanTolerance.Milliseconds()) < latest
}

// notePassage records in scan when its guest has left or returned by command.
func (m *Machine) notePassage(scan *checkIn, command *dems.Command) {
	// A scanner that names the check-in but no time may be sending a check-out of any age. The time of its arrival would
	// overtake the return that the same scanner sends next.
	isUndated := command.Op == dems.CheckOut && !command.ScannedAt.IsZero() && command.PassedAt.IsZero()
	if !isUndated && feature.Has(m.Level(), feature.OrderedScans) {
		scan.passed = packed.NewUint48(timeOfPassage(command))
	}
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
		scan.outside = g.event.isOvertaken(scan, command) // the day has ended since
	case !scan.outside && command.PassedAt.IsZero():
		m.answerWith(result, &g, &scan)
		return dems.AlreadyCheckedIn
	case g.event.isOvertaken(scan, command):
		// The guest did return, so the scanner has no conflict to report. But a later scan says where they are now.
		result.Again = true
	default:
		// With PassedAt, the ticket may still be inside, because the door by which its guest left is offline.
		scan.outside, result.Again = false, true
		m.notePassage(&scan, command)
	}

	m.setCheckIn(&g, &scan)
	result.Outcome = dems.CheckedIn
	m.answerWith(result, &g, &scan)
	return dems.OK
}

func (m *Machine) operateCheckOut(command *dems.Command, result *dems.Result) dems.Code {
	if command.All {
		return m.checkOutAll(command, result)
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
	if g.event.isOvertaken(scan, command) { // the guest has returned since
		m.answerWith(result, &g, &scan)
		return dems.OtherCheckIn
	}

	scan.outside = true
	m.notePassage(&scan, command)
	m.setCheckIn(&g, &scan)
	result.Outcome = dems.CheckedOut
	m.answerWith(result, &g, &scan)
	return dems.OK
}

func (m *Machine) checkOutAll(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	// The time is stored even if nobody is inside, because every check-in may still be waiting at an offline door.
	if feature.Has(m.Level(), feature.OrderedScans) {
		e = m.openEvent(state, e)
		e.dayEnded = packed.NewUint48(milliseconds(command.Time))
		m.closeEvent(state, e)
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
