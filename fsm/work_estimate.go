package fsm

import "dems"

// A node treats a command that runs for too long as a hang. Some commands rightly take long on a large state, such as
// the removal of a big event. So the machine announces such work in advance, and the node allows more time for it.

// TraceReach sets the callback announce. Before any work that can visit many records, Apply calls it with an estimate
// of their number. That can happen several times in one command. Not every scan is announced: ticketToExchange, for
// example, visits the tickets of one event without a call.
//
// TraceReach stores the callback without locking, so it must not be called concurrently with any other method of m.
func (m *Machine) TraceReach(announce func(records int)) { m.traceWork = announce }

// reportWork passes records, an estimate of how many records are about to be visited, to the callback of TraceReach.
func (m *Machine) reportWork(records int) {
	if m.traceWork != nil {
		m.traceWork(records)
	}
}

// reportWorkOf reports the records that command itself can visit. The caller has checked the command's syntax.
func (m *Machine) reportWorkOf(command *dems.Command) {
	switch command.Op {
	case dems.AddEvent:
		m.reportWork(m.guestsOf(command.Event))
	case dems.CheckOut:
		if command.All {
			m.reportWork(m.guestsOf(command.Event))
		}
	case dems.RemoveEvent, dems.PreviewRemoval: // it can reach other events through orders, and as targets
		m.reportWork(m.Records())
	case dems.GetBookingSchedule:
		m.reportWork(m.customer(command.Customer).entries())
	case dems.ListEventAvailability, dems.PutPlan, dems.RemovePlan:
		m.reportWork(m.events.Len())
	}
}

// guestsOf returns how many tickets, held seats and waits the event with key has.
func (m *Machine) guestsOf(key dems.EventKey) int {
	_, e := m.find(key)
	if e == nil {
		return 0
	}
	return int(e.booked() + e.held() + e.waiting())
}

// These factors convert other work into the number of records that could be visited in the same time.
// BenchmarkWorstCase checks them.
const (
	// If no run of free places is long enough for a party, the search looks at many runs, and at the nearby lines of
	// the seating plan (Plan.Rows).
	recordsPerPlace = 5
	linesPerRecord  = 500

	// A guest of a removed event may be tried in every target so far.
	targetsPerRecord         = 64
	reservedTargetsPerRecord = 8
)

// workOfSeating estimates the work, in records, of giving a party some seats of e.
func (e *event) workOfSeating(seats uint32) int {
	if e.seating == nil {
		return int(seats)
	}
	return int(seats) * (recordsPerPlace + len(e.plan().Rows)/linesPerRecord)
}

// workOfMove estimates the work, in records, of finding chosen as the target of g, and of seating g there. chosen may
// be nil.
func (t *targets) workOfMove(g *seatGroup, chosen *target) int {
	records := len(t.found)/targetsPerRecord + len(t.reserved)/reservedTargetsPerRecord
	// Only a seating plan adds a search for places. Without one, the move just visits the tickets of g, which
	// reportWorkOf has already counted.
	if chosen != nil && chosen.event.seating != nil {
		records += chosen.event.workOfSeating(g.size())
	}
	return records
}
