package ledger

import (
	"maps"
	"slices"

	"dems"
)

type orderKey struct {
	customer dems.UserID
	id       string
}

// stock identifies an item of an order by its event and category.
type stock struct {
	event    dems.EventKey
	category string
}

func seatsOf(items []dems.Item) map[stock]int {
	seats := make(map[stock]int)
	for _, item := range items {
		seats[stock{item.Event, item.Category}] += int(item.Seats)
	}
	return seats
}

func itemsOf(order *dems.Order) (items []dems.Item) {
	for _, item := range order.Items {
		items = append(items, item.Item)
	}
	return items
}

func hasEvent(seats map[stock]int, event dems.EventKey) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(seats)), func(of stock) bool { return of.event == event })
}

// formerSeats returns the seats that an order had before the step.
func (l *Ledger) formerSeats(order orderKey) map[stock]int {
	if seats, touched := l.ordered[order]; touched {
		return seats
	}
	return l.orders[order]
}

// putOrder applies the change of a putOrder or cancelOrder.
func (l *Ledger) putOrder(c *dems.Change) {
	if len(c.Orders) == 0 || c.Orders[0].ID != c.OrderID || c.Orders[0].Customer != c.Customer {
		l.objectf("it does not have its order")
		return
	}

	order, key := &c.Orders[0], orderKey{c.Customer, c.OrderID}
	if !slices.EqualFunc(itemsOf(order), c.OrderItems(), Fulfils) || order.State != c.Outcome {
		l.objectf("the order %s is not what was asked for", order.ID)
	}
	if c.Op == dems.CancelOrder && l.orders[key] == nil {
		l.objectf("the order %s does not exist", order.ID)
	}

	for i, asked := range c.OrderItems()[:min(len(c.OrderItems()), len(order.Items))] {
		l.checkTypes(c, asked, &order.Items[i])
	}

	for of := range maps.Clone(l.orders[key]) {
		l.clearItem(l.event(of.event), c, of.category)
	}
	for _, item := range order.Items {
		l.fillItem(l.event(item.Event), order, &item)
	}
}

// Fulfils reports whether the item of an order is what was asked for: with the picked places, if there are any.
func Fulfils(item, asked dems.Item) bool {
	hasPlaces := asked.Places == "" || slices.Equal(slices.Sorted(item.Places.All()), slices.Sorted(asked.Places.All()))
	return hasPlaces && item.Event == asked.Event && item.Seats == asked.Seats && item.Category == asked.Category
}

// clearItem ends the hold of a former item, or cancels the tickets that the order does not keep.
func (l *Ledger) clearItem(e *event, c *dems.Change, category string) {
	order := &c.Orders[0]
	party := dems.Party{Category: category, OrderID: order.ID}
	if e.holdOf(order.Customer, party) >= 0 {
		l.release(e, order.Customer, party)
		return
	}
	if order.State == dems.Held {
		l.objectf("the booked order %s is held again", order.ID)
	}

	var kept []dems.Ticket
	for _, item := range order.Items {
		if item.Event == e.key && item.Category == category {
			kept = item.Tickets
		}
	}

	var asked dems.Item
	for _, item := range c.OrderItems() {
		if item.Event == e.key && item.Category == category {
			asked = item
		}
	}

	tickets := e.ticketsIn(order, category)
	stays := func(t *ticket) bool {
		return slices.ContainsFunc(kept, func(k dems.Ticket) bool { return k.Number == t.number })
	}
	if !keepsRightTickets(tickets, stays, asked) {
		l.objectf("the order %s does not keep its oldest tickets", order.ID)
	}
	for _, t := range slices.DeleteFunc(tickets, stays) {
		l.cancel(e, order.Customer, t)
	}
}

// keepsRightTickets reports whether an item that is updated to asked keeps the right ones of its tickets. In order of
// priority, those are the used ones, those that asked specifies by seat number and ticket type, by seat number, and by
// ticket type, and then the oldest.
//
// Below level 7, a specified seat number ranks above use. Changes do not show the level, so both rankings are accepted
// unless asked has ticket types, which need level 7. With those, the choice of level 11 is accepted, too.
func keepsRightTickets(tickets []*ticket, stays func(*ticket) bool, asked dems.Item) bool {
	isPicked := func(t *ticket) bool { return slices.Contains(slices.Collect(asked.Places.All()), t.place) }
	// keepsBy sorts the tickets by preferences, the most important first, and reports whether exactly the first
	// asked.Seats of them stay.
	keepsBy := func(preferences ...func(*ticket) bool) bool {
		ranked := tickets
		for _, isPreferred := range slices.Backward(preferences) {
			others := slices.DeleteFunc(slices.Clone(ranked), isPreferred)
			ranked = append(slices.DeleteFunc(slices.Clone(ranked), func(t *ticket) bool { return !isPreferred(t) }), others...)
		}

		count := min(len(ranked), int(asked.Seats))
		return !slices.ContainsFunc(ranked[count:], stays) && len(slices.DeleteFunc(slices.Clone(ranked[:count]), stays)) == 0
	}

	if asked.TicketTypes != "" {
		isNamed := namedByType(tickets, stays, asked) // used tickets of other types may leave no room for all of these
		hasSeat := repeatedSeats(tickets, asked)
		isRepeated := func(t *ticket) bool { return hasSeat[t] }
		keepsPlace := func(t *ticket) bool {
			has, isAsked := hasSeat[t]
			return isPicked(t) && has == isAsked
		}
		return keepsByType(tickets, stays, asked) ||
			keepsBy((*ticket).isUsed, isRepeated, keepsPlace, isNamed, func(t *ticket) bool { return isNamed(t) && stays(t) }, isPicked)
	}
	isUsedElsewhere := func(t *ticket) bool { return t.isUsed() && !isPicked(t) }
	return keepsBy((*ticket).isUsed, isPicked) || keepsBy(isPicked, isUsedElsewhere)
}

// ticketsIn returns the tickets that an order has of a category, oldest first.
func (e *event) ticketsIn(order *dems.Order, category string) []*ticket {
	return slices.DeleteFunc(slices.Clone(e.of(order.Customer).tickets), func(t *ticket) bool {
		return t.orderID != order.ID || t.category != category
	})
}

// fillItem adds the hold of an item, or its new tickets. Those that it keeps may get other places.
func (l *Ledger) fillItem(e *event, order *dems.Order, item *dems.OrderItem) {
	party := dems.Party{Seats: item.Seats, Category: item.Category, OrderID: order.ID, Places: item.Places}
	party.TicketTypes = item.TicketTypes
	if order.State == dems.Held {
		l.hold(e, order.Customer, hold{Party: party, expires: order.Expires})
		return
	}

	for i, told := range item.Tickets {
		seat, t := seatOf(party, i), e.ticket(order.Customer, told.Number)
		if t == nil {
			l.issue(e, order.Customer, seat, told.Number)
			continue
		}

		if former := seatOf(dems.Party{Places: item.FormerPlaces}, i).Places; item.FormerPlaces != "" && former != t.party().Places {
			l.objectf("ticket %d had another place than %q", t.number, former)
		}
		l.moveTicket(e, t, seat.Places)
		t.kind = nameOf(seat.TicketTypes)
	}
}

// reviseOrders checks and records the new revisions of the orders that still exist after c. Below level 4, orders have
// none.
func (l *Ledger) reviseOrders(c *dems.Change) {
	given := make(map[orderKey]uint64)
	for _, order := range c.Orders {
		given[orderKey{order.Customer, order.ID}] = order.Revision
	}
	for _, one := range c.Affected {
		given[orderKey{one.Customer, one.OrderID}] = one.Revision
	}
	if c.Archived != nil {
		for _, order := range c.Archived.Orders {
			given[orderKey{order.Customer, order.ID}] = order.Revision
		}
	}

	for key, revision := range given {
		switch former := l.orderRevisions[key]; {
		case l.orders[key] == nil:
		case revision > former:
			l.orderRevisions[key] = revision
		case len(l.orderRevisions) > 0:
			l.objectf("the order %s of %s gets revision %d after %d", key.id, key.customer, revision, former)
		}
	}
}

// inspectOrders compares the orders that a change has touched with what it says of them.
func (l *Ledger) inspectOrders(c *dems.Change) {
	if c.Op == dems.RemoveEvent {
		l.inspectReleased(c.Effects)
		return
	}

	if from := c.FromOrder; from != nil && l.ordered[orderKey{from.Customer, from.ID}] == nil {
		l.objectf("the order %s of %s is not taken over", from.ID, from.Customer)
	}
	if c.Timed == dems.ExpireHold || c.FromOrder != nil {
		l.inspectReleased(c.Effects)
	}

	lost := make(map[stock]int)
	for key, had := range l.ordered {
		for of, seats := range had {
			if !takesOver(c, key) { // the effects have those seats
				lost[of] += max(0, seats-l.orders[key][of])
			}
		}

		isNamed := func(order dems.Order) bool { return orderKey{order.Customer, order.ID} == key }
		if !slices.ContainsFunc(c.Orders, isNamed) {
			l.objectf("the order %s of %s changes, and is not named", key.id, key.customer)
		}
	}

	maps.DeleteFunc(lost, func(_ stock, seats int) bool { return seats == 0 })
	if !maps.Equal(lost, seatsOf(c.Dropped)) {
		l.objectf("the orders have lost other seats than %v", c.Dropped)
	}

	for i := range c.Orders {
		if !l.has(&c.Orders[i]) {
			l.objectf("the order %s of %s is not as the change says", c.Orders[i].ID, c.Orders[i].Customer)
		}
	}
}

func takesOver(c *dems.Change, order orderKey) bool {
	return c.FromOrder != nil && *c.FromOrder == dems.OrderKey{Customer: order.customer, ID: order.id}
}

// inspectReleased checks that a removal, a takeover or an expiry releases held orders as a whole.
func (l *Ledger) inspectReleased(effects []dems.SeatEffect) {
	for _, effect := range effects {
		if l.orders[orderKey{effect.Customer, effect.OrderID}] != nil {
			l.objectf("the order %s of %s is partly released", effect.OrderID, effect.Customer)
		}
	}
}

// has reports whether the ledger has the seats and the tickets of an order, and no others.
func (l *Ledger) has(order *dems.Order) bool {
	if !maps.Equal(l.orders[orderKey{order.Customer, order.ID}], seatsOf(itemsOf(order))) {
		return false
	}

	isEqual := func(t *ticket, told dems.Ticket) bool {
		isAsUsed := t.checkedIn.Equal(told.CheckedIn) && t.outside == told.Outside
		hasSeat := t.place == told.Place && t.kind == told.TicketType
		return t.number == told.Number && isAsUsed && hasSeat && told.Code == dems.TicketCode{}
	}
	for _, item := range order.Items {
		e := l.events[item.Event]
		if e == nil || !slices.EqualFunc(e.ticketsIn(order, item.Category), item.Tickets, isEqual) {
			return false
		}
	}
	return true
}
