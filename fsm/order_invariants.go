package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// checkOrders checks the orders, the keys of ticket codes, and each event's quotas and check-ins. bookings is the
// number of tickets in all events.
func (m *Machine) checkOrders(bookings int) error {
	if err := m.checkCodeKeys(); err != nil {
		return err
	}
	if m.tickets.events.Len() != bookings || m.orders.byID.Len() != m.orders.Len() {
		return broken("%d tickets and %d orders, and %d and %d in their indexes",
			bookings, m.orders.Len(), m.tickets.events.Len(), m.orders.byID.Len())
	}

	for number, o := range m.orders.All() {
		m.pace.count()
		if err := m.checkOrder(number, o); err != nil {
			return err
		}
	}

	for _, e := range m.events.All() {
		if err := m.checkQuotas(e); err != nil {
			return err
		}
		outside := uint32(0)
		for number, scan := range e.checkIns.All() {
			m.pace.count()
			if _, isTicket := e.bookings.Get(number); !isTicket || !isUser(scan.by, m.cities) {
				return broken("%s has an impossible check-in of %d", e.key, number)
			}
			if scan.outside {
				outside++
			}
		}
		if outside != e.outside {
			return broken("%d guests of %s are outside, counted as %d", outside, e.key, e.outside)
		}
	}
	return nil
}

func (m *Machine) checkCodeKeys() error {
	keys := m.codes.keys
	if (len(keys) > 0) != feature.Has(m.Level(), feature.Orders) || m.codes.version > m.index {
		return broken("%d keys of codes at level %d, of version %d", len(keys), m.Level(), m.codes.version)
	}

	for i, key := range keys {
		isInOrder := key.first == 1
		if i > 0 {
			isInOrder = keys[i-1].first < key.first
		}

		// Only the last key may still wait for its secret; see codeKey.
		isLeftPending := key.block == nil && i < len(keys)-1
		if !isInOrder || key.first > m.lastBooking+1 || isLeftPending {
			return broken("key %d of codes is impossible", i)
		}
	}

	salts, hasTickets := m.codes.salts, feature.Has(m.Level(), feature.Tickets)
	if (len(salts) > 0) != hasTickets || (m.lastOrderRevision > 0) != hasTickets || m.lastOrderRevision > packed.Max48 {
		return broken("%d salts and %d revisions of orders at level %d", len(salts), m.lastOrderRevision, m.Level())
	}
	last := uint64(0)
	for i, s := range salts {
		if s.first <= last || s.first > m.lastBooking+1 {
			return broken("salt %d of codes is impossible", i)
		}
		last = s.first
	}
	return nil
}

func (m *Machine) checkOrder(number uint32, o *order) error {
	c := m.customers.Get(o.customer)
	switch {
	case c == nil || o.number != number || o.tag != orderTag(c, o.id) || m.orders.find(c, o.id) != o:
		return broken("order %q is not found, or has another number or tag", o.id)
	case !dems.ValidOrderID(o.id) || len(o.items) == 0 || len(o.items) > dems.MaxOrderItems:
		return broken("order %q of %s has %d items, or an impossible ID", o.id, c.id, len(o.items))
	case !o.isHeld() && o.began.Value() != 0:
		return broken("order %q of %s is booked, and held since %d", o.id, c.id, o.began.Value())
	case o.revision.Value() > m.lastOrderRevision || o.offered.Value() > o.expires.Value():
		return broken("order %q of %s has an impossible revision, or ends before its offer", o.id, c.id)
	}

	seats := uint32(0)
	for at, g := range m.groupsOf(o) {
		seats += g.size()
		isDoubled := slices.Index(o.items, o.items[at]) != at
		if g.size() == 0 || g.hold.expires != o.expires.Value() || isDoubled || seats > dems.MaxSeats {
			return broken("item %d of order %q of %s is impossible", at, o.id, c.id)
		}
	}
	return nil
}

// checkSeat checks the owner of a ticket or a hold, and returns its customer.
func (m *Machine) checkSeat(e *event, of seat, held bool) (*customer, error) {
	m.pace.count()
	c := m.customers.at(m.customerOf(of))
	if o := m.orderOf(of); o != nil {
		if o.isHeld() != held || !slices.Contains(o.items, item{e.number, of.category}) {
			return nil, broken("a seat of %s is not in order %q of %s", e.key, o.id, c.id)
		}
	}

	most := 1 // below level 3, a customer has at most one seat of an event
	if feature.Has(m.Level(), feature.Orders) {
		most = dems.MaxSeats
	}
	if seats := c.seatsOf(e); seats > most {
		return nil, broken("%s has %d seats of %s", c.id, seats, e.key)
	}
	return c, nil
}

// checkQuotas recounts the booked and held seats in each category of e, and compares them with its quotas.
func (m *Machine) checkQuotas(e *event) error {
	for _, q := range e.quotas {
		if q.taken() > q.seats {
			return broken("%s has %d seats taken in its category %s of %d", e.key, q.taken(), q.name, q.seats)
		}
	}

	want, ok := e.quotasFor(e.categories())
	if !ok || !slices.Equal(want, e.quotas) {
		return broken("the categories of %s are not those of its details, or are overbooked", e.key)
	}

	counted := event{quotas: want}
	for i := range want {
		want[i].booked, want[i].held = 0, 0
	}

	isKnown := true
	count := func(c category, booked, held int) {
		m.pace.count()
		counted.count(c, booked, held)
		isKnown = isKnown && e.quota(c).number == c
	}
	for _, booking := range e.bookings.All() {
		count(booking.category, 1, 0)
	}
	for _, h := range e.holds.All() {
		count(h.category, 0, int(h.seats))
	}

	if !isKnown || counted.heldSeats != e.heldSeats || !slices.Equal(counted.quotas, e.quotas) {
		return broken("the seats of %s are miscounted, or of unknown categories", e.key)
	}
	return nil
}

// checkWaitQueues checks that the queues of e have exactly its waits. No wait may ask for seats that e does not sell,
// or for seats that it should have been given already.
func (m *Machine) checkWaitQueues(e *event) error {
	waits := 0
	for i := range e.queues {
		q := &e.queues[i]
		seats := uint32(q.seats)
		isSold := e.sells(q.category) && e.quota(q.category).number == q.category
		isInOrder := i == 0 || e.queues[i-1].rank() < q.rank()

		switch {
		case q.numbers.Len() == 0 || q.numbers.Rank(q.head+1) != 1 || !isInOrder:
			return broken("the line of %s is out of order", e.key)
		case !isSold || seats == 0 || seats > e.seatsPerCustomer():
			return broken("somebody waits for %d seats that %s does not sell", seats, e.key)
		case e.fits(q.wantedSeats) && !m.awaitsOpening(e):
			return broken("%s has %d free seats, and somebody is waiting for %d", e.key, e.free(), seats)
		}

		for number := range q.numbers.All() {
			if w, found := e.waits.Get(number); !found || w.wantedSeats != q.wantedSeats {
				return broken("the line of %s has wait %d, and its list has not", e.key, number)
			}
		}
		waits += q.numbers.Len()
	}

	if waits != e.waits.Len() || waits > m.limits.waiting {
		return broken("%d are waiting for %s, and %d are in its line", e.waits.Len(), e.key, waits)
	}
	return nil
}
