package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// applyOrder changes the seats as the validated request r says, and returns the order. former is the order as it was, or
// nil. Seats are given up before others are taken, so no event is ever over its capacity. The caller updates the waiting
// lists afterwards, so nobody can get a seat in between.
func (m *Machine) applyOrder(r *seatRequest, former *order) *order {
	// The order is stored before its seats, which refer to it by the number that setOrder gives it.
	customer := m.ensureCustomer(r.command.Customer, r.customer)
	next := m.nextOrder(r, former, m.customers.at(customer))
	m.setOrder(former, next)
	m.touchCustomer(customer) // the order has a new revision, even if no seat changes

	if r.cart != nil {
		m.endCart(r.cart)
	}
	for i := range r.wanted {
		m.endPlainHoldAndWait(r.wanted[i].event, customer)
	}
	for i := range r.freed {
		// The cart and the plain holds have ended above, which leaves the seats that the order itself had.
		if g := &r.freed[i]; g.inOrder && !r.isOfCart(g) {
			m.shrink(r, g)
		}
	}

	for i := range r.wanted {
		w := &r.wanted[i]
		m.fillItem(r, next, w)
		if w.givesTypes() {
			m.typeSeats(m.groupOf(next, item{w.event.number, w.category}), w, len(r.former(w).tickets))
		}
	}
	return next
}

// endCart ends a held order that another one takes over, and notes that for the next fact. All of it ends, also the seats
// that the other order does not want.
func (m *Machine) endCart(cart *order) {
	for _, g := range m.groupsOf(cart) {
		// The effect shows the places and types of the hold, so it is made while the hold exists.
		m.pending.effects = append(m.pending.effects, m.release(&g, dems.ReasonOrder))
		m.removeSeats(&g)
	}
	m.pending.changedOrders = append(m.pending.changedOrders, m.endedOrder(cart))
	m.removeOrder(cart)
}

// endPlainHoldAndWait ends the customer's hold outside orders and its wait for e, and notes that for the next fact.
// Neither may exist beside the seats of e that the order is about to get.
func (m *Machine) endPlainHoldAndWait(e *event, customer uint32) {
	if h, held := m.customers.at(customer).plainHold(e); held {
		takenOver := h.group(e)
		m.pending.effects = append(m.pending.effects, m.release(&takenOver, dems.ReasonOrder))
		m.removeSeats(&takenOver)
	}
	m.endWait(e, customer)
}

// shrink removes what the order gives up of its group g, and notes the loss for the next fact.
func (m *Machine) shrink(r *seatRequest, g *seatGroup) {
	if feature.Has(m.Level(), feature.Outbox) {
		m.pending.formerTickets += uint32(len(g.tickets))
	}
	if lost := r.givenUp(g); lost.size() > 0 {
		m.removeSeats(&lost)
	}

	// A hold is removed whole and then made again, so the fact reports the net loss and not what was removed.
	if kept := r.kept(g); kept < g.size() {
		m.pending.dropped = append(m.pending.dropped, g.item(g.size()-kept))
	}
}

// fillItem gives o the seats of w that it does not have after shrink.
func (m *Machine) fillItem(r *seatRequest, o *order, w *want) {
	if o.isHeld() { // shrink has removed its previous hold, so all seats are held again
		m.hold(w.event, m.newHold(o.seat(w.category), w.seats, o.expires.Value()), w.places)
		return
	}

	// The tickets that stay keep their numbers, and so their codes. They only move if the command picks other places.
	hadTickets := uint32(len(r.former(w).tickets))
	newPlaces := w.places
	if hadTickets > 0 && len(w.places) > 0 {
		var formerPlaces []seating.Place
		newPlaces, formerPlaces = m.reseat(m.groupOf(o, item{w.event.number, w.category}), w)
		if r.hasPartySeating { // results show them from level 5 on
			w.formerPlaces = w.event.plan().names(formerPlaces)
		}
	}
	if hadTickets < w.seats {
		m.book(w.event, o.seat(w.category), w.seats-hadTickets, newPlaces)
	}
}

// nextOrder returns the order of c that r asks for, without storing it.
func (m *Machine) nextOrder(r *seatRequest, former *order, c *customer) *order {
	id := r.command.OrderID
	next := &order{id: id, tag: orderTag(c, id), customer: c.number, items: make([]item, len(r.wanted))}
	for i, w := range r.wanted {
		next.items[i] = item{w.event.number, w.category}
	}
	next.revision = m.nextOrderRevision()
	if r.command.Seconds == 0 { // it is booked, and a booked order has no times
		return next
	}

	began := m.now.atMost
	expires := m.inSeconds(r.command.Seconds)
	if former != nil { // a hold is renewed; validateOrder has refused to hold a booked order
		began = former.began.Value()

		// Customers must not keep seats forever by renewing. They get MaxHoldSeconds from the first hold, or the later
		// time that a shop or a manager has given the order.
		if r.command.By.IsCustomer() {
			latest := max(began+1000*dems.MaxHoldSeconds, former.expires.Value())
			expires = min(expires, latest)
		}
	}

	// An offer from a waiting list may last much longer than a cart. Putting it into an order must not shorten it.
	offered := m.offeredUntil(r, former)
	next.began = packed.NewUint48(began)
	next.offered = packed.NewUint48(offered)
	next.expires = packed.NewUint48(max(expires, offered))
	return next
}

// offeredUntil returns the latest expiry among the waiting-list offers that the held order of r has taken over, in this
// request or an earlier one. It returns 0 if there are none.
func (s *state) offeredUntil(r *seatRequest, former *order) (end uint64) {
	if !feature.Has(s.Level(), feature.Tickets) {
		return 0
	}

	// An order does not record which of its events was offered. So it loses the time of earlier offers as soon as it gives
	// up any event. Otherwise an offer could be traded for a long hold of something else.
	isGivenUp := func(i item) bool {
		return !slices.ContainsFunc(r.wanted, func(w want) bool { return w.event.number == i.event })
	}
	for _, o := range [...]*order{former, r.cart} {
		if o != nil && !slices.ContainsFunc(o.items, isGivenUp) {
			end = max(end, o.offered.Value())
		}
	}

	for i := range r.freed { // the offers that this request takes over
		if h := r.freed[i].hold; h.offer {
			end = max(end, h.expires)
		}
	}
	return end
}
