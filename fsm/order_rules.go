package fsm

import (
	"slices"

	"dems"
	"dems/internal/planted"
)

// noItem is the place of a refusal that concerns an order as a whole, or an item that it leaves out.
const noItem = -1

// operatePutOrder makes an order what the command says, or changes nothing. The order in its result is valid
// until the next call.
func (m *Machine) operatePutOrder(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	former := m.orders.find(c, command.OrderID)
	r := m.newRequest(command, c)

	code, at := m.requestItems(r, former)
	if code == dems.OK {
		code, at = m.judgeOrder(r, former)
	}
	if code != dems.OK {
		if at != noItem {
			result.Item = new(at)
		}
		return code
	}

	result.Order, result.New = m.showOrder(&m.answer, m.carryOut(r, former)), former == nil
	m.changedOrders = append(m.changedOrders, *result.Order)
	m.settleFreed(r)

	result.Outcome = result.Order.State
	return dems.OK
}

// requestItems fills in the request of an order. It frees what the order has, and the holds and offers that
// its items take over. Of these it keeps what the items want again.
func (m *Machine) requestItems(r *seatRequest, former *order) (dems.Code, int) {
	for _, l := range m.lotsOf(former) {
		r.free(l)
	}

	for at, wanted := range r.command.OrderItems() {
		_, e := m.find(wanted.Event)
		if e == nil {
			return dems.EventNotFound, at
		}

		isFreed := slices.ContainsFunc(r.freed, func(l lot) bool { return l.event == e })
		if h, held := r.customer.plainHold(e); held && !isFreed {
			r.free(h.lot(e))
		}

		c := e.categoryNamed(wanted.Category)
		r.want(want{event: e, category: c, seats: wanted.Seats, kept: min(wanted.Seats, r.freedIn(e, c))})
	}
	return dems.OK, noItem
}

// judgeOrder checks in this order: paid, category, whether a booked order would be held, the seatChecks,
// number of holds, checked in.
func (m *Machine) judgeOrder(r *seatRequest, former *order) (dems.Code, int) {
	holds := r.command.Seconds != 0
	if at, barred := r.barredPayer(); barred && !holds {
		return dems.ForbiddenRole, at
	}
	if at := r.unsold(); at >= 0 {
		return dems.UnknownCategory, at
	}
	if holds && former != nil && !former.isHeld() {
		return dems.AlreadyBooked, noItem
	}
	if code, at := m.judge(r); code != dems.OK {
		return code, at
	}
	if holds && former == nil && m.ownHolds(r.customer)-r.freedHolds() >= dems.MaxHolds {
		return dems.TooManyHolds, noItem
	}

	for i := range r.freed {
		l := &r.freed[i]
		if anyBarsCancelling([]lot{l.without(r.kept(l))}, r.command.By) {
			return dems.AlreadyCheckedIn, r.successor(l)
		}
	}
	return dems.OK, noItem
}

// barredPayer reports whether booking what the request wants would change tickets that its user may not
// touch because they are paid for, and for which item.
func (r *seatRequest) barredPayer() (at int, barred bool) {
	by := r.command.By
	for at, w := range r.wanted {
		isUnchanged := func(l lot) bool {
			return l.event == w.event && l.category == w.category && len(l.tickets) == int(w.seats)
		}
		if w.event.barsPayer(by) && !slices.ContainsFunc(r.freed, isUnchanged) {
			return at, true
		}
	}

	for i := range r.freed {
		if r.successor(&r.freed[i]) < 0 && anyBarsPayer(r.freed[i:i+1], by) {
			return noItem, true
		}
	}
	return noItem, false
}

// freedHolds returns how many of the customer's own holds a new order takes over.
func (r *seatRequest) freedHolds() (count int) {
	for i := range r.freed {
		if !r.freed[i].hold.offer {
			count++
		}
	}
	return count
}

// without returns what is given up of a lot of which some seats are kept. Those are the oldest tickets,
// checked-in ones first. A hold is always given up, and made anew.
func (l *lot) without(kept uint32) lot {
	if l.isHeld() {
		return *l
	}

	var checkedIn, others []uint64
	for _, number := range l.tickets {
		if l.event.isCheckedIn(number) {
			checkedIn = append(checkedIn, number)
		} else {
			others = append(others, number)
		}
	}

	lost := *l
	lost.tickets = slices.Concat(checkedIn, others)[kept:]
	slices.Sort(lost.tickets)
	return lost
}

// carryOut changes the seats as the request of an order says, and returns the order. Seats are given up
// before others are taken, so no event is ever over its capacity.
func (m *Machine) carryOut(r *seatRequest, former *order) *order {
	customer := m.enrol(r.command.Customer, r.customer)
	next := m.nextOrder(r, former, m.customers.at(customer))
	m.setOrder(former, next)
	m.touchCustomer(customer)

	for _, w := range r.wanted {
		if h, held := m.customers.at(customer).plainHold(w.event); held {
			takenOver := h.lot(w.event)
			if !planted.Has(planted.SilentTakeover) {
				m.effects = append(m.effects, m.release(&takenOver, dems.ReasonOrder))
			}
			m.vacate(&takenOver)
		}
		m.endWait(w.event, customer)
	}

	for i := range r.freed {
		if l := &r.freed[i]; l.inOrder {
			m.shrink(l, r.kept(l))
		}
	}

	for _, w := range r.wanted {
		if next.isHeld() {
			m.hold(w.event, m.newHold(next.seat(w.category), w.seats, next.expires))
		} else if lacking := w.seats - r.keptTickets(w); lacking > 0 {
			m.book(w.event, next.seat(w.category), lacking)
		}
	}
	return next
}

// keptTickets returns how many of the kept seats of a want are tickets already, and not held.
func (r *seatRequest) keptTickets(w want) uint32 {
	isBooked := func(l lot) bool { return l.event == w.event && l.category == w.category && !l.isHeld() }
	if !slices.ContainsFunc(r.freed, isBooked) {
		return 0
	}
	return w.kept
}

// shrink gives up what an order does not keep of a lot, and notes that for the next fact.
func (m *Machine) shrink(l *lot, kept uint32) {
	if lost := l.without(kept); lost.size() > 0 {
		m.vacate(&lost)
	}
	if kept < l.size() {
		m.dropped = append(m.dropped, l.item(l.size()-kept))
	}
}

// nextOrder returns the order that a request wants.
func (m *Machine) nextOrder(r *seatRequest, former *order, c *customer) *order {
	id := r.command.OrderID
	next := &order{id: id, tag: orderTag(c, id), customer: c.number, items: make([]item, len(r.wanted))}
	for i, w := range r.wanted {
		next.items[i] = item{w.event.number, w.category}
	}
	if r.command.Seconds == 0 {
		return next
	}

	next.began, next.expires = m.now.atMost, m.inSeconds(r.command.Seconds)
	if former == nil {
		return next
	}

	// A customer has an hour, or the time that a shop or a manager has given the order.
	next.began = former.began
	if r.command.By.IsCustomer() {
		next.expires = min(next.expires, max(former.began+1000*dems.MaxHoldSeconds, former.expires))
	}
	return next
}

// operateCancelOrder checks in this order: existence, whether it is only to be released, paid, checked in.
func (m *Machine) operateCancelOrder(command *dems.Command, result *dems.Result) dems.Code {
	o := m.orders.find(m.customer(command.Customer), command.OrderID)
	switch {
	case o == nil:
		return dems.OrderNotFound
	case command.OnlyHeld && !o.isHeld():
		return dems.AlreadyBooked
	}

	lots := m.lotsOf(o)
	if code := mayCancel(lots, command.By); code != dems.OK {
		return code
	}

	m.cancel(lots)
	result.Order = new(m.endedOrder(o))
	result.Outcome = result.Order.State
	return dems.OK
}

// readOrder fills an order in and returns its version.
func (m *Machine) readOrder(command *dems.Command, result *dems.Result) uint64 {
	c := m.customer(command.Customer)
	if o := m.orders.find(c, command.OrderID); o != nil {
		result.Order = m.showOrder(new(dems.Order), o)
	} else {
		result.Code = dems.OrderNotFound
	}
	return m.customerVersion(command.Customer, c)
}
