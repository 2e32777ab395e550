package fsm

import (
	"dems"
	"dems/internal/feature"
)

// The rules are checked in this order, and the first that fails gives the answer: syntax
// (Cities.Check), role, city, customer, precondition, existence, duplicate, sales window, capacity,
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
	if code := next.check(); code != dems.OK {
		return code
	}

	switch {
	case e == nil:
		e, result.Outcome = m.addEvent(state, command.Event), dems.Created
	case next.capacity < e.booked()+e.held():
		return dems.CapacityBelowBooked
	default:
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

func (m *Machine) operateBookEvent(command *dems.Command, result *dems.Result) dems.Code {
	if code := m.bookFor(command, m.customer(command.Customer), dems.EventKey{}); code != dems.OK {
		return code
	}
	result.Outcome, result.Booking, result.Customer = dems.Booked, command.Event, command.Customer
	return dems.OK
}

// bookFor books the event of a command if the rules allow it, as if the booking of except were
// cancelled. A live hold becomes the booking, whatever the window, the capacity and the limit.
func (m *Machine) bookFor(command *dems.Command, c *customer, except dems.EventKey) dems.Code {
	state, e := m.find(command.Event)
	if e == nil {
		return dems.EventNotFound
	}

	switch c.seated(e.key) {
	case dems.AlreadyBooked:
		return dems.AlreadyBooked

	case dems.AlreadyHeld:
		h, _ := c.hold(e.key)
		e = m.unhold(state, e, h)
		c = m.customer(command.Customer)

	default:
		if code := m.seatable(command, e, c, except); code != dems.OK {
			return code
		}
	}

	m.book(state, e, command.Customer, c)
	return dems.OK
}

// seated returns AlreadyBooked or AlreadyHeld if the customer has a seat of an event, and OK
// otherwise. The receiver may be nil.
func (c *customer) seated(key dems.EventKey) dems.Code {
	if _, booked := c.number(key); booked {
		return dems.AlreadyBooked
	}
	if _, held := c.hold(key); held {
		return dems.AlreadyHeld
	}
	return dems.OK
}

// seatable checks sales window, capacity and monthly limit, as if the booking of except were
// cancelled. The window does not bind managers.
func (m *Machine) seatable(command *dems.Command, e *event, c *customer, except dems.EventKey) dems.Code {
	switch {
	case !command.By.IsManager() && !e.onSale(m.now.atLeast):
		return dems.SalesClosed
	case e.full():
		return dems.EventFull
	case !c.withinLimit(command.Customer, e.key, except):
		return dems.MonthlyLimit
	}
	return dems.OK
}

func (m *Machine) operateCancelEvent(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	key, number, code := c.find(command.Event)
	if code != dems.OK {
		return code
	}
	m.unbook(key, number, command.Customer, c)
	result.Outcome, result.Booking, result.Customer = dems.Cancelled, key, command.Customer
	return dems.OK
}

// find returns the event that a customer has booked, with its type, and the number of the booking.
// Without a type it is the one with that event ID. The receiver may be nil.
func (c *customer) find(key dems.EventKey) (dems.EventKey, uint64, dems.Code) {
	if key.Type == 0 {
		held := 0
		for _, eventType := range dems.EventTypes {
			candidate := dems.EventKey{Type: eventType, ID: key.ID}
			if _, found := c.number(candidate); found {
				key = candidate
				held++
			}
		}
		if held > 1 {
			return key, 0, dems.AmbiguousEventType
		}
	}
	number, held := c.number(key)
	if !held {
		return key, 0, dems.NotBooked
	}
	return key, number, dems.OK
}

// operateSwapEvent checks in this order: not booked, same event, existence, duplicate, sales window,
// capacity, monthly limit.
func (m *Machine) operateSwapEvent(command *dems.Command, result *dems.Result) dems.Code {
	user, c := command.Customer, m.customer(command.Customer)
	number, held := c.number(command.OldEvent)
	switch {
	case !held:
		return dems.NotBooked
	case command.Event == command.OldEvent:
		return dems.SameEvent
	}

	if code := m.bookFor(command, c, command.OldEvent); code != dems.OK {
		return code
	}

	m.unbook(command.OldEvent, number, user, m.customer(user))
	result.Outcome, result.Booking, result.Old, result.Customer = dems.Swapped, command.Event, command.OldEvent, user
	return dems.OK
}
