package fsm

import (
	"dems"
	"dems/cluster"
)

// The cost of an answer is counted in steps. A step is one element of the answer, and takes about a microsecond.
const (
	// briefSteps is the most that the answer to a brief query takes. A page of the default size fits.
	briefSteps = 256
	// skippedPerStep is how many events a search or a removal passes over in the time of a step.
	skippedPerStep = 4
)

// Steps returns about how many microseconds Query takes. It visits no element itself.
func (m *Machine) Steps(q *cluster.Query) int {
	if m.declines(q) {
		return 1
	}
	return m.stepsOfAnswer(q)
}

// declines reports whether a query is brief and its answer is not. Nodes with the same state decline the same.
func (m *Machine) declines(q *cluster.Query) bool { return q.Brief && m.stepsOfAnswer(q) > briefSteps }

func (m *Machine) stepsOfAnswer(q *cluster.Query) int {
	switch q.Kind {
	case cluster.RevocationsQuery:
		return 1 + m.revocations.held.Len()
	case cluster.OperationQuery, cluster.ListQuery:
		return 1 + m.stepsOfRead(&q.Command)
	}
	return 1
}

func (m *Machine) stepsOfRead(command *dems.Command) int {
	switch command.Op {
	case dems.GetBookingSchedule, dems.ListEventAvailability, dems.ListBookings, dems.ListWaitlist, dems.PreviewRemoval:
	default:
		return 0 // a booking and an order have at most dems.MaxSeats tickets
	}
	if m.check(command) != dems.OK || command.Permit() != dems.OK {
		return 0
	}

	switch command.Op {
	case dems.GetBookingSchedule:
		return m.customer(command.Customer).entries()
	case dems.ListEventAvailability:
		return m.countOf(typeOf(command.Event))
	}

	state, e := m.find(command.Event)
	switch {
	case e == nil:
		return 0
	case command.Op == dems.ListBookings:
		return min(command.Limit, int(e.booked()+e.held()))
	case command.Op == dems.ListWaitlist:
		return min(command.Limit, int(e.waiting()))
	}
	return int(e.booked()+e.held()+e.waiting()) + state.shelf(typeOf(e.key)).byID.Len()/skippedPerStep
}

// entries returns how many tickets, holds and waits a customer has. The receiver may be nil.
func (c *customer) entries() int {
	if c == nil {
		return 0
	}
	return c.bookings.Len() + c.holds().Len() + c.waits().Len()
}
