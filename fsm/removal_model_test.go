package fsm

import (
	"maps"
	"slices"

	"dems"
)

// The removal of an event in the model.

func (m *model) preview(c dems.Command) dems.Result {
	trial := *m
	trial.events = maps.Clone(m.events)

	result := trial.remove(c)
	result.Outcome = dems.NoOutcome
	for i := range result.Affected {
		result.Affected[i].Ticket = 0
	}
	return result
}

func (m *model) remove(c dems.Command) dems.Result {
	e, found := m.events[c.Event.String()]
	switch {
	case !found, c.To != dems.EventKey{} && !m.exists(c.To):
		return refused(dems.EventNotFound)
	case c.To == c.Event:
		return refused(dems.SameEvent)
	case len(m.takenAt(c.Event)) > 0 && c.Bookings.String() == "refuse":
		return refused(dems.HasBookings)
	}

	result := dems.Result{Outcome: dems.Removed, Event: m.view(e)}
	targets := m.targets(c, e)
	moves := m.planMoves(c, targets)

	var released []dems.Hold
	for holds := m.holdsAt(c.Event); len(holds) > 0; holds = m.holdsAt(c.Event) {
		released = append(released, m.revokeWhole(holds[0], dems.ReasonEventRemoved)...)
	}
	m.endLine(c.Event, dems.ReasonEventRemoved)
	result.Released = slices.Clone(m.effects)

	for _, group := range grouped(m.ticketsAt(c.Event)) {
		result.Affected = append(result.Affected, m.move(group, moves[group[0].Customer]))
	}
	delete(m.events, c.Event.String())
	for _, h := range released {
		m.settle(h.Event)
	}

	for _, target := range targets {
		isUsed := slices.ContainsFunc(result.Affected, func(a dems.Affected) bool { return a.Event == target.key })
		if m.hasCatalogue && isUsed {
			result.Captions = target.withCaption(result.Captions)
		}
	}
	return result
}

// planMoves returns the first target that takes all of a customer's tickets, for those who have one.
// Customers choose in the order of their oldest tickets.
func (m *model) planMoves(c dems.Command, targets []modelEvent) map[dems.UserID]dems.EventKey {
	tickets, plan := m.ticketsAt(c.Event), *m
	plan.void(tickets)
	plan.holds = without(m.holds, func(h *dems.Hold) bool { return h.Event == c.Event })

	moves := map[dems.UserID]dems.EventKey{}
	for _, customer := range distinct(tickets, func(t dems.Ticket) dems.UserID { return t.Customer }) {
		for _, target := range targets {
			trial, isPossible := plan, plan.duplicate(customer, target.key) == dems.OK
			for _, t := range m.ticketsOf(customer, c.Event) {
				seat := dems.Party{Category: t.Category}
				isPossible = isPossible && trial.judge(c.By, customer, target.key, seat) == dems.OK
				trial.issue(customer, target.key, seat)
			}

			if isPossible {
				plan, moves[customer] = trial, target.key
				break
			}
		}
	}
	return moves
}

// move replaces the tickets of one customer, order and category by those of a target, or by none.
func (m *model) move(group []dems.Ticket, target dems.EventKey) dems.Affected {
	first, party := group[0], partyOf(group)
	affected := dems.Affected{Customer: first.Customer, Outcome: dems.Cancelled, Party: m.shown(party)}
	m.void(group)

	if target != (dems.EventKey{}) {
		m.stopWaiting(first.Customer, target)
		affected.Outcome, affected.Event, affected.Party = dems.Rebooked, target, m.issue(first.Customer, target, party)
	}

	if o, inOrder := m.orderOf(first.Customer, first.OrderID); inOrder {
		o.items = slices.Clone(o.items)
		o.items[indexOfItem(o.items, first.Event, first.Category)].Event = target
		m.storeOrder(o)
	}
	return affected
}
