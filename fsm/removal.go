package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// removal is what happens to the seats of an event that is removed. It is planned on the state before.
type removal struct {
	booked  []lot    // in the order of their oldest tickets
	targets []*event // of each of these; nil if it is cancelled
	held    []lot    // the holds of the event, with the other items of their orders
}

func (m *Machine) operateRemoveEvent(command *dems.Command, result *dems.Result) dems.Code {
	state, removed := m.find(command.Event)
	if !removed.meets(command.If) {
		return dems.PreconditionFailed
	}
	if removed == nil {
		return dems.EventNotFound
	}

	plan, code := m.previewRemoval(command, removed, result)
	if code != dems.OK {
		return code
	}
	result.Outcome = dems.Removed
	m.effects = append(m.effects, result.Released...)

	for i := range plan.held {
		m.releaseForRemoval(state, removed, &plan.held[i])
	}
	for i := range plan.booked {
		m.rebook(state, &plan.booked[i], plan.targets[i], &result.Affected[i])
	}
	m.dropEvent(state, removed)

	for i := range plan.held {
		if e := plan.held[i].event; e != removed {
			m.settle(e)
		}
	}
	return dems.OK
}

// releaseForRemoval ends a hold of a removed event, or of another one in the same order.
func (m *Machine) releaseForRemoval(state *cityState, removed *event, l *lot) {
	if l.event == removed {
		m.forgetHold(state, removed, l.hold)
	} else {
		m.unhold(l.event, l.hold)
	}

	if l.inOrder {
		m.replaceItem(l)
	}
}

// rebook moves a lot of a removed event to a target, with its order and its category. For nil it cancels it.
func (m *Machine) rebook(state *cityState, l *lot, target *event, affected *dems.Affected) {
	m.forgetTickets(state, l.event, l)
	if target == nil {
		if l.inOrder {
			m.replaceItem(l)
		}
		return
	}

	moved := l.seat.in(target.categoryNamed(affected.Category))
	m.endWait(target, m.customerOf(moved))
	affected.Party = m.bookedParty(target, moved, l.size(), m.book(target, moved, l.size()))
	if l.inOrder {
		m.replaceItem(l, item{target.number, moved.category})
	}
}

// previewRemoval fills in what the removal of an event would do, and changes nothing. It checks in this
// order: same event, existence of the target, bookings, size.
func (m *Machine) previewRemoval(command *dems.Command, removed *event, result *dems.Result) (removal, dems.Code) {
	later, code := m.targetsOf(command, removed)
	if code != dems.OK {
		return removal{}, code
	}
	if command.Bookings == dems.Refuse && removed.booked()+removed.held() > 0 {
		return removal{}, dems.HasBookings
	}

	plan := removal{booked: m.lots(removed), held: m.heldWith(removed)}
	if len(plan.booked)+len(plan.held)+removed.waits.Len() > m.limits.removedLots {
		return removal{}, dems.HasBookings
	}
	plan.targets = m.chooseTargets(plan.booked, later)

	result.Event, result.Affected, result.Released = removed.view(), m.affected(&plan), m.released(&plan, removed)
	if feature.Has(m.Level(), feature.Catalogue) {
		result.Captions = captionsOf(later.taken)
	}
	return plan, dems.OK
}

// heldWith returns the holds of an event in their order, each with the other items of its order.
func (s *state) heldWith(e *event) (lots []lot) {
	for _, h := range e.holds.All() {
		ending := s.endingWith(e, h)
		first := slices.IndexFunc(ending, func(l lot) bool { return l.event == e })
		if first >= 0 && ending[first].hold == h {
			lots = append(lots, ending...)
		}
	}
	return lots
}

// chooseTargets returns the target of each lot. A customer's seats move together, when the turn of the
// oldest comes.
func (s *state) chooseTargets(lots []lot, later *targets) []*event {
	chosen := make([]*event, len(lots))
	var together packed.Map[*event] // by customer, for those with several lots

	for i := range lots {
		c := s.customers.at(s.customerOf(lots[i].seat))
		target, isChosen := together.Get(uint64(c.number))

		switch {
		case isChosen:
		case c.seatsOf(lots[i].event) == int(lots[i].size()):
			target = later.take(c, lots[i:i+1])
		default:
			target = later.take(c, c.bookedLots(lots[i].event))
			together.Set(uint64(c.number), target)
		}
		chosen[i] = target
	}
	return chosen
}

func (s *state) affected(plan *removal) []dems.Affected {
	affected := make([]dems.Affected, len(plan.booked))
	for i := range plan.booked {
		l, a := &plan.booked[i], &affected[i]
		a.Customer, a.Outcome, a.Party = s.userOf(l.seat), dems.Cancelled, s.party(l.event, l.seat, l.size())
		if target := plan.targets[i]; target != nil {
			a.Outcome, a.Event = dems.Rebooked, target.key
		}
	}
	return affected
}

// released returns the holds and then the waits that end when an event is removed.
func (s *state) released(plan *removal, removed *event) (effects []dems.SeatEffect) {
	for i := range plan.held {
		effects = append(effects, s.release(&plan.held[i], dems.ReasonEventRemoved))
	}
	for _, w := range removed.waits.All() {
		effects = append(effects, s.waitEffect(removed, w, dems.Left, dems.ReasonEventRemoved))
	}
	return effects
}
