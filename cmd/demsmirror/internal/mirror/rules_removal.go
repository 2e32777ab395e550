package mirror

import (
	"errors"
	"fmt"
	"slices"

	"dems"
	"dems/cmd/demsmirror/internal/database"
)

// removeEvent ends an event, moves or cancels the bookings that the change lists, and ends the carts that it releases.
// finishRemoval does the rest.
func (b *batch) removeEvent(c *dems.Change) error {
	e, err := b.event(c.Event)
	if err != nil {
		return err
	}

	e.endedAt, e.endReason = instantOf(c.Time), removed
	if c.Archived != nil {
		e.endReason = archived
	}
	b.changedEvents[e.id] = e

	for i := range c.Affected {
		if err := b.displace(c, e, &c.Affected[i]); err != nil {
			return err
		}
	}
	return b.releaseCarts(c)
}

// displace moves or cancels one booking of the removed event e.
func (b *batch) displace(c *dems.Change, e *event, a *dems.Affected) error {
	tickets, err := b.affectedTickets(e, a)
	switch {
	case err != nil:
		return err
	case a.Outcome == dems.Cancelled:
		for _, t := range tickets {
			b.cancel(c, t, e, eventRemoved)
		}
		return nil
	case a.Outcome != dems.Rebooked:
		return errors.New("one of its bookings has an outcome that this version does not know")
	case a.Tickets == nil: // at feature level 3, the customer got new tickets
		return b.reissue(c, tickets, a.Event, a.Customer, a.Party, rebooked)
	}

	target, err := b.event(a.Event)
	if err != nil {
		return err
	}

	// The tickets keep their numbers and types. The target is in the same city, so the day of the sale stays, too.
	places := slices.Collect(a.Places.All())
	for i, t := range tickets {
		t.event = target.id
		t.place = elementOrNone(places, i)
		t.checkedInAt = ""
		b.changedTickets[t.number] = t
	}
	return nil
}

// affectedTickets returns the tickets of a booking of e, oldest first. A customer has one booking for each order and category.
func (b *batch) affectedTickets(e *event, a *dems.Affected) ([]*ticket, error) {
	var order ref
	if o := b.orders[keyOfOrder(a.Customer, a.OrderID)]; o != nil {
		order = o.id
	}
	tickets := slices.DeleteFunc(b.validTickets(e, a.Customer), func(t *ticket) bool {
		return t.order != order || t.category != text(a.Category)
	})

	hasNumber := func(t *ticket, number uint64) bool { return t.number == ref(number) }
	if len(tickets) != int(a.Count()) || a.Tickets != nil && !slices.EqualFunc(tickets, *a.Tickets, hasNumber) {
		return nil, fmt.Errorf("%s has other tickets for the event than it lists", a.Customer)
	}
	return tickets, nil
}

// releaseCarts ends the held orders that a removal releases. It has an effect for each of their items, and no Orders.
func (b *batch) releaseCarts(c *dems.Change) error {
	carts := map[orderKey]bool{}
	for _, effect := range c.Effects {
		if effect.Outcome == dems.Released && effect.OrderID != "" {
			carts[keyOfOrder(effect.Customer, effect.OrderID)] = true
		}
	}

	for key := range carts {
		o := b.orders[key]
		if o == nil || o.state != held {
			return fmt.Errorf("%s has no held order %s", key.customer, key.orderID)
		}
		b.endOrder(c, o, released)
	}
	return nil
}

// finishRemoval ends the tickets of an archived event, and the orders that a removal has left without tickets. It works in
// the database, because an archive lists neither, and can have a million of them.
func finishRemoval(tx *database.Tx, c *dems.Change, event ref) error {
	at := instantOf(c.Time)
	state, want := cancelled, int64(0)
	if c.Archived != nil {
		state, want = archived, int64(c.Archived.Tickets)
	}

	// Any other removal has moved or cancelled all tickets by now, so this finds none.
	remaining, err := tx.Exec(`update tickets set ended_at = $1, ended_by = $2, end_reason = $3
		where event_ref = $4 and ended_at is null`, at, userText(c.By), archived, event)
	if err != nil {
		return err
	}
	if remaining != want {
		return misfit(c, fmt.Errorf("%s has %d valid tickets left, not %d", c.Event, remaining, want))
	}

	_, err = tx.Exec(`update orders set state = $1, ended_at = $2
		where id in (select order_ref from tickets where event_ref = $3) and ended_at is null
		and not exists (select 1 from tickets where order_ref = orders.id and ended_at is null)`, state, at, event)
	if err != nil || c.Archived == nil {
		return err
	}

	// A cart that also has other events continues without the archived one.
	var carts [][]any
	for _, o := range c.Archived.Orders {
		carts = append(carts, []any{userText(o.Customer), o.ID, event})
	}
	return tx.ExecBulk(shortenCarts, carts)
}

var shortenCarts = database.Bulk{
	SQL: `delete from cart_items where (order_ref, event_ref) in (
		select id, column3 from (values {rows}) as wanted
		join orders on customer_id = column1 and order_id = column2 where ended_at is null)`,
	Row: "(?, ?, cast(? as bigint))",
}
