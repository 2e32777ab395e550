package fsm

import (
	"cmp"
	"slices"
	"strconv"

	"dems"
)

// operateReplaceTicket gives a seat a new ticket number, and perhaps another customer or order. The waiting list is not
// served in between, so nobody else gets the seat. It checks in this order: existence, role, checked in, and then as
// validateReceiver does.
func (m *Machine) operateReplaceTicket(command *dems.Command, result *dems.Result) dems.Code {
	g, found := m.namedTicket(command)
	if !found {
		return dems.UnknownTicket
	}

	// The customer and the order stay unless the command names others.
	old := dems.Ticket{Number: command.Ticket, Customer: m.userOf(g.seat), OrderID: m.party(g.event, g.seat, 1).OrderID}
	receiver := cmp.Or(command.Customer, old.Customer)
	orderID := cmp.Or(command.OrderID, old.OrderID)
	isTransfer := receiver != old.Customer
	if isTransfer && command.OrderID == "" {
		// The receiver might already have seats of the event, and additional seats must be in an order. So joinOrder
		// creates an order for the receiver below, with an ID made from the new ticket's number.
		orderID = "ticket-" + strconv.FormatUint(m.lastBooking+1, 10)
	}
	leavesOrder := isTransfer || orderID != old.OrderID

	switch {
	case isTransfer && command.By.IsCustomer(): // customers act only for themselves
		return dems.ForbiddenRole
	case leavesOrder && g.event.forbidsSelfService(command.By): // the shop's refund of the order would no longer cancel it
		return dems.ForbiddenRole
	case g.event.isCheckedIn(old.Number): // the new ticket would admit a second guest
		return dems.AlreadyCheckedIn
	}

	// Removing the old ticket forgets its place and its type, so they are read first.
	places := g.places()
	types := g.types()
	next := g.seat
	if leavesOrder {
		if code := m.validateReceiver(command, &g, m.customer(receiver), orderID); code != dems.OK {
			return code
		}
		m.drop([]seatGroup{g})
		next = m.joinOrder(m.ensureCustomer(receiver, m.customer(receiver)), orderID, &g)
	} else {
		m.unbook(&g) // and not drop, because its order loses nothing
	}

	m.endWait(g.event, m.customerOf(next))
	number := m.book(g.event, next, 1, places)
	replacement, _ := m.findTicket(number)
	m.setTypes(replacement, types)
	if o := m.orderOf(next); o != nil {
		m.pending.changedOrders = append(m.pending.changedOrders, m.orderView(m.revise(o)))
	}

	m.showTicket(result, &replacement)
	result.Outcome = dems.Replaced
	result.Tickets = append(result.Tickets, old)
	return dems.OK
}

// validateReceiver checks whether the only ticket of g can join the order orderID of c. c may be nil. It checks in this
// order: held order or hold, size of the order, and for another customer the seatChecks.
func (m *Machine) validateReceiver(command *dems.Command, g *seatGroup, c *customer, orderID string) dems.Code {
	o := m.orders.find(c, orderID)
	_, hasHold := c.plainHold(g.event)
	switch {
	case hasHold, o != nil && o.isHeld():
		// A hold outside orders must be the customer's only seats of the event, and a held order cannot have tickets.
		return dems.AlreadyHeld
	case o != nil && !m.hasRoomFor(o, g):
		return dems.TooManySeats
	case c != nil && c.number == m.customerOf(g.seat):
		// The ticket only moves between orders of one customer, so no limit is affected.
		return dems.OK
	}

	r := m.newRequest(command, c)
	r.freeOfOther(*g)
	r.want(want{event: g.event, category: g.category, seats: 1, kept: 1, received: 1})
	code, _ := m.validateSeats(r)
	return code
}

// hasRoomFor reports whether o stays within the limits on items and seats if g is added.
func (s *state) hasRoomFor(o *order, g *seatGroup) bool {
	seats := g.size()
	for _, other := range s.groupsOf(o) {
		seats += other.size()
	}
	fitsItems := len(o.items) < dems.MaxOrderItems || slices.Contains(o.items, item{g.event.number, g.category})
	return fitsItems && seats <= dems.MaxSeats
}

// joinOrder makes sure that customer has a booked order id with an item for the event and the category of g. It returns
// the seat with which to book a ticket into that item.
func (m *Machine) joinOrder(customer uint32, id string, g *seatGroup) seat {
	c := m.customers.at(customer)
	former := m.orders.find(c, id)
	next := &order{id: id, tag: orderTag(c, id), customer: customer}
	if former != nil {
		*next = *former
	}

	if joining := (item{g.event.number, g.category}); !slices.Contains(next.items, joining) {
		next.items = append(slices.Clip(next.items), joining)
	}
	m.setOrder(former, next)
	return next.seat(g.category)
}
