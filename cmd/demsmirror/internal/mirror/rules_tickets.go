package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"dems"
)

func (b *batch) bookEvent(c *dems.Change) error {
	_, err := b.sellParty(c, c.Event, c.Customer, c.Party, c.By)
	return err
}

// cancelEvent cancels all of the customer's tickets for the event, including those in orders.
func (b *batch) cancelEvent(c *dems.Change) error {
	e, tickets, err := b.ticketsOf(c.Event, c.Customer, c.Count())
	for _, t := range tickets {
		b.cancel(c, t, e, cancelled)
	}
	return err
}

// swapEvent replaces the customer's tickets for one event with as many new ones for another.
func (b *batch) swapEvent(c *dems.Change) error {
	_, previous, err := b.ticketsOf(c.OldEvent, c.Customer, c.Count())
	if err != nil {
		return err
	}
	return b.reissue(c, previous, c.Event, c.Customer, c.Party, swapped)
}

func (b *batch) cancelTicket(c *dems.Change) error {
	e, t, err := b.ticket(c.Event, c.Customer, c.Ticket)
	if err == nil {
		b.cancel(c, t, e, cancelled)
	}
	return err
}

// replaceTicket gives a seat a new ticket, which can have another customer or order.
func (b *batch) replaceTicket(c *dems.Change) error {
	if c.Replaced == nil {
		return errors.New("it does not say which ticket was replaced")
	}
	e, previous, err := b.ticket(c.Event, c.Replaced.Customer, c.Replaced.Number)
	if err != nil {
		return err
	}

	next := &ticket{
		number: ref(c.Ticket), customer: userText(c.Customer), category: text(c.Category), place: text(c.Places),
		ticketType: text(c.TicketType),
	}
	if c.OrderID != "" {
		next.order = b.openOrder(c, keyOfOrder(c.Customer, c.OrderID)).id
	}
	if err := b.sell(c, next, e, c.By); err != nil {
		return err
	}

	reason := replaced
	if next.customer != previous.customer {
		reason = transferred
	}
	b.succeed(c, previous, next, reason)
	return nil
}

func (b *batch) reseatTicket(c *dems.Change) error {
	err := b.update(c.Event, c.Customer, c.Ticket, func(t *ticket) { t.place = text(c.Places) })
	if other := c.Exchanged; err == nil && other != nil {
		return b.update(c.Event, other.Customer, other.Number, func(t *ticket) { t.place = text(other.Place) })
	}
	return err
}

func (b *batch) setTicketType(c *dems.Change) error {
	return b.update(c.Event, c.Customer, c.Ticket, func(t *ticket) { t.ticketType = text(c.TicketType) })
}

// checkIn stores the time of the first check-in, which the change repeats when a guest returns.
func (b *batch) checkIn(c *dems.Change) error {
	return b.update(c.Event, c.Customer, c.Ticket, func(t *ticket) { t.checkedInAt = instantOf(c.CheckedIn) })
}

func (b *batch) undoCheckIn(c *dems.Change) error {
	return b.update(c.Event, c.Customer, c.Ticket, func(t *ticket) { t.checkedInAt = "" })
}

// ticket returns a valid ticket of customer for the event key, with the event's row.
func (b *batch) ticket(key dems.EventKey, customer dems.UserID, number uint64) (*event, *ticket, error) {
	e, err := b.event(key)
	if err != nil {
		return nil, nil, err
	}

	t := b.tickets[ref(number)]
	if t == nil || t.hasEnded() || t.event != e.id || t.customer != userText(customer) {
		return nil, nil, fmt.Errorf("%s has no valid ticket %d for %s", customer, number, key)
	}
	return e, t, nil
}

// update calls change with a valid ticket.
func (b *batch) update(key dems.EventKey, customer dems.UserID, number uint64, change func(*ticket)) error {
	_, t, err := b.ticket(key, customer, number)
	if err == nil {
		change(t)
		b.changedTickets[t.number] = t
	}
	return err
}

// ticketsOf returns the valid tickets of customer for the event key, oldest first. There must be count of them.
func (b *batch) ticketsOf(key dems.EventKey, customer dems.UserID, count uint32) (*event, []*ticket, error) {
	e, err := b.event(key)
	if err != nil {
		return nil, nil, err
	}

	tickets := b.validTickets(e, customer)
	if len(tickets) != int(count) {
		return nil, nil, fmt.Errorf("%s has %d valid tickets for %s, not %d", customer, len(tickets), key, count)
	}
	return e, tickets, nil
}

// validTickets returns the valid tickets of customer for e, oldest first.
func (b *batch) validTickets(e *event, customer dems.UserID) []*ticket {
	tickets := slices.Clone(b.ofHolder[holder{e.id, userText(customer)}])
	tickets = slices.DeleteFunc(tickets, func(t *ticket) bool { return t.hasEnded() || t.event != e.id })
	slices.SortFunc(tickets, func(a, b *ticket) int { return cmp.Compare(a.number, b.number) })
	return tickets
}

// sell adds t, which has its number, customer, order and seat, as a ticket for e that the user by has sold in c.
func (b *batch) sell(c *dems.Change, t *ticket, e *event, by dems.UserID) error {
	switch {
	case t.number <= b.lastTicket:
		// Saving it could overwrite an earlier sale.
		return fmt.Errorf("it issues ticket %d, but the copy's numbers already go up to %d", t.number, b.lastTicket)
	case t.customer == "":
		return errors.New("it has a customer ID that this version cannot read")
	}

	t.event = e.id
	t.bookedAt = instantOf(c.Time)
	t.bookedBy = userText(by)
	t.soldAt = t.bookedAt
	t.soldOn = t.soldAt.dayIn(b.zones.of(e.city))

	b.lastTicket = t.number
	b.changedTickets[t.number] = t
	b.index(t)
	return nil
}

// sellParty adds the tickets of a party that has just been booked. Their numbers are consecutive.
func (b *batch) sellParty(c *dems.Change, key dems.EventKey, customer dems.UserID, party dems.Party, by dems.UserID) ([]*ticket, error) {
	if party.Ticket == 0 {
		return nil, errNoNumbers
	}
	e, err := b.event(key)
	if err != nil {
		return nil, err
	}

	places, types := slices.Collect(party.Places.All()), slices.Collect(party.TicketTypes.All())
	tickets := make([]*ticket, party.Count())
	for i := range tickets {
		tickets[i] = &ticket{
			number: ref(party.Ticket) + ref(i), customer: userText(customer), category: text(party.Category),
			place: elementOrNone(places, i), ticketType: elementOrNone(types, i),
		}
		if err := b.sell(c, tickets[i], e, by); err != nil {
			return nil, err
		}
	}
	return tickets, nil
}

// elementOrNone returns list[i]. A party's lists are empty if its seats have no numbers or no types.
func elementOrNone(list []string, i int) text {
	if i >= len(list) {
		return ""
	}
	return text(list[i])
}

// reissue replaces previous with the new tickets of party for the event key. The party has as many seats.
func (b *batch) reissue(c *dems.Change, previous []*ticket, key dems.EventKey, customer dems.UserID, party dems.Party, reason text) error {
	tickets, err := b.sellParty(c, key, customer, party, c.By)
	for i, next := range tickets {
		next.order = previous[i].order
		b.succeed(c, previous[i], next, reason)
		next.soldOn = next.soldAt.dayIn(b.zones.of(text(key.ID.City.String()))) // a swap can lead to another city
	}
	return err
}

// succeed ends previous in favour of next. That is neither a cancellation nor a sale, so the original sale moves to next.
func (b *batch) succeed(c *dems.Change, previous, next *ticket, reason text) {
	next.replaces = previous.number
	next.soldAt = previous.soldAt
	next.soldOn = previous.soldOn

	previous.soldAt = ""
	previous.soldOn = ""
	b.end(c, previous, reason)
}

// cancel ends a ticket for e, and counts that as a cancellation.
func (b *batch) cancel(c *dems.Change, t *ticket, e *event, reason text) {
	b.end(c, t, reason)
	t.cancelledOn = t.endedAt.dayIn(b.zones.of(e.city))
}

func (b *batch) end(c *dems.Change, t *ticket, reason text) {
	t.endedAt = instantOf(c.Time)
	t.endedBy = userText(c.By)
	t.endReason = reason
	b.changedTickets[t.number] = t
}
