package fsm

import (
	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// In a snapshot, tickets and holds can refer to categories and orders before the records that describe those. So the
// first reference creates a placeholder. snapshotReader.index completes the categories, and takeOrder the orders.

// takeParty converts the order ID and the category name in party, which holder has at e, to a seat.
func (in *snapshotReader) takeParty(e *event, holder *customer, party *dems.Party) (of seat, err error) {
	of = seatOf(holder.number)
	if party.OrderID != "" {
		of = in.order(holder, party.OrderID).seat(noCategory)
	}

	of.category, err = e.readCategory(party)
	return of, err
}

// readCategory returns the category of a party that was read, and adds it to the event if it is new.
func (e *event) readCategory(party *dems.Party) (category, error) {
	c := e.categoryNamed(party.Category)
	if c == unknownCategory && len(e.quotas) < dems.MaxCategories {
		c = unusedCategory(e.quotas)
		e.quotas = append(e.quotas, quota{name: party.Category, tag: xxh3.HashString(party.Category), number: c})
	}

	if party.Seats == 0 || c == unknownCategory {
		return 0, bad("a party of %s without seats, or a category too many", e.key)
	}
	return c, nil
}

// order returns the order of holder with id for writing, and adds a placeholder if it is new.
func (in *snapshotReader) order(holder *customer, id string) *order {
	o := in.machine.orders.find(holder, id)
	if o == nil {
		o = &order{id: id, tag: orderTag(holder, id), customer: holder.number}
		in.machine.orders.add(o, in.machine.customers.seed)
	}
	return o
}

func (in *snapshotReader) takeCodeKeys(c *cluster.Codec) error {
	m := in.machine
	if m.codes.version != 0 {
		return bad("more than one list of the keys of codes")
	}

	codeKeysFields(c, &m.codes)
	if m.codes.version == 0 {
		return bad("keys of codes without a version")
	}
	return nil
}

// readCheckIn reads a check-in into r, and returns its event.
func (in *snapshotReader) readCheckIn(c *cluster.Codec, r *checkInRecord) (*event, error) {
	checkInFields(c, r, in.level)
	return in.nextEvent(r.event, true)
}

func (in *snapshotReader) takeCheckIn(c *cluster.Codec) error {
	var r checkInRecord
	e, err := in.readCheckIn(c, &r)
	if err != nil {
		return err
	}

	if _, isTicket := e.bookings.Get(r.ticket); !isTicket || r.ticket <= e.checkIns.Last() {
		return bad("a check-in of no ticket of %s, or one out of order", e.key)
	}
	e.addCheckIn(r.ticket, r.checkIn)
	return nil
}

// copyTo gives o the encoded fields of r. It keeps the tag and the numbers of o, and leaves o without items.
func (r *orderRecord) copyTo(o *order) {
	read := r.order
	read.tag = o.tag
	read.customer = o.customer
	read.number = o.number
	read.items = o.items[:0]
	*o = read
}

func (in *snapshotReader) takeOrder(c *cluster.Codec) error {
	if err := in.index(); err != nil {
		return err
	}

	var r orderRecord
	orderFields(c, &r, in.level)

	m := in.machine
	o := m.orders.find(m.customer(r.user), r.id)
	switch {
	case o == nil:
		return bad("an order without seats")
	case in.lastOrder != nil && m.compareOrders(in.lastOrder, o) >= 0:
		return bad("order %q is out of order", o.id)
	}
	in.lastOrder = o

	r.copyTo(o)
	for _, i := range r.namedItems {
		if !i.Event.Valid() || !m.cities.Has(i.Event.ID.City) {
			return bad("an order with an invalid event")
		}

		_, e := m.find(i.Event)
		if e == nil {
			return bad("an order of %s, which does not exist", i.Event)
		}
		o.items = append(o.items, item{e.number, e.categoryNamed(i.Category)})
	}
	return nil
}

func (in *snapshotReader) takeLastOrderRevision(c *cluster.Codec) error {
	m := in.machine
	isSecond := m.lastOrderRevision != 0
	lastOrderRevisionFields(c, &m.state)
	if isSecond || m.lastOrderRevision == 0 {
		return bad("not one head of level 4")
	}
	return nil
}

// readTypes reads the next record of seatTypes, and returns it with its event.
func (in *snapshotReader) readTypes(c *cluster.Codec) (e *event, read typesRecord, err error) {
	typesFields(c, &read)
	if e, err = in.nextEvent(read.event, true); err != nil {
		return nil, read, err
	}

	isInOrder := read.event != in.lastTypes.event || read.key > in.lastTypes.key
	if !isInOrder || read.key > packed.Max48 || !feature.Has(in.level, feature.TicketTypes) {
		return nil, read, bad("the ticket types of %s are out of order, or cannot exist at level %d", e.key, in.level)
	}
	in.lastTypes = read
	return e, read, nil
}

func (in *snapshotReader) takeTypes(c *cluster.Codec) error {
	e, read, err := in.readTypes(c)
	if err == nil {
		e.addTypes(read.key, read.types)
	}
	return err
}
