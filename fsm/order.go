package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"

	"github.com/zeebo/xxh3"
)

// orderTable gives each order a small number, by which its seats refer to it. Like the numbers of events, these numbers
// are not part of the replicated state.
type orderTable struct {
	packed.Table[order]

	// Snapshots and pictures do not have the remaining fields.

	byID packed.Index
	seed uint64 // of the hashes in byID; see lookupSeed
}

// order groups seats of one customer under an ID. They are either all booked or all held, and are stored in their
// events. An order is never changed in place, because snapshots and pictures share it.
type order struct {
	id       string
	tag      uint64 // stands for the customer and the ID in the digest
	customer uint32
	number   uint32
	items    []item // each has at least one seat

	// began is when the order was first held, and expires is when its holds expire. offered is the latest expiry of the
	// waiting-list offers that it has taken over, if any. All are Unix milliseconds of confirmed time, and 0 in a
	// booked order.
	began, expires, offered packed.Uint48

	revision packed.Uint48 // 0 if it has not changed since the raise to level 4
}

// item is an event and a category of which an order has seats.
type item struct {
	event    uint32
	category category
}

func orderTag(c *customer, id string) uint64 { return xxh3.HashStringSeed(id, c.tag) }

func (o *order) isHeld() bool { return o.expires.Value() != 0 }

// revisionOf returns the revision that an order shows: 0 for nil, and below level 4.
func (s *state) revisionOf(o *order) uint64 {
	if o == nil || !feature.Has(s.Level(), feature.Tickets) {
		return 0
	}
	return max(o.revision.Value(), 1) // an order from before level 4 stores 0 until it changes
}

// nextOrderRevision returns a revision that no order has had, or 0 below level 4.
//
// Clients send the revision in If-Match. If an order is cancelled and another is created with the same ID, an old
// revision must not match the new order. One counter for all orders ensures that, without remembering anything about
// the orders that are gone.
func (m *Machine) nextOrderRevision() packed.Uint48 {
	if feature.Has(m.Level(), feature.Tickets) {
		m.lastOrderRevision++
	}
	return packed.NewUint48(m.lastOrderRevision)
}

// revise gives an order whose seats have changed a new revision, and returns it as it is then.
func (m *Machine) revise(o *order) *order {
	next := new(*o)
	next.revision = m.nextOrderRevision()
	m.setOrder(o, next)
	return next
}

func (o *order) seat(c category) seat {
	return seat{owner: packed.NewUint32(o.number), category: c, inOrder: true}
}

// at returns the order with number. An unknown number means that the state is corrupt, which the audit of the state
// detects. Until then, at returns an order without an ID.
func (t *orderTable) at(number uint32) *order {
	if o := t.Get(number); o != nil {
		return o
	}
	return &order{}
}

func (t *orderTable) hashOf(customer uint32, id string) uint64 {
	return packed.Hash(t.seed, uint64(customer), id)
}

// find returns an order of a customer, or nil. The customer may be nil.
func (t *orderTable) find(c *customer, id string) *order {
	if c == nil {
		return nil
	}

	for number := range t.byID.Candidates(t.hashOf(c.number, id)) {
		if o := t.at(number); o.customer == c.number && o.id == id {
			return o
		}
	}
	return nil
}

// add gives the new order o its number. An empty table takes seed for its index; later calls ignore it.
func (t *orderTable) add(o *order, seed uint64) {
	if t.Len() == 0 {
		t.seed = seed
	}

	o.number = t.Add(o)
	t.byID.Add(t.hashOf(o.customer, o.id), o.number)
}

// reseed rebuilds byID with seed.
func (t *orderTable) reseed(seed uint64, p *pace) {
	t.byID = packed.Index{}
	t.seed = seed
	for number, o := range t.All() {
		t.byID.Add(t.hashOf(o.customer, o.id), number)
		p.count()
	}
}

// ordersInOrder returns all orders, sorted in the same way on every node.
func (s *state) ordersInOrder() []*order {
	all := make([]*order, 0, s.orders.Len())
	for _, o := range s.orders.All() {
		all = append(all, o)
	}

	slices.SortFunc(all, s.compareOrders)
	return all
}

func (s *state) compareOrders(a, b *order) int {
	if a.tag != b.tag {
		return cmp.Compare(a.tag, b.tag)
	}
	return cmp.Or(s.customers.at(a.customer).id.Compare(s.customers.at(b.customer).id), cmp.Compare(a.id, b.id))
}

// orderHash returns the hash of o. It looks up the event and the category of each item, so an item must leave its order
// before either of those is removed.
func (s *state) orderHash(o *order) hash {
	h := hashOf(orderSeed, orderTag(s.customers.at(o.customer), o.id), o.began.Value(), o.expires.Value())

	// Both are zero below level 4. They count only once they are set, so the raise changes the hash of no order.
	if o.revision.Value() != 0 || o.offered.Value() != 0 {
		h = hashOf(orderSeed, h.Hi, h.Lo, o.revision.Value(), o.offered.Value())
	}
	for _, i := range o.items {
		e := s.events.at(i.event)
		h = hashOf(orderSeed, h.Hi, h.Lo, e.tag, e.quota(i.category).tag)
	}
	return h
}

// setOrder stores next, which must have items, in place of former. former is nil for a new order.
func (m *Machine) setOrder(former, next *order) {
	if former == nil {
		m.orders.add(next, lookupSeed(m.sessions.open))
	} else {
		m.common.remove(m.orderHash(former))
		next.number = former.number
		m.orders.Replace(next.number, next)
	}
	m.common.add(m.orderHash(next))
}

func (m *Machine) removeOrder(o *order) {
	m.common.remove(m.orderHash(o))
	m.orders.byID.Remove(m.orders.hashOf(o.customer, o.id), o.number)
	m.orders.Remove(o.number)
}

// replaceItem replaces the item that g belongs to with others, which may be none. An order without items is removed.
func (m *Machine) replaceItem(g *seatGroup, others ...item) {
	o := m.orderOf(g.seat)
	at := slices.Index(o.items, item{g.event.number, g.category})
	if at < 0 {
		m.fail("order %q has no item of %s", o.id, g.event.key)
		return
	}

	items := slices.Concat(o.items[:at], others, o.items[at+1:])
	if len(items) == 0 {
		m.removeOrder(o)
		return
	}

	next := new(*o)
	next.items = items
	m.setOrder(o, next)
}

// groupsOf returns the seats of an order, one group for each item. The order may be nil.
func (s *state) groupsOf(o *order) []seatGroup {
	if o == nil {
		return nil
	}

	groups := make([]seatGroup, len(o.items))
	for at, i := range o.items {
		groups[at] = s.groupOf(o, i)
	}
	return groups
}

// groupOf returns the seats that o has for its item i. The group is empty if there are none.
func (s *state) groupOf(o *order, i item) seatGroup { return s.groupIn(nil, o, i) }

// groupIn is like groupOf, but reuses memory for the tickets if they fit.
func (s *state) groupIn(memory []uint64, o *order, i item) seatGroup {
	c, e := s.customers.at(o.customer), s.events.at(i.event)
	g := seatGroup{event: e, seat: o.seat(i.category)}

	// An order does not list its seats. They are those of the customer's seats of e that name the order and the category.
	if o.isHeld() {
		for _, h := range seatsUnder(c.holds(), e.seatKey(c.id)) {
			if h.seat == g.seat {
				g.hold = h
			}
		}
		return g
	}

	g.tickets = slices.DeleteFunc(c.ticketsIn(memory, e), func(number uint64) bool {
		booking, _ := e.bookings.Get(number)
		return booking != g.seat
	})
	return g
}

// orderView returns an order without codes.
func (s *state) orderView(o *order) (view dems.Order) {
	s.overwriteView(&view, o)
	return view
}

// usualTickets is the size of buffers on the stack. Most customers have fewer tickets for one event.
const usualTickets = 16

// overwriteView fills view with o, without ticket codes. It reuses the memory of the view's items and tickets.
func (s *state) overwriteView(view *dems.Order, o *order) {
	items := slices.Grow(view.Items[:0], len(o.items))[:len(o.items)]
	*view = dems.Order{ID: o.id, Customer: s.customers.at(o.customer).id, State: dems.Booked, Items: items}
	view.Revision = s.revisionOf(o)
	if o.isHeld() {
		view.State = dems.Held
		view.Expires = instant(o.expires.Value())
	}

	var numbers [usualTickets]uint64
	var places [usualTickets]seating.Place
	for at, i := range o.items {
		g := s.groupIn(numbers[:], o, i)
		shown := &items[at]
		shown.Item = g.item(g.size())
		shown.FormerPlaces = ""
		shown.Places, shown.Split = s.shownPlaces(g.event, g.placesIn(places[:]))
		shown.TicketTypes = g.types()
		shown.Tickets = g.appendTicketViews(shown.Tickets[:0], shown.Places)
	}
}

// showOrder is like overwriteView, but includes the ticket codes, for users who may see them. It returns view.
func (s *state) showOrder(view *dems.Order, o *order) *dems.Order {
	s.overwriteView(view, o)
	for _, i := range view.Items {
		s.codes.fillIn(i.Tickets)
	}
	return view
}

// withoutCodes clears the ticket codes in orders for a fact, and returns orders. They share memory with the command's
// result, which is safe because the result has been encoded by then.
func withoutCodes(orders []dems.Order) []dems.Order {
	for _, o := range orders {
		for _, i := range o.Items {
			for at := range i.Tickets {
				i.Tickets[at].Code = dems.TicketCode{}
			}
		}
	}
	return orders
}

// endedOrder returns the view of an order that has lost its last seat.
func (s *state) endedOrder(o *order) dems.Order {
	view := dems.Order{ID: o.id, Customer: s.customers.at(o.customer).id, State: dems.Cancelled}
	if o.isHeld() {
		view.State = dems.Released
	}
	return view
}

// drop removes groups of one customer permanently. It notes for the next fact what their orders have lost, and what is
// left of them.
func (m *Machine) drop(groups []seatGroup) {
	var touched []*order // each once, as it was before
	for i := range groups {
		g := &groups[i]
		m.removeSeats(g)

		o := m.orderOf(g.seat)
		if o == nil {
			continue
		}
		if !slices.ContainsFunc(touched, func(other *order) bool { return other.number == o.number }) {
			touched = append(touched, o)
		}

		// g may be only a part of its item, as when one ticket is cancelled. The item goes with its last seat.
		m.pending.dropped = append(m.pending.dropped, g.item(g.size()))
		if rest := m.groupOf(o, item{g.event.number, g.category}); rest.size() == 0 {
			m.replaceItem(g)
		}
	}

	// Each order gets one new revision, however many groups it has lost. One that has lost its last item is gone.
	for _, former := range touched {
		if o := m.orders.Get(former.number); o != nil {
			m.pending.changedOrders = append(m.pending.changedOrders, m.orderView(m.revise(o)))
		} else {
			m.pending.changedOrders = append(m.pending.changedOrders, m.endedOrder(former))
		}
	}
}
