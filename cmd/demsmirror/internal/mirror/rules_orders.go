package mirror

import (
	"errors"
	"fmt"
	"slices"

	"dems"
)

// updateOrder makes the copy of an order equal to shown, which is how c has left it.
func (b *batch) updateOrder(c *dems.Change, shown *dems.Order) error {
	key := keyOfOrder(shown.Customer, shown.ID)
	o := b.orders[key]
	if c.Op == dems.PutOrder && len(shown.Items) > 0 {
		o = b.openOrder(c, key)
	}
	if o == nil {
		return fmt.Errorf("%s has no order %s", shown.Customer, shown.ID)
	}
	b.changedOrders[o.id] = o

	if err := b.updateTickets(c, o, shown); err != nil {
		return err
	}

	switch shown.State {
	case dems.Held:
		return b.hold(o, shown)
	case dems.Booked:
		b.book(c, o)
	case dems.Released, dems.Cancelled:
		b.endOrder(c, o, finalState(c, shown))
	default:
		return errors.New("its order has a state that this version does not know")
	}
	return nil
}

// openOrder returns the order with key, and creates it if there is none. The caller sets its state.
func (b *batch) openOrder(c *dems.Change, key orderKey) *order {
	if b.orders[key] == nil {
		b.lastOrder++
		b.orders[key] = &order{id: b.lastOrder, orderKey: key, createdAt: instantOf(c.Time)}
	}
	return b.orders[key]
}

// finalState returns the state of an order that c has ended. DEMS only says that it was released or cancelled, but a report
// must not count a cart that was taken over as abandoned, or an order that was given away as refunded.
func finalState(c *dems.Change, shown *dems.Order) text {
	switch {
	case c.Timed == dems.ExpireHold:
		return expired
	case c.Op == dems.PutOrder:
		return takenOver
	case c.Op == dems.ReplaceTicket:
		return transferred
	case shown.State == dems.Released:
		return released
	}
	return cancelled
}

func (b *batch) hold(o *order, shown *dems.Order) error {
	o.state = held
	o.expiresAt = instantOf(shown.Expires)

	items := make([]cartItem, len(shown.Items))
	for i, item := range shown.Items {
		e, err := b.event(item.Event)
		if err != nil {
			return err
		}
		items[i] = cartItem{order: o.id, item: int64(i + 1), event: e.id, category: text(item.Category), seats: int64(item.Seats)}
	}
	b.changedCarts[o.id] = items
	return nil
}

func (b *batch) book(c *dems.Change, o *order) {
	if o.state == booked { // it keeps its first time, even if an export has left that unknown
		return
	}

	o.state = booked
	o.expiresAt = ""
	o.bookedAt = instantOf(c.Time)
	b.changedCarts[o.id] = nil // its tickets take the place of the items
}

func (b *batch) endOrder(c *dems.Change, o *order, state text) {
	o.state = state
	o.endedAt = instantOf(c.Time)
	b.changedOrders[o.id] = o
	delete(b.orders, o.orderKey)
}

// updateTickets makes the valid tickets of o those of shown.
//
// The change of a putOrder or cancelOrder does not say which tickets were sold or cancelled, so that is the difference between
// the two. The rule of any other operation has already added and ended its tickets, so there a difference is an error.
func (b *batch) updateTickets(c *dems.Change, o *order, shown *dems.Order) error {
	mayDiffer := c.Op == dems.PutOrder || c.Op == dems.CancelOrder
	dropped := slices.DeleteFunc(slices.Clone(b.ofOrder[o.id]), (*ticket).hasEnded)

	for _, item := range shown.Items {
		e, err := b.event(item.Event)
		if err != nil {
			return err
		}

		for _, listed := range item.Tickets {
			at := slices.IndexFunc(dropped, func(t *ticket) bool { return t.number == ref(listed.Number) && t.event == e.id })
			switch {
			case at >= 0:
				b.setSeat(dropped[at], &listed)
				dropped = slices.Delete(dropped, at, at+1)
			case mayDiffer:
				t := &ticket{number: ref(listed.Number), order: o.id, customer: o.customer, category: text(item.Category)}
				if err := b.sell(c, t, e, c.By); err != nil {
					return err
				}
				b.setSeat(t, &listed)
			default:
				return fmt.Errorf("the order %s has no valid ticket %d for %s", o.orderID, listed.Number, item.Event)
			}
		}
	}

	switch {
	case mayDiffer && o.state == booked: // for an order that was held, c.Dropped counts held seats
		return b.cancelDropped(c, dropped)
	case len(dropped) > 0:
		return fmt.Errorf("ticket %d is no longer in the order %s", dropped[0].number, o.orderID)
	}
	return nil
}

// setSeat gives t the seat number and the ticket type of listed.
func (b *batch) setSeat(t *ticket, listed *dems.Ticket) {
	if t.place != text(listed.Place) || t.ticketType != text(listed.TicketType) {
		t.place = text(listed.Place)
		t.ticketType = text(listed.TicketType)
		b.changedTickets[t.number] = t
	}
}

// cancelDropped cancels the tickets that a booked order has lost. They must be those that c.Dropped counts.
func (b *batch) cancelDropped(c *dems.Change, tickets []*ticket) error {
	for _, item := range c.Dropped {
		e, err := b.event(item.Event)
		if err != nil {
			return err
		}

		for range item.Seats {
			at := slices.IndexFunc(tickets, func(t *ticket) bool { return t.event == e.id && t.category == text(item.Category) })
			if at < 0 {
				return fmt.Errorf("it drops more tickets for %s than the order has lost", item.Event)
			}
			b.cancel(c, tickets[at], e, cancelled)
			tickets = slices.Delete(tickets, at, at+1)
		}
	}

	if len(tickets) > 0 {
		return fmt.Errorf("ticket %d is neither kept nor dropped", tickets[0].number)
	}
	return nil
}
