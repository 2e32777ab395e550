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

// stock is what an item of an order has seats of.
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

// putOrder makes an order what the change of putOrder or cancelOrder says that it is.
func (l *Ledger) putOrder(c *dems.Change) {
	if len(c.Orders) != 1 || c.Orders[0].ID != c.OrderID || c.Orders[0].Customer != c.Customer {
		l.objectf("it does not have its order")
		return
	}

	order, key := &c.Orders[0], orderKey{c.Customer, c.OrderID}
	if !slices.Equal(itemsOf(order), c.OrderItems()) || order.State != c.Outcome {
		l.objectf("the order %s is not what was asked for", order.ID)
	}
	if c.Op == dems.CancelOrder && l.orders[key] == nil {
		l.objectf("the order %s does not exist", order.ID)
	}

	for of := range maps.Clone(l.orders[key]) {
		l.clearItem(l.event(of.event), order, of.category)
	}
	for _, item := range order.Items {
		l.fillItem(l.event(item.Event), order, &item)
	}
}

// clearItem ends the hold of a former item, or cancels the tickets that the order does not keep.
func (l *Ledger) clearItem(e *event, order *dems.Order, category string) {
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

	// Those that are checked in stay first, then the oldest.
	tickets := e.ticketsIn(order, category)
	isIn := func(t *ticket) bool { return !t.checkedIn.IsZero() }
	isOut := func(t *ticket) bool { return !isIn(t) }
	tickets = append(slices.DeleteFunc(slices.Clone(tickets), isOut), slices.DeleteFunc(tickets, isIn)...)
	for i, t := range tickets {
		stays := slices.ContainsFunc(kept, func(k dems.Ticket) bool { return k.Number == t.number })
		if stays != (i < len(kept)) {
			l.objectf("the order %s does not keep its oldest tickets", order.ID)
		}
		if !stays {
			l.cancel(e, order.Customer, t)
		}
	}
}

// ticketsIn returns the tickets that an order has of a category, oldest first.
func (e *event) ticketsIn(order *dems.Order, category string) []*ticket {
	return slices.DeleteFunc(slices.Clone(e.of(order.Customer).tickets), func(t *ticket) bool {
		return t.orderID != order.ID || t.category != category
	})
}

// fillItem adds the hold of an item, or its new tickets.
func (l *Ledger) fillItem(e *event, order *dems.Order, item *dems.OrderItem) {
	party := dems.Party{Seats: item.Seats, Category: item.Category, OrderID: order.ID}
	if order.State == dems.Held {
		l.hold(e, order.Customer, hold{Party: party, expires: order.Expires})
		return
	}

	for _, t := range item.Tickets {
		if e.ticket(order.Customer, t.Number) == nil {
			l.issue(e, order.Customer, party, t.Number)
		}
	}
}

// inspectOrders compares the orders that a change has touched with what it says of them.
func (l *Ledger) inspectOrders(c *dems.Change) {
	if c.Op == dems.RemoveEvent {
		l.inspectReleased(c.Effects)
		return
	}

	if c.Timed == dems.ExpireHold {
		l.inspectReleased(c.Effects)
	}

	lost := make(map[stock]int)
	for key, had := range l.ordered {
		for of, seats := range had {
			lost[of] += max(0, seats-l.orders[key][of])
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

// inspectReleased checks that a removal or an expiry releases held orders as a whole.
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
		return t.number == told.Number && t.checkedIn.Equal(told.CheckedIn) && told.Code == dems.TicketCode{}
	}
	for _, item := range order.Items {
		e := l.events[item.Event]
		if e == nil || !slices.EqualFunc(e.ticketsIn(order, item.Category), item.Tickets, isEqual) {
			return false
		}
	}
	return true
}
