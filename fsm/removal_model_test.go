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
		result.Affected[i].Ticket, result.Affected[i].Revision = 0, 0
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
	judged := *m // below level 4, held orders are still there when bookings move

	var released []dems.Hold
	for holds := m.holdsAt(c.Event); len(holds) > 0; holds = m.holdsAt(c.Event) {
		released = append(released, m.revokeWhole(holds[0], dems.ReasonEventRemoved)...)
	}
	m.endLine(c.Event, dems.ReasonEventRemoved)
	result.Released = slices.Clone(m.effects)

	if m.hasTickets {
		judged = *m
	}
	groups := grouped(m.ticketsAt(c.Event))
	result.Affected = judged.planMoves(c.Event, groups, targets)
	for i, group := range groups {
		m.move(group, &result.Affected[i])
	}
	m.reviseAffected(result.Affected)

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

// planMoves gives all groups of a customer the first target that takes them, if there is one. Customers choose in the
// order of their oldest tickets.
func (m *model) planMoves(event dems.EventKey, groups [][]dems.Ticket, targets []modelEvent) (all []dems.Affected) {
	tickets, plan := m.ticketsAt(event), *m
	plan.void(tickets)
	plan.holds = without(m.holds, func(h *dems.Hold) bool { return h.Event == event })

	moves := map[dems.UserID]dems.Affected{}
	for _, customer := range distinct(tickets, func(t dems.Ticket) dems.UserID { return t.Customer }) {
		moves[customer] = dems.Affected{Outcome: dems.Cancelled, Cause: "no_target"}
		for _, target := range targets {
			trial := plan
			code := trial.admit(target, m.ticketsOf(customer, event))
			if code == dems.OK {
				plan, moves[customer] = trial, dems.Affected{Outcome: dems.Rebooked, Event: target.key}
				break
			}
			moves[customer] = dems.Affected{Outcome: dems.Cancelled, Cause: dems.Cause(code.String())}
		}
	}

	for _, group := range groups {
		affected := moves[group[0].Customer]
		affected.Customer, affected.Party = group[0].Customer, m.shown(partyOf(group))
		if m.hasTickets {
			affected.Tickets = new(distinct(group, func(t dems.Ticket) uint64 { return t.Number }))
		} else {
			affected.Cause = ""
		}
		all = append(all, affected)
	}
	for _, target := range targets {
		m.planPlaces(target, all)
	}
	return all
}

// admit counts the tickets of one customer into a target, or returns why that does not take them.
func (m *model) admit(target modelEvent, tickets []dems.Ticket) dems.Code {
	customer := tickets[0].Customer
	switch duplicate := m.duplicate(customer, target.key); {
	case slices.ContainsFunc(tickets, func(t dems.Ticket) bool { return !target.sells(t.Category) }):
		return dems.UnknownCategory
	case duplicate != dems.OK:
		return duplicate
	case !m.hasTickets && uint32(len(tickets)) > target.seatsPerCustomer():
		return dems.TooManySeats
	}

	for _, t := range tickets {
		if m.room(target, t.Category) == 0 {
			return dems.EventFull
		}
		m.issue(customer, target.key, dems.Party{Category: t.Category})
	}
	if m.atLimit(customer, target) {
		return dems.MonthlyLimit
	}
	return dems.OK
}

// planPlaces replaces the former places of those who move to a target.
func (m *model) planPlaces(target modelEvent, all []dems.Affected) {
	var arriving []*dems.Affected
	var parties []dems.Party
	for i := range all {
		if all[i].Event == target.key {
			arriving, parties = append(arriving, &all[i]), append(parties, all[i].Party)
		}
	}

	for i, places := range m.hall(target).Rehouse(parties) {
		arriving[i].Places, arriving[i].Apart = dems.NewPlaceList(places...), target.plan.AreApart(places)
	}
}

// reviseAffected gives each order that is left of a removal one new revision.
func (m *model) reviseAffected(all []dems.Affected) {
	for i, a := range all {
		isSameOrder := func(other dems.Affected) bool { return other.Customer == a.Customer && other.OrderID == a.OrderID }
		if !slices.ContainsFunc(all[:i], isSameOrder) {
			m.revise(a.Customer, a.OrderID)
		}

		o, _ := m.orderOf(a.Customer, a.OrderID)
		all[i].Revision = o.revision
	}
}

// move does what is planned for the tickets of one customer, order and category.
func (m *model) move(group []dems.Ticket, affected *dems.Affected) {
	first, target := group[0], affected.Event
	m.void(group)
	m.stopWaiting(first.Customer, target)

	switch {
	case affected.Outcome == dems.Cancelled:
	case m.hasTickets:
		affected.Ticket = first.Number
		for i, place := range eachPlace(affected.Party) {
			t := unused(group[i])
			t.Event, t.Place = target, place
			m.store(t)
		}
	default:
		affected.Party = m.issue(first.Customer, target, partyOf(group))
	}

	if o, inOrder := m.orderOf(first.Customer, first.OrderID); inOrder {
		o.items = slices.Clone(o.items)
		o.items[indexOfItem(o.items, first.Event, first.Category)].Event = target
		m.storeOrder(o)
	}
}
