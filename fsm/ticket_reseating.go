package fsm

import (
	"slices"

	"dems"
)

// operateReseatTicket moves a ticket to another numbered seat of its category. With command.Exchange, a ticket that
// already has that seat gets the vacated one. It checks in this order: the ticket exists; the user who requests an
// exchange is of the event's city; the user is not a customer if the event is paid; the seat can be taken.
func (m *Machine) operateReseatTicket(command *dems.Command, result *dems.Result) dems.Code {
	g, found := m.namedTicket(command)
	switch {
	case !found:
		return dems.UnknownTicket
	case command.Exchange && command.By.City != g.event.key.ID.City:
		return dems.ForbiddenCity
	case g.event.forbidsSelfService(command.By):
		return dems.ForbiddenRole
	}

	r := m.newRequest(command, m.customers.at(m.customerOf(g.seat)))
	r.free(g)
	moved, former := g, g.places()
	if other, found := g.ticketToExchange(command); found {
		r.freeOfOther(other)
		moved.tickets = slices.Concat(g.tickets, other.tickets)
	}

	r.want(want{event: g.event, category: g.category, seats: 1, kept: 1, picked: dems.PlaceList(command.Place)})
	if code, _ := m.validateSeats(r); code != dems.OK {
		result.Party.Places = r.atFault
		return code
	}

	if places := r.wanted[0].places; !slices.Equal(places, former) {
		result.FormerPlaces = g.placeNames()
		// The ticket gets the picked place. In an exchange, the other ticket gets the place that it leaves.
		m.moveTickets(moved, slices.Concat(places, former)[:len(moved.tickets)])
	}
	result.Outcome, result.Tickets = dems.Reseated, m.reviseTickets(r.freed)
	m.updateWaitlist(g.event)
	return dems.OK
}

// ticketToExchange returns the other ticket that has the wanted place, if command asks for an exchange. It searches all
// tickets of the event. There is no index from places to tickets, because only this rare request by managers would use
// it.
func (g *seatGroup) ticketToExchange(command *dems.Command) (seatGroup, bool) {
	e := g.event
	wanted, found := e.plan().find(command.Place, e.quota(g.category).name)
	if !command.Exchange || !found {
		return seatGroup{}, false
	}

	for number, place := range e.seating.tickets.All() {
		if place.Value() == uint32(wanted) && number != command.Ticket {
			return e.ticket(number)
		}
	}
	return seatGroup{}, false
}

// reviseTickets gives new versions to the customers and the orders of one or two tickets, and returns the tickets.
func (m *Machine) reviseTickets(groups []seatGroup) (tickets []dems.Ticket) {
	for i, g := range groups {
		m.touchCustomer(m.customerOf(g.seat))
		isRevised := i > 0 && g.seat == groups[0].seat // both tickets are in the same order
		if o := m.orderOf(g.seat); o != nil && !isRevised {
			m.pending.changedOrders = append(m.pending.changedOrders, m.orderView(m.revise(o)))
		}

		var shown dems.Result
		g.event = m.current(g.event)
		m.showTicket(&shown, &g)
		m.markSplit(m.customers.at(m.customerOf(g.seat)), g.event, shown.Tickets)
		tickets = append(tickets, shown.Tickets...)
	}
	return tickets
}
