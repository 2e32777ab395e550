package fsm

import (
	"dems"
	"dems/internal/feature"
)

func (m *Machine) operateRemoveEvent(command *dems.Command, result *dems.Result) dems.Code {
	state, removed := m.find(command.Event)
	if !removed.meets(command.If) {
		return dems.PreconditionFailed
	}
	if removed == nil {
		return dems.EventNotFound
	}
	if code := m.previewRemoval(command, removed, result); code != dems.OK {
		return code
	}

	result.Outcome = dems.Removed
	m.effects = append(m.effects, result.Released...)
	m.dropEvent(state, removed)

	affected := result.Affected
	for _, booking := range removed.bookings.All() {
		if affected[0].Outcome == dems.Rebooked {
			_, target := m.find(affected[0].Event)
			m.book(state, target, booking.customer.Value())
		}
		affected = affected[1:]
	}
	return dems.OK
}

// previewRemoval fills in what the removal of an event would do, and changes nothing. It checks in this
// order: same event, existence of the target, bookings.
func (m *Machine) previewRemoval(command *dems.Command, removed *event, result *dems.Result) dems.Code {
	later, code := m.targetsOf(command, removed)
	if code != dems.OK {
		return code
	}
	if command.Bookings == dems.Refuse && removed.booked()+removed.held() > 0 {
		return dems.HasBookings
	}

	result.Event, result.Affected, result.Released = removed.view(), m.affected(removed, later), m.released(removed)
	if feature.Has(m.Level(), feature.Catalogue) {
		result.Captions = captionsOf(later.taken)
	}
	return dems.OK
}

// affected returns what happens to the bookings of an event when it is removed, in booking order.
func (m *Machine) affected(removed *event, later *targets) []dems.Affected {
	affected := make([]dems.Affected, 0, removed.booked())
	for _, booking := range removed.bookings.All() {
		c := m.customers.at(booking.customer.Value())
		outcome := dems.Affected{Customer: c.id, Outcome: dems.Cancelled}
		if target := later.take(c); target != nil {
			outcome.Outcome, outcome.Event = dems.Rebooked, target.key
		}
		affected = append(affected, outcome)
	}
	return affected
}

// released returns the holds and then the waits that end when an event is removed, each in their order.
func (m *Machine) released(e *event) (effects []dems.SeatEffect) {
	end := func(customer uint32, outcome dems.Outcome) {
		effects = append(effects, dems.SeatEffect{
			Customer: m.customers.at(customer).id, Event: e.key, Outcome: outcome, Reason: dems.ReasonEventRemoved,
		})
	}

	for _, h := range e.holds.All() {
		end(h.customer, dems.Released)
	}
	for _, wait := range e.waits.All() {
		end(wait.customer.Value(), dems.Left)
	}
	return effects
}
