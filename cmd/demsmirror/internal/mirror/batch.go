package mirror

import (
	"maps"
	"slices"

	"dems"
	"dems/cmd/demsmirror/internal/database"
)

// batch has the rows that a run of changes needs. They are loaded before the run and saved after it, so the rules work in
// memory, and a page of changes costs few round trips to the database.
type batch struct {
	zones zones

	// These maps hold the rows whose ended_at was null before the run, and the rows that the run has added.
	events   map[eventKey]*event
	orders   map[orderKey]*order // an order leaves it when it ends, because its ID can then be used again
	tickets  map[ref]*ticket
	ofOrder  map[ref][]*ticket
	ofHolder map[holder][]*ticket

	// These are the highest IDs and the highest ticket number in the copy.
	lastEvent, lastOrder, lastTicket ref

	// These have what save writes.
	changedEvents  map[ref]*event
	changedOrders  map[ref]*order
	changedTickets map[ref]*ticket
	changedCarts   map[ref][]cartItem // by order; they replace its previous items
	savedCarts     [][]any            // the orders that were held before the run, and have items to replace
}

// holder is a customer at an event.
type holder struct {
	event    ref
	customer text
}

// applyChanges applies changes to the tables.
func applyChanges(tx *database.Tx, changes []dems.Change, zones zones) error {
	for len(changes) > 0 {
		// A removal ends a run, because finishRemoval changes rows in the database that a batch may have in memory.
		run := changes
		if at := slices.IndexFunc(changes, func(c dems.Change) bool { return c.Op == dems.RemoveEvent }); at >= 0 {
			run = changes[:at+1]
		}
		changes = changes[len(run):]

		if err := applyRun(tx, run, zones); err != nil {
			return err
		}
	}
	return nil
}

func applyRun(tx *database.Tx, run []dems.Change, zones zones) error {
	b, err := loadBatch(tx, run, zones)
	if err != nil {
		return err
	}
	for i := range run {
		if err := b.apply(&run[i]); err != nil {
			return err
		}
	}
	if err := b.save(tx); err != nil {
		return err
	}

	if last := &run[len(run)-1]; last.Op == dems.RemoveEvent {
		return finishRemoval(tx, last, b.events[keyOfEvent(last.Event)].id)
	}
	return nil
}

// wanted has the keys of the rows that some changes refer to. Not all of those rows have to exist.
type wanted struct {
	events  map[dems.EventKey]bool
	orders  map[orderKey]bool
	tickets map[uint64]bool
	holders map[wantedHolder]bool
}

// wantedHolder is a holder whose event's row has not been loaded yet.
type wantedHolder struct {
	event    dems.EventKey
	customer dems.UserID
}

// add notes the rows that the rule for c needs. If a row is left out here, it is not loaded, so the rule does not find
// it and the mirror stops with an error.
func (w *wanted) add(c *dems.Change) {
	w.events[c.Event] = true
	w.events[c.OldEvent] = true

	switch {
	case c.Op == dems.CancelEvent:
		w.holders[wantedHolder{c.Event, c.Customer}] = true
	case c.Op == dems.SwapEvent:
		w.holders[wantedHolder{c.OldEvent, c.Customer}] = true
	case c.Replaced != nil:
		w.tickets[c.Replaced.Number] = true
	case c.Op.Parameters().Has(dems.ParamTicket):
		w.tickets[c.Ticket] = true
	}
	if c.Exchanged != nil {
		w.tickets[c.Exchanged.Number] = true
	}

	for _, o := range c.Orders {
		w.orders[keyOfOrder(o.Customer, o.ID)] = true
		for _, item := range o.Items {
			w.events[item.Event] = true
		}
	}
	for _, item := range c.Dropped {
		w.events[item.Event] = true
	}
	for _, a := range c.Affected {
		w.events[a.Event] = true
		w.holders[wantedHolder{c.Event, a.Customer}] = true
		if a.OrderID != "" {
			w.orders[keyOfOrder(a.Customer, a.OrderID)] = true
		}
	}
	for _, effect := range c.Effects {
		w.events[effect.Event] = true
		if effect.OrderID != "" {
			w.orders[keyOfOrder(effect.Customer, effect.OrderID)] = true
		}
	}
}

var (
	eventsByKey     = eventTable.lookUp("(?, ?)", "event_type = column1 and event_id = column2")
	ordersByKey     = orderTable.lookUp("(?, ?)", "customer_id = column1 and order_id = column2")
	ticketsByNumber = ticketTable.lookUp("(cast(? as bigint))", "number = column1")
	ticketsByOrder  = ticketTable.lookUp("(cast(? as bigint))", "order_ref = column1")
	ticketsByHolder = ticketTable.lookUp("(cast(? as bigint), ?)", "event_ref = column1 and customer_id = column2")
	deleteCarts     = database.Bulk{SQL: "delete from cart_items where order_ref in ({rows})", Row: "?"}
)

func loadBatch(tx *database.Tx, run []dems.Change, zones zones) (*batch, error) {
	w := wanted{
		events: map[dems.EventKey]bool{}, orders: map[orderKey]bool{}, tickets: map[uint64]bool{}, holders: map[wantedHolder]bool{},
	}
	for i := range run {
		w.add(&run[i])
	}

	b := &batch{
		zones:  zones,
		events: map[eventKey]*event{}, orders: map[orderKey]*order{}, tickets: map[ref]*ticket{},
		ofOrder: map[ref][]*ticket{}, ofHolder: map[holder][]*ticket{},
		changedEvents: map[ref]*event{}, changedOrders: map[ref]*order{}, changedTickets: map[ref]*ticket{},
		changedCarts: map[ref][]cartItem{},
	}
	const highest = "select (select max(id) from events), (select max(id) from orders), (select max(number) from tickets)"
	err := tx.Query(highest, nil, func(row database.Row) error { return row.Scan(&b.lastEvent, &b.lastOrder, &b.lastTicket) })
	if err != nil {
		return nil, err
	}

	// Tickets come last, because they are looked up by the IDs of events and orders.
	if err := b.loadEvents(tx, &w); err != nil {
		return nil, err
	}
	if err := b.loadOrders(tx, &w); err != nil {
		return nil, err
	}
	return b, b.loadTickets(tx, &w)
}

func (b *batch) loadEvents(tx *database.Tx, w *wanted) error {
	var keys [][]any
	for wanted := range w.events {
		if wanted.Valid() {
			key := keyOfEvent(wanted)
			keys = append(keys, []any{key.eventType, key.eventID})
		}
	}

	return tx.QueryBulk(eventsByKey, keys, func(row database.Row) error {
		e := new(event)
		err := row.Scan(e.fields()...)
		b.events[e.eventKey] = e
		return err
	})
}

func (b *batch) loadOrders(tx *database.Tx, w *wanted) error {
	var keys [][]any
	for key := range w.orders {
		keys = append(keys, []any{key.customer, key.orderID})
	}

	return tx.QueryBulk(ordersByKey, keys, func(row database.Row) error {
		o := new(order)
		err := row.Scan(o.fields()...)
		b.orders[o.orderKey] = o
		if o.state == held {
			b.savedCarts = append(b.savedCarts, []any{o.id})
		}
		return err
	})
}

func (b *batch) loadTickets(tx *database.Tx, w *wanted) error {
	var numbers, orders, holders [][]any
	for number := range w.tickets {
		numbers = append(numbers, []any{int64(number)})
	}
	for _, o := range b.orders {
		if o.state == booked {
			orders = append(orders, []any{o.id})
		}
	}
	for h := range w.holders {
		if e := b.events[keyOfEvent(h.event)]; e != nil {
			holders = append(holders, []any{e.id, userText(h.customer)})
		}
	}

	add := func(row database.Row) error {
		t := new(ticket)
		err := row.Scan(t.fields()...)
		if b.tickets[t.number] == nil { // an earlier query may have found it, too
			b.index(t)
		}
		return err
	}
	if err := tx.QueryBulk(ticketsByNumber, numbers, add); err != nil {
		return err
	}
	if err := tx.QueryBulk(ticketsByOrder, orders, add); err != nil {
		return err
	}
	return tx.QueryBulk(ticketsByHolder, holders, add)
}

// index lets the rules find t.
func (b *batch) index(t *ticket) {
	b.tickets[t.number] = t
	h := holder{t.event, t.customer}
	b.ofHolder[h] = append(b.ofHolder[h], t)
	if t.order != 0 {
		b.ofOrder[t.order] = append(b.ofOrder[t.order], t)
	}
}

func (b *batch) save(tx *database.Tx) error {
	if err := saveRows(tx, eventTable, b.changedEvents); err != nil {
		return err
	}
	if err := saveRows(tx, orderTable, b.changedOrders); err != nil {
		return err
	}
	if err := saveRows(tx, ticketTable, b.changedTickets); err != nil {
		return err
	}

	isKept := func(key []any) bool {
		_, isChanged := b.changedCarts[key[0].(ref)]
		return !isChanged
	}
	if err := tx.ExecBulk(deleteCarts, slices.DeleteFunc(b.savedCarts, isKept)); err != nil {
		return err
	}

	var items [][]any
	for _, id := range slices.Sorted(maps.Keys(b.changedCarts)) {
		for _, item := range b.changedCarts[id] {
			items = append(items, item.fields())
		}
	}
	return tx.ExecBulk(cartItemTable.insert(), items)
}

// saveRows writes rows in the order of their IDs, so that new ones are appended to the table.
func saveRows[R interface{ fields() []any }](tx *database.Tx, to table, rows map[ref]R) error {
	values := make([][]any, 0, len(rows))
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		values = append(values, rows[id].fields())
	}
	return tx.ExecBulk(to.upsert(), values)
}
