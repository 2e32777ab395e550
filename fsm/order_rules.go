package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// noItem is the place of a refusal that concerns an order as a whole, or an item that it leaves out.
const noItem = -1

// operatePutOrder makes an order what the command says, or changes nothing. The order in its result is valid
// until the next call.
func (m *Machine) operatePutOrder(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	former := m.orders.find(c, command.OrderID)
	if !command.If.Holds(m.revisionOf(former)) {
		return dems.PreconditionFailed
	}

	r := m.newRequest(command, c)
	if from := command.FromOrder; from != nil {
		r.cart = m.orders.find(m.customer(from.Customer), from.ID)
		if r.cart == nil || !r.cart.isHeld() {
			return dems.OrderNotFound
		}
	}

	code, at := m.requestItems(r, former)
	if code == dems.OK {
		code, at = m.validateOrder(r, former)
	}
	if code != dems.OK {
		if at != noItem {
			result.Item, result.Party.Places = new(at), r.atFault
		}
		if code == dems.UnknownTicketType {
			result.Party.TicketTypes = r.wanted[at].event.listedTypes()
		}
		return code
	}

	result.Order, result.New = m.showOrder(&m.answer, m.applyOrder(r, former)), former == nil
	for i := range r.wanted {
		result.Order.Items[i].FormerPlaces = r.wanted[i].formerPlaces
	}
	m.changedOrders = slices.Insert(m.changedOrders, 0, *result.Order)
	m.updateWaitlistsAfter(r)

	result.Outcome = result.Order.State
	return dems.OK
}

// requestItems fills in the request of an order. It frees what the order and the cart have, and the holds and offers
// that its items take over. Of these it keeps what the items want again.
func (m *Machine) requestItems(r *seatRequest, former *order) (dems.Code, int) {
	for _, g := range m.groupsOf(former) {
		r.free(g)
	}
	for _, g := range m.groupsOf(r.cart) {
		if r.changesOwner() {
			r.receive(g)
		} else {
			r.free(g)
		}
	}

	for at, wanted := range r.command.OrderItems() {
		_, e := m.find(wanted.Event)
		if e == nil {
			return dems.EventNotFound, at
		}

		isFreed := slices.ContainsFunc(r.freed, func(g seatGroup) bool { return g.event == e && !r.isOfCart(&g) })
		if h, held := r.customer.plainHold(e); held && !isFreed {
			r.free(h.group(e))
		}

		c := e.categoryNamed(wanted.Category)
		w := want{
			event: e, category: c, seats: wanted.Seats, kept: min(wanted.Seats, r.freedIn(e, c)),
			picked: wanted.Places, apart: wanted.Apart, types: wanted.TicketTypes,
		}
		if r.changesOwner() {
			passed := m.groupOf(r.cart, item{e.number, c})
			w.received = w.kept - min(w.kept, r.freedIn(e, c)-passed.size())
		}
		r.want(w)
	}
	return dems.OK, noItem
}

// changesOwner reports whether the request takes over the cart of another customer.
func (r *seatRequest) changesOwner() bool {
	return r.cart != nil && r.command.FromOrder.Customer != r.command.Customer
}

func (r *seatRequest) isOfCart(g *seatGroup) bool {
	return r.cart != nil && g.seat == r.cart.seat(g.category)
}

// endCart ends a held order that another one takes over, and notes that for the next fact.
func (m *Machine) endCart(cart *order) {
	for _, g := range m.groupsOf(cart) {
		m.effects = append(m.effects, m.release(&g, dems.ReasonOrder))
		m.removeSeats(&g)
	}
	m.changedOrders = append(m.changedOrders, m.endedOrder(cart))
	m.removeOrder(cart)
}

// validateOrder checks in this order: paid, category, ticket type, whether a booked order would be held, the seatChecks,
// number of holds, checked in.
func (m *Machine) validateOrder(r *seatRequest, former *order) (dems.Code, int) {
	holds := r.command.Seconds != 0
	if at, barred := r.forbiddenPaidChange(); barred && !holds {
		return dems.ForbiddenRole, at
	}
	if at := r.indexOfUnsoldCategory(); at >= 0 {
		return dems.UnknownCategory, at
	}
	if at := r.indexOfUnlistedType(); at >= 0 {
		return dems.UnknownTicketType, at
	}
	if holds && former != nil && !former.isHeld() {
		return dems.AlreadyBooked, noItem
	}
	if code, at := m.validateSeats(r); code != dems.OK {
		return code, at
	}
	if holds && former == nil && m.ownHolds(r.customer)-r.freedHolds() >= dems.MaxHolds {
		return dems.TooManyHolds, noItem
	}

	for i := range r.freed {
		g := &r.freed[i]
		if m.checkInForbidsCancelling([]seatGroup{r.givenUp(g)}, r.command.By) {
			return dems.AlreadyCheckedIn, r.indexOfWantFor(g)
		}
	}
	return dems.OK, noItem
}

// forbiddenPaidChange reports whether booking what the request wants would change tickets that its user may not
// touch because they are paid for, and for which item.
func (r *seatRequest) forbiddenPaidChange() (at int, barred bool) {
	by := r.command.By
	for at, w := range r.wanted {
		isUnchanged := func(g seatGroup) bool {
			hasSameSeats := g.event == w.event && g.category == w.category && len(g.tickets) == int(w.seats)
			return hasSameSeats && !w.movesTickets(&g) && !w.retypesTickets(&g)
		}
		if w.event.forbidsSelfService(by) && !slices.ContainsFunc(r.freed, isUnchanged) {
			return at, true
		}
	}

	for i := range r.freed {
		if r.indexOfWantFor(&r.freed[i]) < 0 && anyForbidsSelfService(r.freed[i:i+1], by) {
			return noItem, true
		}
	}
	return noItem, false
}

// freedHolds returns how many of the customer's own holds a new order takes over.
func (r *seatRequest) freedHolds() (count int) {
	for i := range r.freed {
		if g := &r.freed[i]; !g.hold.offer && !g.inOrder {
			count++
		}
	}
	if r.cart != nil && !r.changesOwner() {
		count++
	}
	return count
}

// givenUp returns what the request does not keep of a group. It keeps the used tickets, then those whose places are
// picked again with their types, those whose places are picked, and those whose types it names, and of each the oldest.
// Below level 7, picked places come first. A hold is always given up, and made anew.
func (r *seatRequest) givenUp(g *seatGroup) seatGroup {
	at := r.indexOfWantFor(g)
	if g.isHeld() || at < 0 {
		return *g
	}
	w, lost := &r.wanted[at], seatGroup{event: g.event, seat: g.seat}
	if w.kept >= g.size() {
		return lost
	}

	var picked, typed, others []uint64
	named := w.namedByType(g)
	repeated, displaced := w.namedByPlaceAndType(g)
	for _, number := range g.tickets {
		switch place, _ := g.event.placeOfTicket(number); {
		case slices.Contains(repeated, number), slices.Contains(displaced, number):
		case w.picked != "" && slices.Contains(w.places, place):
			picked = append(picked, number)
		case slices.Contains(named, number):
			typed = append(typed, number)
		default:
			others = append(others, number)
		}
	}

	if r.hasTypes {
		lost.tickets = g.event.usedFirst(slices.Concat(repeated, picked, typed, displaced, others))[w.kept:]
	} else {
		lost.tickets = slices.Concat(picked, g.event.usedFirst(others))[w.kept:]
	}
	slices.Sort(lost.tickets)
	return lost
}

// usedFirst returns those of some tickets that are checked in, and then the others.
func (e *event) usedFirst(tickets []uint64) []uint64 {
	var used, unused []uint64
	for _, number := range tickets {
		if e.isCheckedIn(number) {
			used = append(used, number)
		} else {
			unused = append(unused, number)
		}
	}
	return append(used, unused...)
}

// applyOrder changes the seats as the request of an order says, and returns the order. Seats are given up
// before others are taken, so no event is ever over its capacity.
func (m *Machine) applyOrder(r *seatRequest, former *order) *order {
	r.noteHeldTypes()
	customer := m.ensureCustomer(r.command.Customer, r.customer)
	next := m.nextOrder(r, former, m.customers.at(customer))
	m.setOrder(former, next)
	m.touchCustomer(customer)
	if r.cart != nil {
		m.endCart(r.cart)
	}

	for _, w := range r.wanted {
		if h, held := m.customers.at(customer).plainHold(w.event); held {
			takenOver := h.group(w.event)
			m.effects = append(m.effects, m.release(&takenOver, dems.ReasonOrder))
			m.removeSeats(&takenOver)
		}
		m.endWait(w.event, customer)
	}

	for i := range r.freed {
		if g := &r.freed[i]; g.inOrder && !r.isOfCart(g) {
			m.shrink(r, g)
		}
	}

	for i := range r.wanted {
		m.fillItem(r, next, &r.wanted[i])
		m.typeItem(r, next, &r.wanted[i])
	}
	return next
}

// fillItem holds the seats of a want, or books those of which the order has no tickets yet.
func (m *Machine) fillItem(r *seatRequest, o *order, w *want) {
	if o.isHeld() {
		m.hold(w.event, m.newHold(o.seat(w.category), w.seats, o.expires.Value()), w.places)
		return
	}

	kept, places := uint32(len(r.former(w).tickets)), w.places
	if kept > 0 && len(places) > 0 {
		var former []seating.Place
		places, former = m.reseat(m.groupOf(o, item{w.event.number, w.category}), w)
		if r.hasPartySeating {
			w.formerPlaces = w.event.plan().names(former)
		}
	}
	if kept < w.seats {
		m.book(w.event, o.seat(w.category), w.seats-kept, places)
	}
}

// shrink gives up what an order does not keep of a group, and notes that for the next fact.
func (m *Machine) shrink(r *seatRequest, g *seatGroup) {
	if lost := r.givenUp(g); lost.size() > 0 {
		m.removeSeats(&lost)
	}
	if kept := r.kept(g); kept < g.size() {
		m.dropped = append(m.dropped, g.item(g.size()-kept))
	}
}

// nextOrder returns the order that a request wants.
func (m *Machine) nextOrder(r *seatRequest, former *order, c *customer) *order {
	id := r.command.OrderID
	next := &order{id: id, tag: orderTag(c, id), customer: c.number, items: make([]item, len(r.wanted))}
	for i, w := range r.wanted {
		next.items[i] = item{w.event.number, w.category}
	}
	next.revision = m.nextOrderRevision()
	if r.command.Seconds == 0 {
		return next
	}

	began, expires, offered := m.now.atMost, m.inSeconds(r.command.Seconds), m.offeredUntil(r, former)
	if former != nil {
		began = former.began.Value()
		if r.command.By.IsCustomer() { // it has an hour, or the time that a shop or a manager has given the order
			expires = min(expires, max(began+1000*dems.MaxHoldSeconds, former.expires.Value()))
		}
	}

	next.began, next.offered = packed.NewUint48(began), packed.NewUint48(offered)
	next.expires = packed.NewUint48(max(expires, offered))
	return next
}

// offeredUntil returns the end of the offers that a held order takes over, or 0. It keeps the time of earlier offers
// until it gives up an event, so they cannot be traded for a long hold of something else.
func (s *state) offeredUntil(r *seatRequest, former *order) (end uint64) {
	if !feature.Has(s.Level(), feature.Tickets) {
		return 0
	}

	isGivenUp := func(i item) bool {
		return !slices.ContainsFunc(r.wanted, func(w want) bool { return w.event.number == i.event })
	}
	for _, o := range [...]*order{former, r.cart} {
		if o != nil && !slices.ContainsFunc(o.items, isGivenUp) {
			end = max(end, o.offered.Value())
		}
	}
	for i := range r.freed {
		if h := r.freed[i].hold; h.offer {
			end = max(end, h.expires)
		}
	}
	return end
}

// operateCancelOrder checks in this order: precondition,
// existence, whether it is only to be released, paid, checked in.
func (m *Machine) operateCancelOrder(command *dems.Command, result *dems.Result) dems.Code {
	o := m.orders.find(m.customer(command.Customer), command.OrderID)
	switch {
	case !command.If.Holds(m.revisionOf(o)):
		return dems.PreconditionFailed
	case o == nil:
		return dems.OrderNotFound
	case command.OnlyHeld && !o.isHeld():
		return dems.AlreadyBooked
	}

	groups := m.groupsOf(o)
	if code := m.mayCancel(groups, command.By); code != dems.OK {
		return code
	}

	m.cancel(groups)
	result.Order = new(m.endedOrder(o))
	result.Outcome = result.Order.State
	return dems.OK
}

// readOrder fills an order in and returns its version.
func (m *Machine) readOrder(command *dems.Command, result *dems.Result) uint64 {
	c := m.customer(command.Customer)
	o, version := m.orders.find(c, command.OrderID), m.customerVersion(command.Customer, c)
	if o == nil {
		result.Code = dems.OrderNotFound
		return version
	}

	result.Order = m.showOrder(new(dems.Order), o)
	for at, shown := range result.Order.Items {
		version = max(version, m.splitVersion(m.events.at(o.items[at].event), shown.Seats, shown.Places))
	}
	return version
}
