package fsm

import "dems"

// TraceReach has Apply call a function before work that can visit many records, with about how many. One command can
// have several such parts. Any other command takes about the same time however much is stored. No other method may run
// meanwhile.
func (m *Machine) TraceReach(long func(records int)) { m.traceReach = long }

// reaches announces work on about so many records.
func (m *Machine) reaches(records int) {
	if m.traceReach != nil {
		m.traceReach(records)
	}
}

// announceReach announces the records that command itself can visit. Its syntax has been checked.
func (m *Machine) announceReach(command *dems.Command) {
	switch command.Op {
	case dems.AddEvent:
		m.reaches(m.guestsOf(command.Event))
	case dems.CheckOut:
		if command.All {
			m.reaches(m.guestsOf(command.Event))
		}
	case dems.RemoveEvent, dems.PreviewRemoval: // it can reach other events through orders, and as targets
		m.reaches(m.Records())
	case dems.GetBookingSchedule:
		m.reaches(m.customer(command.Customer).entries())
	case dems.ListEventAvailability, dems.PutPlan, dems.RemovePlan:
		m.reaches(m.events.Len())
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
