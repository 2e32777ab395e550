package fsm

import (
	"slices"

	"dems"
)

// operateSetTicketType gives a ticket another type, or none. The ticket keeps its number, its seat and its check-in. It
// checks in this order: existence, paid, ticket type.
func (m *Machine) operateSetTicketType(command *dems.Command, result *dems.Result) dems.Code {
	g, found := m.namedTicket(command)
	switch {
	case !found:
		return dems.UnknownTicket
	case g.event.forbidsSelfService(command.By):
		return dems.ForbiddenRole
	}

	// A ticket may keep a type that its event no longer lists, as it may in an order.
	name := command.Retyping.TicketType
	if !g.event.allowsType(name) && name != g.event.typeOfTicket(command.Ticket) {
		result.Party.TicketTypes = g.event.listedTypes()
		return dems.UnknownTicketType
	}

	m.setTypes(g, dems.NewTicketTypes(name))
	result.Outcome = dems.Retyped
	result.Tickets = m.reviseTickets([]seatGroup{g})
	return dems.OK
}

// allowsType reports whether a seat of e can be given the ticket type name. "" is a seat without a type.
func (e *event) allowsType(name string) bool {
	return name == "" || slices.Contains(slices.Collect(e.listedTypes().All()), name)
}
