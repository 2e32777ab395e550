package fsm

import (
	"dems"
	"dems/internal/feature"
)

// The rules are checked in this order, and the first that fails gives the answer: syntax
// (check), role, city, customer, precondition, existence, duplicate, sales window, capacity,
// monthly limit.

// operate executes an operation whose syntax was checked. It fills result in; a refusal has only a
// code.
func (m *Machine) operate(command *dems.Command, result *dems.Result) {
	if result.Code = permit(command); result.Code != dems.OK {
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
	default:
		m.read(command, result)
	}
}

// permit checks role, city and customer. It refuses whatever no permission allows.
func permit(command *dems.Command) dems.Code {
	by := command.By

	switch command.Op.Describe().Permission {
	case dems.CustomerOrManager:
		if by.IsManager() || by == command.Customer {
			return dems.OK
		}
		return dems.ForbiddenCustomer
	case dems.AnyManager:
		if by.IsManager() {
			return dems.OK
		}
	case dems.ManagerOfCity:
		if by.IsManager() && by.City == command.Event.ID.City {
			return dems.OK
		}
		if by.IsManager() {
			return dems.ForbiddenCity
		}
	}
	return dems.ForbiddenRole
}

// meets reports whether an event meets a precondition. The receiver is nil if there is no event.
func (e *event) meets(p dems.Precondition) bool {
	if e == nil {
		return p.Holds(0)
	}
	return p.Holds(e.revision)
}

func (m *Machine) operateAddEvent(command *dems.Command, result *dems.Result) dems.Code {
	state, e := m.find(command.Event)
	if !e.meets(command.If) {
		return dems.PreconditionFailed
	}

	var next attributes
	if e != nil {
		next = e.attributes
	}
	next = next.with(command)
	if code := next.check(command.Event.ID); code != dems.OK {
		return code
	}

	switch {
	case e == nil:
		e, result.Outcome = m.addEvent(state, command.Event), dems.Created
	case next.capacity < e.booked()+e.held():
		return dems.CapacityBelowBooked
	default:
		m.announce(e, &next)
		e, result.Outcome = m.openEvent(state, e), dems.Updated
	}

	if feature.Has(m.Level(), feature.BoxOffice) {
		m.lastRevision++
		next.revision = m.lastRevision
	}
	m.setAttributes(state, e, next)
	m.closeEvent(state, e)

	result.Event = m.settle(state, e).view()
	return dems.OK
}

// announce notes the former values and the holders for the next fact, if new attributes change the dates,
// the times or the venue of an event.
func (m *Machine) announce(e *event, next *attributes) {
	before := e.appointment()
	if !feature.Has(m.Level(), feature.Catalogue) || before == next.appointment() {
		return
	}

	m.before = new(before)
	for number := range e.holders() {
		m.holders = append(m.holders, m.customers.at(number).id)
	}
}

func (m *Machine) operateBookEvent(command *dems.Command, result *dems.Result) dems.Code {
	if code := m.bookFor(command, m.customer(command.Customer), nil); code != dems.OK {
		return code
	}
	result.Outcome, result.Booking, result.Customer = dems.Booked, command.Event, command.Customer
	return dems.OK
}

// bookFor books the event of a command if the rules allow it, as if the booking of except were
// cancelled. A live hold becomes the booking, whatever the window, the capacity and the limit.
func (m *Machine) bookFor(command *dems.Command, c *customer, except *event) dems.Code {
	state, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	switch c.seated(e) {
	case dems.AlreadyBooked:
		return dems.AlreadyBooked

	case dems.AlreadyHeld:
		h, _ := c.hold(e)
		e = m.unhold(state, e, h)

	default:
		if code := m.seatable(command, e, c, except); code != dems.OK {
			return code
		}
	}

	m.book(state, e, m.enrol(command.Customer, c))
	return dems.OK
}

// seated returns AlreadyBooked or AlreadyHeld if the customer has a seat of an event, and OK
// otherwise. The receiver may be nil.
func (c *customer) seated(e *event) dems.Code {
	if _, booked := c.booking(e); booked {
		return dems.AlreadyBooked
	}
	if _, held := c.hold(e); held {
		return dems.AlreadyHeld
	}
	return dems.OK
}

// seatable checks sales window, capacity and monthly limit, as if the booking of except were
// cancelled. The window does not bind managers.
func (m *Machine) seatable(command *dems.Command, e *event, c *customer, except *event) dems.Code {
	switch {
	case !command.By.IsManager() && !e.onSale(m.now.atLeast):
		return dems.SalesClosed
	case e.full():
		return dems.EventFull
	case !m.withinLimit(command.Customer, c, e, except):
		return dems.MonthlyLimit
	}
	return dems.OK
}

func (m *Machine) operateCancelEvent(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	e, code := m.findBooked(c, command.Event)
	if code != dems.OK {
		return code
	}

	number, _ := c.booking(e)
	m.unbook(m.city(e.key.ID.City), e, number, c.number)
	result.Outcome, result.Booking, result.Customer = dems.Cancelled, e.key, command.Customer
	return dems.OK
}

// findBooked returns an event that a customer has booked. Without a type it is the one with that event
// ID. The customer may be nil.
func (m *Machine) findBooked(c *customer, key dems.EventKey) (found *event, code dems.Code) {
	state := m.city(key.ID.City)
	shelves := state.shelves
	if key.Type != 0 {
		shelves = []*shelf{state.shelf(typeOf(key))}
	}

	for _, on := range shelves {
		e := m.findOn(on, key.ID)
		if _, booked := c.booking(e); !booked {
			continue
		}
		if found != nil {
			return nil, dems.AmbiguousEventType
		}
		found = e
	}

	if found == nil {
		return nil, dems.NotBooked
	}
	return found, dems.OK
}

// operateSwapEvent checks in this order: not booked, same event, existence, duplicate, sales window,
// capacity, monthly limit.
func (m *Machine) operateSwapEvent(command *dems.Command, result *dems.Result) dems.Code {
	user, c := command.Customer, m.customer(command.Customer)
	state, old := m.find(command.OldEvent)
	number, held := c.booking(old)
	switch {
	case !held:
		return dems.NotBooked
	case command.Event == command.OldEvent:
		return dems.SameEvent
	}

	if code := m.bookFor(command, c, old); code != dems.OK {
		return code
	}

	m.unbook(state, old, number, c.number)
	result.Outcome, result.Booking, result.Old, result.Customer = dems.Swapped, command.Event, command.OldEvent, user
	return dems.OK
}
