package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// Seats name their categories and orders before the records that describe those. So the first seat makes
// each of them, and index and takeOrder complete it.

// takeParty reads what level 3 adds to a booking, a hold or a wait of a customer.
func (in *snapshotReader) takeParty(c *cluster.Codec, e *event, holder *customer) (of seat, seats uint8, err error) {
	of = seatOf(holder.number)
	if !feature.Has(in.level, feature.Orders) {
		return of, 1, nil
	}

	var party dems.Party
	partyFields(c, &party)
	if party.OrderID != "" {
		of = in.order(holder, party.OrderID).seat(noCategory)
	}

	of.category, err = e.readCategory(party)
	return of, uint8(party.Seats), err
}

// readCategory returns the category of a party that was read, and adds it to the event if it is new.
func (e *event) readCategory(party dems.Party) (category, error) {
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

// order returns an order to change.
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

func (in *snapshotReader) readCheckIn(c *cluster.Codec) (e *event, number uint64, scan checkIn, err error) {
	var key dems.EventKey
	checkInFields(c, &key, &number, &scan)
	if feature.Has(in.level, feature.Tickets) {
		c.Flag(&scan.outside)
	}

	e, err = in.nextEvent(key, true)
	return e, number, scan, err
}

func (in *snapshotReader) takeCheckIn(c *cluster.Codec) error {
	e, number, scan, err := in.readCheckIn(c)
	if err != nil {
		return err
	}

	if _, isTicket := e.bookings.Get(number); !isTicket || number <= e.checkIns.Last() {
		return bad("a check-in of no ticket of %s, or one out of order", e.key)
	}
	e.addCheckIn(number, scan)
	return nil
}

func (in *snapshotReader) takeOrder(c *cluster.Codec) error {
	if err := in.index(); err != nil {
		return err
	}

	var read orderRecord
	orderFields(c, &read)

	m := in.machine
	o := m.orders.find(m.customer(read.customer), read.id)
	switch {
	case o == nil:
		return bad("an order without seats")
	case in.lastOrder != nil && m.compareOrders(in.lastOrder, o) >= 0:
		return bad("order %q is out of order", o.id)
	}
	o.began, o.expires, in.lastOrder = read.began, read.expires, o
	if feature.Has(in.level, feature.Tickets) {
		orderRevisionFields(c, o)
	}

	for _, i := range read.items {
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
