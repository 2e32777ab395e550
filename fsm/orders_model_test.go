package fsm

import (
	"slices"
	"time"

	"dems"
	"dems/internal/naive"
)

// Orders in the model. An order's seats are the tickets and holds that have its name.

type modelOrder struct {
	customer       dems.UserID
	id             string
	state          dems.Outcome // Held or Booked
	began, expires time.Time
	items          []dems.Item // for their order alone: seats are counted anew
	revision       uint64
	offered        time.Time // the end of the offers that it has taken over
}

func (m *model) orderOf(customer dems.UserID, id string) (modelOrder, bool) {
	for _, o := range m.orders {
		if o.id == id && o.customer == customer {
			return o, true
		}
	}
	return modelOrder{}, false
}

func indexOfItem(items []dems.Item, event dems.EventKey, category string) int {
	return slices.IndexFunc(items, func(i dems.Item) bool { return i.Event == event && i.Category == category })
}

// seatsLike returns the seats that some items have of the event and category of an item.
func seatsLike(items []dems.Item, like dems.Item) uint32 {
	if at := indexOfItem(items, like.Event, like.Category); at >= 0 {
		return items[at].Seats
	}
	return 0
}

// placesLike is seatsLike for places.
func placesLike(items []dems.Item, like dems.Item) []string {
	if at := indexOfItem(items, like.Event, like.Category); at >= 0 {
		return naive.Names(items[at].Places)
	}
	return nil
}

func itemsOf(order dems.Order) (items []dems.Item) {
	for _, item := range order.Items {
		items = append(items, item.Item)
	}
	return items
}

func (o modelOrder) hasTicket(t *dems.Ticket) bool {
	return t.Customer == o.customer && t.OrderID == o.id
}

func (o modelOrder) hasHold(h *dems.Hold) bool { return h.Customer == o.customer && h.OrderID == o.id }

func (m *model) ticketsIn(o modelOrder, item dems.Item) []dems.Ticket {
	return those(m.ticketsOf(o.customer, item.Event), func(t *dems.Ticket) bool {
		return t.OrderID == o.id && t.Category == item.Category
	})
}

func (m *model) holdsIn(o modelOrder) []dems.Hold {
	return those(m.holds, o.hasHold)
}

// storeOrder stores an order with the seats that it has now. Items without seats are gone, and so is an order.
func (m *model) storeOrder(o modelOrder) {
	var items []dems.Item
	for _, item := range o.items {
		tickets := m.ticketsIn(o, item)
		item.Seats, item.Places, item.Apart = uint32(len(tickets)), dems.NewPlaceList(placesOf(tickets)...), false
		for _, h := range m.holdsIn(o) {
			if h.Event == item.Event && h.Category == item.Category {
				item.Seats, item.Places = h.Seats, h.Places
			}
		}

		if item.Seats > 0 {
			items = append(items, item)
		}
	}

	o.items = items
	m.orders = without(m.orders, func(old *modelOrder) bool { return old.id == o.id && old.customer == o.customer })
	if len(items) > 0 {
		m.orders = append(m.orders, o)
	}
}

// orderView returns an order with its codes. One that does not exist has no state.
func (m *model) orderView(customer dems.UserID, id string) dems.Order {
	o, _ := m.orderOf(customer, id)
	view := dems.Order{ID: id, Customer: customer, State: o.state, Expires: o.expires, Revision: o.revision}
	for _, item := range o.items {
		view.Items = append(view.Items, dems.OrderItem{Item: item, Tickets: m.withCodes(stubs(m.ticketsIn(o, item)))})
	}
	return view
}

// revise gives an order a new revision, if it exists and the level has them.
func (m *model) revise(customer dems.UserID, id string) {
	if o, found := m.orderOf(customer, id); found && m.hasTickets {
		m.orderRevision++
		o.revision = m.orderRevision
		m.storeOrder(o)
	}
}

// noteOrder revises an order, and notes for the fact what has become of it and which seats it has lost. It returns the
// order.
func (m *model) noteOrder(before dems.Order) *dems.Order {
	m.revise(before.Customer, before.ID)
	after := m.orderView(before.Customer, before.ID)
	if len(after.Items) == 0 {
		ends := map[dems.Outcome]dems.Outcome{dems.Held: dems.Released, dems.Booked: dems.Cancelled}
		after.State = ends[before.State]
	}

	m.changed = append(m.changed, redacted(after))
	m.dropped = append(m.dropped, lostSeats(itemsOf(before), itemsOf(after))...)
	return &after
}

// lostSeats returns the seats of some items that later ones do not have.
func lostSeats(before, after []dems.Item) (lost []dems.Item) {
	for _, item := range before {
		if item.Seats -= min(item.Seats, seatsLike(after, item)); item.Seats > 0 {
			item.Places = ""
			lost = append(lost, item)
		}
	}
	return lost
}

// revokeWhole ends a hold, or all holds of its order, and returns them.
func (m *model) revokeWhole(hold dems.Hold, reason dems.Reason) []dems.Hold {
	o, inOrder := m.orderOf(hold.Customer, hold.OrderID)
	if !inOrder {
		m.revoke(hold, reason)
		return []dems.Hold{hold}
	}

	holds := m.holdsIn(o)
	for _, h := range holds {
		m.revoke(h, reason)
	}
	m.storeOrder(o)
	return holds
}

func (m *model) getOrder(c dems.Command) dems.Result {
	view := m.orderView(c.Customer, c.OrderID)
	if len(view.Items) == 0 {
		return refused(dems.OrderNotFound)
	}
	return dems.Result{Order: &view}
}

func (m *model) cancelOrder(c dems.Command) dems.Result {
	o, found := m.orderOf(c.Customer, c.OrderID)
	tickets := those(m.bookings, o.hasTicket)
	switch code := m.judgeCancelling(c.By, tickets); {
	case !found:
		return refused(dems.OrderNotFound)
	case c.OnlyHeld && o.state == dems.Booked:
		return refused(dems.AlreadyBooked)
	case code != dems.OK:
		return refused(code)
	}

	before := m.orderView(c.Customer, c.OrderID)
	m.void(tickets)
	for _, h := range m.holdsIn(o) {
		m.dropHold(h)
	}
	m.storeOrder(o)

	after := m.noteOrder(before)
	for _, item := range o.items {
		m.settle(item.Event)
	}
	return dems.Result{Outcome: after.State, Order: after}
}

func refusedItem(code dems.Code, item int) dems.Result {
	if item < 0 {
		return refused(code)
	}
	return dems.Result{Code: code, Item: &item}
}

// putOrder takes away all that the customer brings into the order, judges the items, and puts them in.
func (m *model) putOrder(c dems.Command) dems.Result {
	items, before := c.OrderItems(), m.orderView(c.Customer, c.OrderID)
	former, found := m.orderOf(c.Customer, c.OrderID)
	if refusal := m.judgeAccess(c, former); refusal.Code != dems.OK {
		return refusal
	}

	o := m.renewed(c, former)
	brought := slices.Concat(former.items, m.takeOver(c))
	places, refusal := m.judgeItems(c, former, brought)
	if refusal.Code != dems.OK {
		return refusal
	}
	if c.Seconds > 0 && !found && m.countHolds(c.Customer) >= 10 {
		return refused(dems.TooManyHolds)
	}
	if refusal := m.shrink(c, former); refusal.Code != dems.OK {
		return refusal
	}

	m.fill(o, places)
	m.storeOrder(o)

	after := m.noteOrder(before)
	for _, item := range brought {
		if seatsLike(items, item) < item.Seats || m.events[item.Event.String()].plan != nil {
			m.settle(item.Event)
		}
	}
	return dems.Result{Outcome: o.state, Order: after, New: !found}
}

// judgeAccess checks that the events exist, and that a customer leaves the booked seats of paid ones as they are.
func (m *model) judgeAccess(c dems.Command, former modelOrder) dems.Result {
	items := c.OrderItems()
	if at := slices.IndexFunc(items, func(item dems.Item) bool { return !m.exists(item.Event) }); at >= 0 {
		return refusedItem(dems.EventNotFound, at)
	}
	if c.Seconds > 0 {
		return dems.Result{}
	}

	var booked []dems.Item
	if former.state == dems.Booked {
		booked = former.items
	}
	for _, item := range slices.Concat(items, booked) {
		own := placesOf(m.ticketsIn(former, item))
		moves := slices.ContainsFunc(naive.Names(item.Places), func(p string) bool { return !slices.Contains(own, p) })
		changes := moves || seatsLike(booked, item) != seatsLike(items, item)
		if m.mustPay(c.By, item.Event) && changes {
			return refusedItem(dems.ForbiddenRole, indexOfItem(items, item.Event, item.Category))
		}
	}
	return dems.Result{}
}

// takeOver ends the customer's holds, offers and waits at the events of an order, and returns the seats.
func (m *model) takeOver(c dems.Command) (seats []dems.Item) {
	for _, item := range c.OrderItems() {
		if h, isHeld := m.plainHold(c.Customer, item.Event); isHeld {
			m.revoke(h, dems.ReasonOrder)
			seats = append(seats, dems.Item{Event: h.Event, Seats: h.Count(), Category: h.Category, Places: h.Places})
		}
		m.stopWaiting(c.Customer, item.Event)
	}
	return seats
}

// judgeItems builds the state that an order would leave in a copy: first the seats that it keeps of those
// brought in, and then the new ones. The earliest check that any item fails decides. It returns the places of each item.
func (m *model) judgeItems(c dems.Command, former modelOrder, brought []dems.Item) ([]dems.PlaceList, dems.Result) {
	trial := *m
	trial.bookings = without(m.bookings, former.hasTicket)
	trial.holds = without(m.holds, former.hasHold)

	items := c.OrderItems()
	for _, item := range items {
		if kept := min(item.Seats, seatsLike(brought, item)); kept > 0 {
			trial.issue(c.Customer, item.Event, dems.Party{Seats: kept, Category: item.Category})
		}
	}

	codes, places := make([]dems.Code, len(items)), make([]dems.PlaceList, len(items))
	for i, item := range items {
		if had := seatsLike(brought, item); item.Seats > had {
			further := dems.Party{Seats: item.Seats - had, Category: item.Category}
			codes[i] = trial.judge(c.By, c.Customer, item.Event, further)
			trial.issue(c.Customer, item.Event, further)
		}

		w := naive.Want{Item: item, By: c.By, Own: placesLike(brought, item), IsBooked: m.ticketsIn(former, item) != nil}
		w.Holds = c.Seconds > 0
		codes[i], places[i] = m.judgePlaces(codes[i], w)
	}

	goesBack := former.state == dems.Booked && c.Seconds > 0
	if goesBack && !slices.Contains(codes, dems.UnknownCategory) {
		return nil, refused(dems.AlreadyBooked)
	}
	for _, code := range newSeatRefusals {
		if at := slices.Index(codes, code); at >= 0 {
			return nil, dems.Result{Code: code, Item: &at, Party: dems.Party{Places: places[at]}}
		}
	}
	return places, dems.Result{}
}

// shrink ends the holds of an order, and the tickets that it is not to keep.
func (m *model) shrink(c dems.Command, former modelOrder) dems.Result {
	for _, h := range m.holdsIn(former) {
		m.dropHold(h)
	}

	items := c.OrderItems()
	for _, item := range former.items {
		tickets := m.ticketsIn(former, item)
		tickets = slices.Concat(those(tickets, isCheckedIn), without(tickets, isCheckedIn))
		isPicked := func(t *dems.Ticket) bool { return slices.Contains(placesLike(items, item), t.Place) }
		tickets = slices.Concat(those(tickets, isPicked), without(tickets, isPicked))
		surplus := tickets[min(len(tickets), int(seatsLike(items, item))):]

		if code := m.judgeCancelling(c.By, surplus); code != dems.OK {
			return refusedItem(code, indexOfItem(items, item.Event, item.Category))
		}
		m.void(surplus)
	}
	return dems.Result{}
}

// renewed returns the order that a command asks for.
func (m *model) renewed(c dems.Command, former modelOrder) modelOrder {
	o := modelOrder{customer: c.Customer, id: c.OrderID, state: dems.Booked, items: c.OrderItems()}
	if c.Seconds == 0 {
		return o
	}

	o.state, o.began, o.expires = dems.Held, m.atMost, m.after(c.Seconds)
	if former.state == dems.Held {
		o.began = former.began
	}

	latest := later(o.began.Add(time.Hour), former.expires) // a shop may have granted more
	if roleOf(c.By) == "customer" && o.expires.After(latest) {
		o.expires = latest
	}

	if m.hasTickets {
		o.offered = m.offeredUntil(o, former)
		o.expires = later(o.expires, o.offered)
	}
	return o
}

// offeredUntil returns the end of the offers that an order takes over. Earlier ones count while it keeps its events.
func (m *model) offeredUntil(o, former modelOrder) time.Time {
	end := former.offered
	for _, had := range former.items {
		if !slices.ContainsFunc(o.items, func(item dems.Item) bool { return item.Event == had.Event }) {
			end = time.Time{}
		}
	}

	for _, item := range o.items {
		if h, _ := m.plainHold(o.customer, item.Event); h.Offer {
			end = later(end, h.Expires)
		}
	}
	return end
}

// fill holds or books the seats that an order lacks, and gives each item its places.
func (m *model) fill(o modelOrder, places []dems.PlaceList) {
	for i, item := range o.items {
		kept := m.ticketsIn(o, item)
		lacking := item.Seats - uint32(len(kept))
		party := dems.Party{Seats: lacking, Category: item.Category, OrderID: o.id}

		if places[i] != "" {
			assigned := naive.Assign(placesOf(kept), naive.Names(places[i]))
			for at, t := range kept {
				t.Place = assigned[at]
				m.store(t)
			}
			party.Places = dems.NewPlaceList(assigned[len(kept):]...)
		}

		switch {
		case o.state == dems.Held:
			h := dems.Hold{Customer: o.customer, Event: item.Event, Expires: o.expires, Party: party}
			m.holds = append(m.holds, h)
		case lacking > 0:
			m.issue(o.customer, item.Event, party)
		}
	}
}
