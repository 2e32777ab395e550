package mirror

import (
	"cmp"
	"strings"

	"dems"
	"dems/cmd/demsmirror/internal/database"
)

// The states of an order, and the reasons why an event or a ticket has ended. Users' queries depend on these words.
const (
	held      text = "held"
	booked    text = "booked"
	expired   text = "expired"
	released  text = "released"
	takenOver text = "taken_over"

	cancelled    text = "cancelled"
	removed      text = "removed"
	eventRemoved text = "event_removed"
	archived     text = "archived"
	replaced     text = "replaced"
	transferred  text = "transferred"
	swapped      text = "swapped"
	rebooked     text = "rebooked"
)

// table describes a table for bulk statements.
type table struct {
	name    string
	columns []string // for upsert, the first is the primary key
}

func newTable(name, columns string) table { return table{name, strings.Fields(columns)} }

func (t table) insert() database.Bulk {
	return database.Bulk{
		SQL: "insert into " + t.name + " (" + strings.Join(t.columns, ", ") + ") values {rows}",
		Row: "(?" + strings.Repeat(", ?", len(t.columns)-1) + ")",
	}
}

// upsert is like insert, but updates the rows that exist. Columns that a user has added keep their values.
func (t table) upsert() database.Bulk {
	var updates []string
	for _, column := range t.columns[1:] {
		updates = append(updates, column+" = excluded."+column)
	}

	bulk := t.insert()
	bulk.SQL += " on conflict (" + t.columns[0] + ") do update set " + strings.Join(updates, ", ")
	return bulk
}

// withoutRows returns the text of insert, which is t.insert() or t.upsert(), for no rows at all.
func (t table) withoutRows(insert database.Bulk) string {
	return strings.Replace(insert.SQL, "values {rows}", "select "+strings.Join(t.columns, ", ")+" from "+t.name+" where false", 1)
}

// lookUp selects the rows that have not ended, and match one of some keys. The parts of a key are called column1 and
// column2 in condition, and row has their types. A cross join makes SQLite start from the keys, even if a user has had it
// gather statistics while the table was small.
func (t table) lookUp(row, condition string) database.Bulk {
	return database.Bulk{
		SQL: "select " + strings.Join(t.columns, ", ") + " from (values {rows}) as wanted " +
			"cross join " + t.name + " where " + condition + " and ended_at is null",
		Row: row,
	}
}

var (
	eventTable = newTable("events",
		"id event_type event_id city title date start_time end_date end_time venue capacity created_at ended_at end_reason")
	orderTable    = newTable("orders", "id customer_id order_id state created_at expires_at booked_at ended_at")
	cartItemTable = newTable("cart_items", "order_ref item event_ref category seats")
	ticketTable   = newTable("tickets", `number event_ref order_ref customer_id category place ticket_type booked_at booked_by
		replaces sold_at sold_on checked_in_at ended_at ended_by end_reason cancelled_on`)
)

// eventKey identifies an event until it is removed.
type eventKey struct{ eventType, eventID text }

func keyOfEvent(key dems.EventKey) eventKey {
	return eventKey{text(key.TypeString()), text(key.ID.String())}
}

// event is a row of events.
type event struct {
	id ref
	eventKey
	city      text
	title     text
	date      day
	startTime text
	endDate   day
	endTime   text
	venue     text
	capacity  int64
	createdAt instant
	endedAt   instant
	endReason text
}

func (e *event) fields() []any {
	return []any{
		&e.id, &e.eventType, &e.eventID, &e.city, &e.title, &e.date, &e.startTime, &e.endDate, &e.endTime, &e.venue,
		&e.capacity, &e.createdAt, &e.endedAt, &e.endReason,
	}
}

func newEvent(key dems.EventKey) *event {
	// A short ID contains the event's date. A custom ID has none, and gets it from describe.
	return &event{eventKey: keyOfEvent(key), city: text(key.ID.City.String()), date: day(key.ID.Date.String())}
}

// describe sets the capacity, and the details that patch changes.
func (e *event) describe(capacity uint32, patch *dems.Patch) {
	e.capacity = int64(capacity)
	for parameter, column := range map[dems.Parameter]*text{
		dems.ParamTitle: &e.title, dems.ParamVenue: &e.venue, dems.ParamStartTime: &e.startTime, dems.ParamEndTime: &e.endTime,
	} {
		if patch.Changes(parameter) {
			*column = text(patch.Details.Text(parameter))
		}
	}

	if patch.Changes(dems.ParamEndDate) {
		e.endDate = day(patch.Details.EndDate.String())
	}
	if patch.Changes(dems.ParamDate) { // clearing it is allowed only for a short ID, which keeps its date
		e.date = cmp.Or(day(patch.Details.Date.String()), e.date)
	}
}

// orderKey identifies an order until it ends.
type orderKey struct{ customer, orderID text }

func keyOfOrder(customer dems.UserID, id string) orderKey {
	return orderKey{userText(customer), text(id)}
}

// userText returns the ID of user, and nothing for the zero user.
func userText(user dems.UserID) text {
	if !user.Valid() {
		return ""
	}
	return text(user.String())
}

// order is a row of orders.
type order struct {
	id ref
	orderKey
	state     text
	createdAt instant
	expiresAt instant
	bookedAt  instant
	endedAt   instant
}

func (o *order) fields() []any {
	return []any{&o.id, &o.customer, &o.orderID, &o.state, &o.createdAt, &o.expiresAt, &o.bookedAt, &o.endedAt}
}

// cartItem is a row of cart_items.
type cartItem struct {
	order    ref
	item     int64
	event    ref
	category text
	seats    int64
}

func (i *cartItem) fields() []any { return []any{&i.order, &i.item, &i.event, &i.category, &i.seats} }

// ticket is a row of tickets.
type ticket struct {
	number      ref
	event       ref
	order       ref
	customer    text
	category    text
	place       text
	ticketType  text
	bookedAt    instant
	bookedBy    text
	replaces    ref
	soldAt      instant
	soldOn      day
	checkedInAt instant
	endedAt     instant
	endedBy     text
	endReason   text
	cancelledOn day
}

func (t *ticket) fields() []any {
	return []any{
		&t.number, &t.event, &t.order, &t.customer, &t.category, &t.place, &t.ticketType, &t.bookedAt, &t.bookedBy,
		&t.replaces, &t.soldAt, &t.soldOn, &t.checkedInAt, &t.endedAt, &t.endedBy, &t.endReason, &t.cancelledOn,
	}
}

func (t *ticket) hasEnded() bool { return t.endedAt != "" }
