package fsm

import (
	"slices"

	"dems"
)

// A putOrder states all seats that an order is to have, held or booked. It takes three steps:
//
//  1. requestItems builds a seatRequest that frees everything the order has or takes over, and wants the new items.
//  2. validateOrder decides whether the request is allowed. Nothing has changed up to here.
//  3. applyOrder (order_apply.go) makes the change, and cannot fail.

// noItem stands for the index of an item in a rejection that concerns the order as a whole, or an item that the command
// leaves out.
const noItem = -1

// operatePutOrder makes an order what the command says, or changes nothing. The order in its result is valid
// until the next call.
func (m *Machine) operatePutOrder(command *dems.Command, result *dems.Result) dems.Code {
	c := m.customer(command.Customer)
	former := m.orders.find(c, command.OrderID) // nil if the order is new
	if !command.If.Holds(m.revisionOf(former)) {
		return dems.PreconditionFailed
	}

	r := m.newRequest(command, c)
	if from := command.FromOrder; from != nil {
		// Only a held order can be taken over. The tickets of a booked one must not change hands in this way.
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
		r.describeRefusal(code, at, result)
		return code
	}

	next := m.applyOrder(r, former)
	result.Order = m.showOrder(&m.buffers.answer, next)
	result.New = former == nil
	result.Outcome = result.Order.State
	for i := range r.wanted {
		result.Order.Items[i].FormerPlaces = r.wanted[i].formerPlaces
	}

	// The fact lists the command's own order first, before the cart that applyOrder may have ended.
	m.pending.changedOrders = slices.Insert(m.pending.changedOrders, 0, *result.Order)
	m.updateWaitlistsAfter(r)
	return dems.OK
}

// describeRefusal adds to result what the caller needs to correct the item at index at, which may be noItem.
func (r *seatRequest) describeRefusal(code dems.Code, at int, result *dems.Result) {
	if at != noItem {
		result.Item = new(at)
		result.Party.Places = r.atFault
	}
	if code == dems.UnknownTicketType {
		result.Party.TicketTypes = r.wanted[at].event.listedTypes()
	}
}

// requestItems fills in the request of an order. It frees the seats of the order as it was and of the cart, and adds one
// want for each item of the command. A rejection comes with the index of its item.
func (m *Machine) requestItems(r *seatRequest, former *order) (dems.Code, int) {
	for _, g := range m.groupsOf(former) {
		r.free(g)
	}
	for _, g := range m.groupsOf(r.cart) {
		if r.changesOwner() {
			r.freeOfOther(g)
		} else {
			r.free(g)
		}
	}

	for at, wanted := range r.command.OrderItems() {
		_, e := m.find(wanted.Event)
		if e == nil {
			return dems.EventNotFound, at
		}
		r.freePlainHold(e)

		w := want{
			event: e, category: e.categoryNamed(wanted.Category), seats: wanted.Seats,
			picked: wanted.Places, apart: wanted.Apart, types: wanted.TicketTypes,
		}
		freed := r.freedIn(e, w.category)
		w.kept = min(w.seats, freed)
		if r.changesOwner() {
			// The customer's own seats are kept first. Only the rest come from the other customer.
			inCart := m.groupOf(r.cart, item{e.number, w.category})
			own := freed - inCart.size()
			w.received = w.kept - min(w.kept, own)
		}
		r.want(w)
	}
	return dems.OK, noItem
}

// freePlainHold frees the hold or offer that the customer has of e outside orders, if there is one. An order with an item
// of e takes it over, because such a hold cannot exist beside other seats of the event.
func (r *seatRequest) freePlainHold(e *event) {
	h, held := r.customer.plainHold(e)
	if !held {
		return
	}

	// An earlier item with another category of e may have freed it. No other freed group can be of e, except one in
	// another customer's cart.
	isFreed := slices.ContainsFunc(r.freed, func(g seatGroup) bool { return g.event == e && !r.isOfCart(&g) })
	if !isFreed {
		r.free(h.group(e))
	}
}

// changesOwner reports whether the request takes over the cart of another customer.
func (r *seatRequest) changesOwner() bool {
	return r.cart != nil && r.command.FromOrder.Customer != r.command.Customer
}

// isOfCart reports whether the freed group g belongs to the cart that the request takes over.
func (r *seatRequest) isOfCart(g *seatGroup) bool {
	return r.cart != nil && g.seat == r.cart.seat(g.category)
}

// validateOrder returns why r is rejected and the index of the item at fault, or OK. It checks in this order: paid,
// category, ticket type, whether a booked order would be held, the seatChecks, number of holds, ambiguity, checked in.
func (m *Machine) validateOrder(r *seatRequest, former *order) (dems.Code, int) {
	wantsHold := r.command.Seconds != 0

	// Customers may hold the seats of a paid event themselves. Only booking them has to go through the shop.
	if !wantsHold {
		if at, isForbidden := r.forbiddenPaidChange(); isForbidden {
			return dems.ForbiddenRole, at
		}
	}
	if at := r.indexOfUnsoldCategory(); at >= 0 {
		return dems.UnknownCategory, at
	}
	if at := r.indexOfUnlistedType(); at >= 0 {
		return dems.UnknownTicketType, at
	}

	// Tickets never turn back into a hold, which would expire. A late request to hold must not undo a confirmation.
	isBooked := former != nil && !former.isHeld()
	if wantsHold && isBooked {
		return dems.AlreadyBooked, noItem
	}
	if code, at := m.validateSeats(r); code != dems.OK {
		return code, at
	}

	// A held order counts as one hold, however many items it has. So only a new one can exceed the limit.
	addsHold := wantsHold && former == nil
	if addsHold && m.countedHolds(r.customer)-r.freedHolds() >= dems.MaxHolds {
		return dems.TooManyHolds, noItem
	}

	// These come last, because which tickets are given up depends on the places that validateSeats has found.
	if code, at := r.validateTypes(); code != dems.OK {
		return code, at
	}
	for i := range r.freed {
		g := &r.freed[i]
		if m.checkInForbidsCancelling([]seatGroup{r.givenUp(g)}, r.command.By) {
			return dems.AlreadyCheckedIn, r.indexOfWantFor(g) // which is noItem if the command leaves the item out
		}
	}
	return dems.OK, noItem
}

// forbiddenPaidChange reports whether booking r would add, change or cancel tickets of a paid event although its user may
// not, and for which item. Customers can still change the other items of such an order, if they repeat the paid ones.
func (r *seatRequest) forbiddenPaidChange() (at int, isForbidden bool) {
	by := r.command.By
	for at := range r.wanted {
		w := &r.wanted[at]
		if w.event.forbidsSelfService(by) && !r.repeatsTickets(w) {
			return at, true
		}
	}

	// Leaving an item out cancels its tickets.
	for i := range r.freed {
		isLeftOut := r.indexOfWantFor(&r.freed[i]) < 0
		if isLeftOut && anyForbidsSelfService(r.freed[i:i+1], by) {
			return noItem, true
		}
	}
	return noItem, false
}

// repeatsTickets reports whether w asks for exactly the tickets that the order has: their number, places and types.
func (r *seatRequest) repeatsTickets(w *want) bool {
	for i := range r.freed {
		g := &r.freed[i]
		hasSameSeats := w.matches(g) && len(g.tickets) == int(w.seats) // a hold has no tickets
		if hasSameSeats && !w.movesTickets(g) && !r.retypesTickets(w, g) {
			return true
		}
	}
	return false
}

// freedHolds returns how many of the holds that count towards dems.MaxHolds a new order takes over.
func (r *seatRequest) freedHolds() (count int) {
	for i := range r.freed {
		// Offers from a waiting list never count. Seats in an order are those of the cart, which is counted below.
		if g := &r.freed[i]; !g.hold.offer && !g.inOrder {
			count++
		}
	}
	if r.cart != nil && !r.changesOwner() { // another customer's cart counts towards that customer's limit
		count++
	}
	return count
}

// givenUp returns the seats of the freed group g that have to be removed.
func (r *seatRequest) givenUp(g *seatGroup) seatGroup {
	if g.isHeld() { // a hold is never changed; applyOrder makes a new one, or tickets, for the seats that are kept
		return *g
	}
	at := r.indexOfWantFor(g)
	if at < 0 { // the command leaves the item out
		return *g
	}

	w := &r.wanted[at]
	lost := seatGroup{event: g.event, seat: g.seat}
	switch {
	case w.stay != nil:
		lost.tickets = slices.DeleteFunc(slices.Clone(g.tickets), func(number uint64) bool { return slices.Contains(w.stay, number) })
	case w.kept < g.size():
		lost.tickets = r.ticketsToKeepFirst(w, g)[w.kept:]
		slices.Sort(lost.tickets)
	}
	return lost
}

// ticketsToKeepFirst ranks the tickets of g for an item that shrinks to w. A command cannot name ticket numbers, so the
// places and types that it repeats show which tickets the customer means to keep. Of equal ones, the oldest comes first.
// From level 11 on, want.pairWith decides instead if w has types.
func (r *seatRequest) ticketsToKeepFirst(w *want, g *seatGroup) []uint64 {
	repeated, displaced := w.namedByPlaceAndType(g)
	namedByType := w.namedByType(g)

	var picked, typed, others []uint64
	for _, number := range g.tickets {
		place, _ := g.event.placeOfTicket(number)
		switch {
		case slices.Contains(repeated, number), slices.Contains(displaced, number):
			// It has its rank already.
		case w.picked != "" && slices.Contains(w.places, place):
			picked = append(picked, number)
		case slices.Contains(namedByType, number):
			typed = append(typed, number)
		default:
			others = append(others, number)
		}
	}

	if !r.hasTypes {
		// Below level 7, a picked place ranks even above a used ticket. The lists that depend on types are empty.
		return slices.Concat(picked, g.event.usedFirst(others))
	}
	// A guest who has been admitted keeps the ticket, whatever the command names.
	return g.event.usedFirst(slices.Concat(repeated, picked, typed, displaced, others))
}

// usedFirst returns tickets with those that are checked in moved to the front.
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

// operateCancelOrder checks in this order: precondition, existence, whether it is only to be released, paid, checked in.
func (m *Machine) operateCancelOrder(command *dems.Command, result *dems.Result) dems.Code {
	o := m.orders.find(m.customer(command.Customer), command.OrderID)
	switch {
	case !command.If.Holds(m.revisionOf(o)):
		return dems.PreconditionFailed
	case o == nil:
		return dems.OrderNotFound
	case command.OnlyHeld && !o.isHeld():
		// The caller means to release a cart, but the order was confirmed in the meantime. Its tickets must stay.
		return dems.AlreadyBooked
	}

	groups := m.groupsOf(o)
	if code := m.mayCancel(groups, command.By); code != dems.OK {
		return code
	}

	// The order goes with its last seat. Orders are never changed in place, so o still describes it afterwards.
	m.cancel(groups)
	result.Order = new(m.endedOrder(o))
	result.Outcome = result.Order.State
	return dems.OK
}

// readOrder fills an order in and returns its version.
func (m *Machine) readOrder(command *dems.Command, result *dems.Result) uint64 {
	c := m.customer(command.Customer)
	version := m.customerVersion(command.Customer, c) // every change of an order touches its customer
	o := m.orders.find(c, command.OrderID)
	if o == nil {
		result.Code = dems.OrderNotFound
		return version
	}

	result.Order = m.showOrder(new(dems.Order), o)

	// A new seating plan can split or join a party without touching the customer, and the version must grow with that.
	for at, shown := range result.Order.Items {
		version = max(version, m.splitVersion(m.events.at(o.items[at].event), shown.Seats, shown.Places))
	}
	return version
}
