package fsm

import (
	"cmp"

	"dems"
	"dems/internal/feature"
)

// The rules are checked in this order, and the first that fails determines the error code: syntax (check), role, city and
// customer (Command.Permit), precondition, existence, self-service at a paid event (forbidsSelfService), category,
// duplicate, sales window, seats per customer, capacity, numbered seats, monthly limit.

// operate executes a command whose syntax was checked, and fills in result. The result of a rejected command has only a
// code, and perhaps the item or the ticket that it concerns.
//
// The rule for each write must do the following:
//
//   - Make all checks before it changes anything, so that a rejected command has no effect.
//   - Call forbidsSelfService if it books or cancels. Customers may not do either themselves at a paid event.
//   - Describe any seats that it takes in a seatRequest, and check that with validateSeats.
//   - Change an event only between openEvent and closeEvent, which keep the digest and the snapshots correct.
//   - Give the event the next lastRevision if it changes its capacity or details, so that If-Match detects the change.
//   - Finish with updateWaitlist if it can free seats, so that they go to the waiting list.
//
// A read (see Machine.read) must return a version that increases whenever its result changes. If its cost grows with
// the size of the state, estimate that cost in steps.go.
func (m *Machine) operate(command *dems.Command, result *dems.Result) {
	if command.Op.IsInternal() {
		result.Code = m.operateInternal(command, result)
		return
	}
	result.Code = command.Permit()
	if result.Code != dems.OK {
		return
	}
	switch command.Op {
	case dems.AddEvent:
		result.Code = m.operateAddEvent(command, result)
	case dems.RemoveEvent:
		result.Code = m.operateRemoveEvent(command, result)
	case dems.BookEvent:
		result.Code = m.operateBookEvent(command, result)
	case dems.CancelEvent:
		result.Code = m.operateCancelEvent(command, result)
	case dems.SwapEvent:
		result.Code = m.operateSwapEvent(command, result)
	case dems.HoldSeat:
		result.Code = m.operateHoldSeat(command, result)
	case dems.ReleaseHold:
		result.Code = m.operateReleaseHold(command, result)
	case dems.JoinWaitlist:
		result.Code = m.operateJoinWaitlist(command, result)
	case dems.LeaveWaitlist:
		result.Code = m.operateLeaveWaitlist(command, result)
	case dems.AddType:
		result.Code = m.operateAddType(command, result)
	case dems.PutOrder:
		result.Code = m.operatePutOrder(command, result)
	case dems.CancelOrder:
		result.Code = m.operateCancelOrder(command, result)
	case dems.CancelTicket:
		result.Code = m.operateCancelTicket(command, result)
	case dems.CheckIn:
		result.Code = m.operateCheckIn(command, result)
	case dems.UndoCheckIn:
		result.Code = m.operateUndoCheckIn(command, result)
	case dems.CheckOut:
		result.Code = m.operateCheckOut(command, result)
	case dems.ReplaceTicket:
		result.Code = m.operateReplaceTicket(command, result)
	case dems.ReseatTicket:
		result.Code = m.operateReseatTicket(command, result)
	case dems.SetTicketType:
		result.Code = m.operateSetTicketType(command, result)
	case dems.PutPlan:
		result.Code = m.operatePutPlan(command, result)
	case dems.RemovePlan:
		result.Code = m.operateRemovePlan(command, result)
	default:
		m.read(command, result)
	}
}

// meets reports whether an event meets a precondition. The receiver is nil if there is no event.
func (e *event) meets(p dems.Precondition) bool {
	if e == nil {
		return p.Holds(0)
	}
	return p.Holds(e.revision)
}

// hasVersion reports whether the event's guest list has the given version, or version is 0, which means that the
// command specifies none. The receiver is nil if there is no event.
//
// A manager who has saved the guest list passes its version, to archive the event only if the list is unchanged.
// If-Match cannot do that, because it checks the event's revision, which sales do not change.
func (e *event) hasVersion(version uint64) bool {
	return version == 0 || e != nil && e.version == version
}

func (m *Machine) operateAddEvent(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	if !e.meets(command.If) {
		return dems.PreconditionFailed
	}

	former := e
	if e == nil {
		former = &event{}
	}

	next := former.with(command)
	plan, code := m.planFor(command, former, &next)
	if code != dems.OK {
		return code
	}

	offSale := m.resolveCapacity(command, former, plan, &next)
	patch, code := m.moveCloses(command, former, &next)
	if code = cmp.Or(next.check(command.Event.ID), code); code != dems.OK {
		return code
	}

	nextSeating, code, places := former.seatingFor(plan, next.values().Blocked)
	if code != dems.OK {
		result.Party.Places = atFault(places)
		return code
	}

	regrouped, canBeListed := m.regroupedBy(former, nextSeating)
	if !canBeListed { // the affected orders have more seats than one change may list
		result.Party.Places = regrouped[0].placeNames()
		return dems.PlaceInUse
	}

	quotas, haveRoom := former.quotasFor(next.categories())
	switch {
	case e == nil:
		e, result.Outcome = m.addEvent(state, command.Event), dems.Created
	case next.capacity < e.booked()+e.held() || !haveRoom:
		return dems.CapacityBelowBooked
	default:
		m.noteRescheduling(e, &next)
		m.cancelUnfitWaits(e, &event{attributes: next, quotas: quotas, seating: nextSeating})
		e, result.Outcome = m.openEvent(state, e), dems.Updated
	}

	if feature.Has(m.Level(), feature.BoxOffice) {
		m.lastRevision++
		next.revision = m.lastRevision
	}
	e.quotas = quotas
	m.setSeating(state, e, nextSeating)
	m.setAttributes(state, e, next)
	m.closeEvent(state, e)

	m.regroup(e, regrouped)
	m.limitOffers(e)
	m.updateWaitlist(e)
	m.pending.patch = patch
	result.Event = e.view()
	result.Count = offSale
	return dems.OK
}

// noteRescheduling checks whether next changes the dates, the times or the venue of e. If so, it adds their previous
// values and the customers who have seats or wait for them to the pending fact.
func (m *Machine) noteRescheduling(e *event, next *attributes) {
	before := e.appointment()
	if !feature.Has(m.Level(), feature.Catalogue) || before == next.appointment() {
		return
	}

	m.pending.before = new(before)
	for number := range m.holdersOf(e) {
		m.pending.holders = append(m.pending.holders, m.customers.at(number).id)
	}
	if feature.Has(m.Level(), feature.WaitingListMail) {
		for _, w := range e.waits.All() {
			m.pending.waitlist = append(m.pending.waitlist, m.userOf(w.seat()))
		}
	}
}
