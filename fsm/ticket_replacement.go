package fsm

import (
	"cmp"
	"slices"
	"strconv"

	"dems"
)

// operateReplaceTicket gives a seat a new number, and perhaps another customer or order. Nothing is settled in between,
// so no waiting list gets the seat. It checks in this order: existence, role, checked in, and then as judgeReceiver does.
func (m *Machine) operateReplaceTicket(command *dems.Command, result *dems.Result) dems.Code {
	l, found := m.namedTicket(command)
	if !found {
		return dems.UnknownTicket
	}

	old := dems.Ticket{Number: command.Ticket, Customer: m.userOf(l.seat), OrderID: m.party(l.event, l.seat, 1).OrderID}
	receiver, orderID := cmp.Or(command.Customer, old.Customer), cmp.Or(command.OrderID, old.OrderID)
	isTransfer := receiver != old.Customer
	if isTransfer && command.OrderID == "" {
		orderID = "ticket-" + strconv.FormatUint(m.lastBooking+1, 10)
	}
	leaves := isTransfer || orderID != old.OrderID

	switch {
	case isTransfer && command.By.IsCustomer():
		return dems.ForbiddenRole
	case leaves && l.event.barsPayer(command.By): // a refund of its order would miss it
		return dems.ForbiddenRole
	case l.event.isCheckedIn(old.Number):
		return dems.AlreadyCheckedIn
	}

	places, types, next := l.places(), l.types(), l.seat
	if leaves {
		if code := m.judgeReceiver(command, &l, m.customer(receiver), orderID); code != dems.OK {
			return code
		}
		m.drop([]lot{l})
		next = m.joinOrder(m.enrol(receiver, m.customer(receiver)), orderID, &l)
	} else {
		m.unbook(&l)
	}

	m.endWait(l.event, m.customerOf(next))
	number := m.book(l.event, next, 1, places)
	replacement, _ := m.findTicket(number)
	m.setTypes(replacement, types)
	if o := m.orderOf(next); o != nil {
		m.changedOrders = append(m.changedOrders, m.orderView(m.revise(o)))
	}

	m.showTicket(result, &replacement)
	result.Outcome, result.Tickets = dems.Replaced, append(result.Tickets, old)
	return dems.OK
}

// judgeReceiver checks whether a lot of one ticket can join an order of a customer, which may be nil. It checks in
// this order: held order or hold, size of the order, and for another customer the seatChecks.
func (m *Machine) judgeReceiver(command *dems.Command, l *lot, c *customer, orderID string) dems.Code {
	o := m.orders.find(c, orderID)
	_, hasHold := c.plainHold(l.event)
	switch {
	case hasHold, o != nil && o.isHeld():
		return dems.AlreadyHeld
	case o != nil && !m.hasRoomFor(o, l):
		return dems.TooManySeats
	case c != nil && c.number == m.customerOf(l.seat):
		return dems.OK
	}

	r := m.newRequest(command, c)
	r.receive(*l)
	r.want(want{event: l.event, category: l.category, seats: 1, kept: 1, received: 1})
	code, _ := m.judge(r)
	return code
}

// hasRoomFor reports whether an order stays within its limits with another lot.
func (s *state) hasRoomFor(o *order, l *lot) bool {
	seats := l.size()
	for _, other := range s.lotsOf(o) {
		seats += other.size()
	}
	fitsItems := len(o.items) < dems.MaxOrderItems || slices.Contains(o.items, item{l.event.number, l.category})
	return fitsItems && seats <= dems.MaxSeats
}

// joinOrder gives a booked order of a customer the item of a lot, and returns its seat. It begins the order if there is
// none.
func (m *Machine) joinOrder(customer uint32, id string, l *lot) seat {
	c := m.customers.at(customer)
	former := m.orders.find(c, id)
	next := &order{id: id, tag: orderTag(c, id), customer: customer}
	if former != nil {
		*next = *former
	}

	if joining := (item{l.event.number, l.category}); !slices.Contains(next.items, joining) {
		next.items = append(slices.Clip(next.items), joining)
	}
	m.setOrder(former, next)
	return next.seat(l.category)
}
