package mirror

import (
	"context"

	"dems"
	"dems/client"
	"dems/cmd/demsmirror/internal/database"
)

// An export can be larger than the mirror's memory, and its bookmark is known only at its end. So it is loaded into temporary
// tables, and the database compares it with the copy.

const createExportTables = `
	create temporary table exported_events (
		event_type text, event_id text, city text, title text, date {day}, start_time text, end_date {day}, end_time text,
		venue text, capacity integer, primary key (event_id, event_type));
	create temporary table exported_tickets (
		number {id} primary key, event_type text, event_id text, customer_id text, order_id text, category text, place text,
		ticket_type text, checked_in_at {instant});
	create temporary table exported_cart_items (
		customer_id text, order_id text, event_type text, event_id text, category text, seats integer, expires_at {instant})`

// An export has no lines for orders. They follow from their tickets and holds.
const completeExportTables = `
	create temporary table exported_orders as
		select distinct order_id, customer_id, 'booked' as state, cast(null as {instant}) as expires_at
		from exported_tickets where order_id is not null
		union all
		select distinct order_id, customer_id, 'held', expires_at from exported_cart_items;
	create index exported_orders_by_key on exported_orders (order_id, customer_id);
	create index exported_cart_items_by_order on exported_cart_items (order_id, customer_id);
	analyze exported_events;
	analyze exported_orders;
	analyze exported_tickets;
	analyze exported_cart_items`

const dropExportTables = `
	drop table exported_events;
	drop table exported_orders;
	drop table exported_tickets;
	drop table exported_cart_items`

var (
	exportedEvents    = newTable("exported_events", "event_type event_id city title date start_time end_date end_time venue capacity")
	exportedTickets   = newTable("exported_tickets", "number event_type event_id customer_id order_id category place ticket_type checked_in_at")
	exportedCartItems = newTable("exported_cart_items", "customer_id order_id event_type event_id category seats expires_at")
)

// bufferedRows is the number of rows of each table that are collected before they are inserted.
const bufferedRows = 8000

// withExport loads an export into the temporary tables, and calls work. If it fails, the rollback of tx drops the tables.
func (m *Mirror) withExport(ctx context.Context, tx *database.Tx, work func(*client.Exported) error) error {
	if _, err := tx.Exec(createExportTables); err != nil {
		return err
	}

	loader := exportLoader{tx: tx, pending: map[*table][][]any{}}
	exported, err := m.source.api.ExportLines(ctx, loader.add)
	if err != nil {
		return err
	}
	for to := range loader.pending {
		if err := loader.flush(to); err != nil {
			return err
		}
	}

	tx.ExpectLongStatements()
	if _, err := tx.Exec(completeExportTables); err != nil {
		return err
	}

	if err := work(exported); err != nil {
		return err
	}
	_, err = tx.Exec(dropExportTables)
	return err
}

// exportLoader inserts the lines of an export into the temporary tables.
type exportLoader struct {
	tx      *database.Tx
	pending map[*table][][]any
}

func (l *exportLoader) add(line client.ExportedLine) error {
	key := keyOfEvent(line.Event.Key)
	customer := userText(line.Customer)
	orderID := text(line.OrderID)
	switch {
	case line.Kind == dems.ExportEvent:
		e := newEvent(line.Event.Key)
		e.describe(line.Event.Capacity, dems.NewPatch(line.Event.Body().Details))
		return l.insert(&exportedEvents, e.eventType, e.eventID, e.city, e.title, e.date, e.startTime, e.endDate, e.endTime, e.venue, e.capacity)

	case line.Kind == dems.ExportHold && orderID != "":
		return l.insert(&exportedCartItems, customer, orderID, key.eventType, key.eventID, text(line.Category), int64(line.Count()),
			instantOf(line.Expires))

	case line.Kind == dems.ExportBooking && line.Tickets == nil:
		return stopf("the export has a booking without ticket numbers")

	case line.Kind == dems.ExportBooking:
		for _, t := range *line.Tickets {
			err := l.insert(&exportedTickets, ref(t.Number), key.eventType, key.eventID, customer, orderID, text(line.Category),
				text(t.Place), text(t.TicketType), instantOf(t.CheckedIn))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *exportLoader) insert(to *table, row ...any) error {
	l.pending[to] = append(l.pending[to], row)
	if len(l.pending[to]) < bufferedRows {
		return nil
	}
	return l.flush(to)
}

func (l *exportLoader) flush(to *table) error {
	rows := l.pending[to]
	l.pending[to] = rows[:0]
	return l.tx.ExecBulk(to.insert(), rows)
}
