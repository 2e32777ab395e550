package fsm

import (
	"slices"

	"dems"
)

// operateReseatTicket gives a ticket another place of its category. It checks in this order: existence, city, paid,
// the place.
func (m *Machine) operateReseatTicket(command *dems.Command, result *dems.Result) dems.Code {
	l, found := m.namedTicket(command)
	switch {
	case !found:
		return dems.UnknownTicket
	case command.Exchange && command.By.City != l.event.key.ID.City:
		return dems.ForbiddenCity
	case l.event.barsPayer(command.By):
		return dems.ForbiddenRole
	}

	r := m.newRequest(command, m.customers.at(m.customerOf(l.seat)))
	r.free(l)
	moved, former := l, l.places()
	if other, found := l.partner(command); found {
		r.receive(other)
		moved.tickets = slices.Concat(l.tickets, other.tickets)
	}

	r.want(want{event: l.event, category: l.category, seats: 1, kept: 1, picked: dems.PlaceList(command.Place)})
	if code, _ := m.judge(r); code != dems.OK {
		result.Party.Places = r.atFault
		return code
	}

	if places := r.wanted[0].places; !slices.Equal(places, former) {
		result.FormerPlaces = l.placeNames()
		m.moveTickets(moved, slices.Concat(places, former)[:len(moved.tickets)])
	}
	result.Outcome, result.Tickets = dems.Reseated, m.reviseReseated(r.freed)
	m.settle(l.event)
	return dems.OK
}

// partner returns the other ticket of an exchange of places, if there is one. No index leads from a place to its
// ticket, because only this rare request of managers would use it.
func (l *lot) partner(command *dems.Command) (lot, bool) {
	e := l.event
	wanted, found := e.plan().find(command.Place, e.quota(l.category).name)
	if !command.Exchange || !found {
		return lot{}, false
	}

	for number, place := range e.house.tickets.All() {
		if place.Value() == uint32(wanted) && number != command.Ticket {
			return e.ticket(number)
		}
	}
	return lot{}, false
}

// reviseReseated gives new versions to the customers and the orders of one or two tickets, and returns the tickets.
func (m *Machine) reviseReseated(lots []lot) (tickets []dems.Ticket) {
	for i, l := range lots {
		m.touchCustomer(m.customerOf(l.seat))
		isRevised := i > 0 && l.seat == lots[0].seat
		if o := m.orderOf(l.seat); o != nil && !isRevised {
			m.changedOrders = append(m.changedOrders, m.orderView(m.revise(o)))
		}

		var shown dems.Result
		l.event = m.current(l.event)
		m.showTicket(&shown, &l)
		m.markSplit(m.customers.at(m.customerOf(l.seat)), l.event, shown.Tickets)
		tickets = append(tickets, shown.Tickets...)
	}
	return tickets
}
