package fsm

import (
	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
)

// The cost of an answer is counted in steps. A step is one element of the answer, and takes about a microsecond.
const (
	// briefSteps is the most that a query with Brief set may cost before it is declined. A page of the default size fits.
	briefSteps = 256
	// skippedPerStep is how many events a search or a removal passes over in the time of a step.
	skippedPerStep = 4
	// placesPerStep is how many places of a seat map are written in the time of a step.
	placesPerStep = 256
	// searchSteps stands for the cost of a search for tickets. It visits them all, so it always counts as long.
	searchSteps = 1 << 20
)

// Steps estimates how many microseconds Query takes for q. A query that is declined counts as 1. Steps itself is fast.
func (m *Machine) Steps(q *cluster.Query) int {
	if steps := m.stepsOfAnswer(q); !q.Brief || steps <= briefSteps {
		return steps
	}
	return 1
}

// declines reports whether q has Brief set, but would cost more than briefSteps. Nodes with the same state decline the
// same queries.
func (m *Machine) declines(q *cluster.Query) bool { return q.Brief && m.stepsOfAnswer(q) > briefSteps }

func (m *Machine) stepsOfAnswer(q *cluster.Query) int {
	switch q.Kind {
	case cluster.RevocationsQuery:
		return 1 + m.revocations.held.Len()
	case cluster.TicketQuery:
		return searchSteps
	case cluster.ContactQuery, cluster.ContactListQuery:
		return m.stepsOfContacts(q.Contacts)
	case cluster.OutboxQuery, cluster.OutboxListQuery:
		return m.stepsOfOutbox(q.Outbox)
	case cluster.DoorListQuery:
		return 1 + m.stepsOfDoorList(q.Command.Event)
	case cluster.OperationQuery, cluster.ListQuery:
		return 1 + m.stepsOfRead(q)
	}
	return 1
}

func (m *Machine) stepsOfRead(q *cluster.Query) int {
	command := &q.Command
	switch command.Op {
	case dems.GetBookingSchedule, dems.ListEventAvailability, dems.ListBookings, dems.ListWaitlist, dems.PreviewRemoval:
	default:
		return 0 // a booking and an order have at most dems.MaxSeats tickets
	}

	switch {
	case command.Permit() != dems.OK:
		return 0
	case q.IsSchedulePage():
		return m.customer(command.Customer).entriesOfPage(&q.Browse)
	case command.Op == dems.GetBookingSchedule:
		return m.customer(command.Customer).entries()
	case m.check(command) != dems.OK: // the city may be unknown
		return 0
	case command.Op == dems.ListEventAvailability:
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
	// The preview of a removal lists all guests, and may search the whole event index for targets.
	return int(e.booked()+e.held()+e.waiting()) + state.eventIndex(typeOf(e.key)).byID.Len()/skippedPerStep
}

// entries returns how many tickets, holds and waits a customer has. The receiver may be nil.
func (c *customer) entries() int {
	if c == nil {
		return 0
	}
	return c.bookings.Len() + c.holds().Len() + c.waits().Len()
}

// entriesOfPage returns an upper bound on the tickets, holds and waits that readSchedulePage visits for page. To stay
// fast, it stops counting beyond briefSteps, and returns the customer's total. The receiver may be nil.
func (c *customer) entriesOfPage(page *dems.Browse) (entries int) {
	if c == nil {
		return 0
	}

	// later counts the booked events in the months after that of page.After. Those are certain to follow it, so once
	// they exceed page.Limit, readSchedulePage reads no more months.
	first, later := startOf(page.After.Start()).month(), 0
	month, found := c.firstMonthFrom(first)
	for ; found && later <= page.Limit; month, found = c.firstMonthFrom(month + 1) {
		from, until := uint64(month)<<monthShift, uint64(month+1)<<monthShift
		entries += countBetween(&c.bookings, from, until) + countBetween(c.holds(), from, until) +
			countBetween(c.waits(), from, until)
		if entries > briefSteps {
			return c.entries()
		}

		if month > first {
			for range eventKeys(&c.bookings, from, until) {
				later++
			}
		}
	}
	return entries
}

func countBetween[V any](list *packed.Map[V], from, until uint64) int {
	return list.Rank(until) - list.Rank(from)
}
