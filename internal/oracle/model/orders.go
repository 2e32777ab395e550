package model

import (
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/oracle/naive"
)

// order groups some seats of a customer under an ID. The seats themselves are stored in the events. It is immutable.
type order struct {
	customer dems.UserID
	id       string
	items    []item // each has at least one seat
	isHeld   bool
	began    instant  // if held: a lower bound for when the hold began
	offered  instant  // if held: a lower bound for when the offers that it took over expire
	revision revision // from level 4 on
}

// item is an event and a category.
type item struct {
	event    dems.EventKey
	category string
}

func (o *order) equal(other *order) bool {
	return o == other || o.customer == other.customer && o.id == other.id && slices.Equal(o.items, other.items) &&
		o.isHeld == other.isHeld && o.began == other.began && o.offered == other.offered && o.revision == other.revision
}

// withOrder returns the state with o added, or in the position of the order that it replaces.
func (s State) withOrder(o order) State {
	at := slices.Index(s.orders, s.order(o.customer, o.id))
	s.orders = slices.Clone(s.orders)
	if at < 0 {
		s.orders = append(s.orders, &o)
	} else {
		s.orders[at] = &o
	}
	return s
}

func (o *order) seat(i item) seat { return seat{o.customer, o.id, i.category} }

func (o *order) events() (keys []dems.EventKey) {
	for _, i := range o.items {
		keys = append(keys, i.event)
	}
	return keys
}

// order returns an order of a customer, or nil.
func (s State) order(customer dems.UserID, id string) *order {
	for _, o := range s.orders {
		if o.customer == customer && o.id == id {
			return o
		}
	}
	return nil
}

// seatsIn returns how many seats an order has booked or holds of an event and a category.
func (s State) seatsIn(o *order, i item) int {
	e := s.find(i.event)
	if e == nil {
		return 0
	}
	return e.taken(func(of seat) bool { return of == o.seat(i) })
}

// ticketsIn returns the tickets of an item, oldest first.
func (s State) ticketsIn(o *order, i item) []ticket {
	return s.find(i.event).tickets(ofSeat(o.seat(i)))
}

// shownOrder returns an order with the earliest end that its hold can have.
func (s State) shownOrder(o *order) *dems.Order {
	shown := &dems.Order{ID: o.id, Customer: o.customer, State: dems.Booked, Revision: o.revision.known()}
	if o.isHeld {
		shown.State, shown.Expires = dems.Held, s.endOf(o).time()
	}

	for _, i := range o.items {
		one := dems.OrderItem{Item: dems.Item{Event: i.event, Category: i.category, Seats: uint32(s.seatsIn(o, i))}}
		one.Places = dems.NewPlaceList(s.find(i.event).placesIn(o.seat(i))...)
		one.Split, one.TicketTypes = s.isSplit(i.event, one.Places), typesOf(s.find(i.event).seatsIn(o.seat(i)))
		for _, t := range s.ticketsIn(o, i) {
			one.Tickets = append(one.Tickets, t.brief())
		}
		shown.Items = append(shown.Items, one)
	}
	return shown
}

// endOf returns when a held order is due.
func (s State) endOf(o *order) instant {
	return s.find(o.items[0].event).holdOf(o.seat(o.items[0])).due
}

// tidy updates the orders of the changed tickets, which were added, removed or moved. Each order gets one new revision.
// Items without seats are dropped, and so are orders without items.
func (s State) tidy(changed ...ticket) State {
	before := s
	for _, t := range changed {
		o := s.order(t.customer, t.order)
		// Skip a ticket that is in no order, or whose order was already updated for an earlier ticket.
		if o == nil || o != before.order(t.customer, t.order) {
			continue
		}

		s.noteOrder(o)
		rest := *o
		rest.items = without(o.items, func(i item) bool { return s.seatsIn(o, i) == 0 })
		if len(rest.items) == 0 {
			s = s.withoutOrder(o)
		} else {
			rest.revision = s.nextOfOrder(o.revision)
			s = s.withOrder(rest)
		}
	}
	return s
}

// vacate returns the state without o and its seats. It does not serve the waiting lists.
func (s State) vacate(o *order) State {
	for _, i := range o.items {
		if s.find(i.event) != nil {
			s = s.unhold(i.event, o.seat(i)).unbook(i.event, ofSeat(o.seat(i)))
		}
	}
	return s.withoutOrder(o)
}

func (s State) withoutOrder(o *order) State {
	s.orders = without(s.orders, func(other *order) bool { return other.customer == o.customer && other.id == o.id })
	return s
}

func (s State) getOrder(c *dems.Command) (State, dems.Result) {
	if o := s.order(c.Customer, c.OrderID); o != nil {
		return s, dems.Result{Order: s.shownOrder(o)}
	}
	return s, refused(dems.OrderNotFound)
}

func (s State) cancelOrder(c *dems.Command) (State, dems.Result) {
	o := s.order(c.Customer, c.OrderID)
	switch {
	case o == nil:
		return s, refused(dems.OrderNotFound)
	case c.OnlyHeld && !o.isHeld:
		return s, refused(dems.AlreadyBooked)
	}

	for _, code := range []dems.Code{dems.ForbiddenRole, dems.AlreadyCheckedIn} {
		isRefused := func(i item) bool { return s.mayCancel(s.find(i.event), s.ticketsIn(o, i), c.By) == code }
		if slices.ContainsFunc(o.items, isRefused) {
			return s, refused(code)
		}
	}

	ended := &dems.Order{ID: o.id, Customer: o.customer, State: dems.Cancelled}
	if o.isHeld {
		ended.State = dems.Released
	}
	s.noteOrder(o)
	return s.vacate(o).settle(o.events()...), dems.Result{Outcome: ended.State, Order: ended}
}

// draft holds what is needed to check a putOrder and to apply it.
type draft struct {
	command *dems.Command
	former  *order // without items if the order is new
	cart    *order // the held order that it takes over (fromOrder); without items if there is none
	next    *order
	claims  []claim // one for each item of next
	brought []claim // the former items, then those of the cart, then the holds that items take over
	left    State   // the state without the seats in brought, or the customer's waiting-list entries for the events of next
}

// putOrder makes an order what the command says, or changes nothing.
func (s State) putOrder(c *dems.Command) (State, dems.Result) {
	cart := new(order)
	if c.FromOrder != nil {
		if cart = s.order(c.FromOrder.Customer, c.FromOrder.ID); cart == nil || !cart.isHeld {
			return s, refused(dems.OrderNotFound)
		}
	}

	isMissing := func(i dems.Item) bool { return s.find(i.Event) == nil }
	if at := slices.IndexFunc(c.OrderItems(), isMissing); at >= 0 {
		return s, refusedItem(dems.EventNotFound, at)
	}

	r := s.revise(c, cart)
	if code, at := s.judgeOrder(r); code != dems.OK {
		result := refusedItem(code, at)
		if at >= 0 {
			result.Party = r.claims[at].refusal(code).Party
		}
		if code == dems.UnknownTicketType {
			result.Party.TicketTypes = valueOf(s.find(r.claims[at].event).details).TicketTypes
		}
		return s, result
	}

	next := s.carryOut(r)
	shown := next.shownOrder(r.next)
	for at, one := range r.claims {
		shown.Items[at].FormerPlaces = s.formerPlaces(one, shown.Items[at].Places)
	}

	s.noteOrder(r.next)
	if cart.isHeld {
		s.noteOrder(cart)
	}
	for _, had := range r.brought {
		if s.find(had.event).mayHaveFreed(had.seats, r.claim(item{had.event, had.category}).seats) {
			next = next.settle(had.event)
		}
	}
	return next, dems.Result{Outcome: shown.State, Order: shown, New: r.former.items == nil}
}

// formerPlaces returns the previous seat numbers of the tickets that the claim keeps, or "" if none has moved. now is
// the item's new seat numbers, with those of the kept tickets first.
func (s State) formerPlaces(one claim, now dems.PlaceList) dems.PlaceList {
	if one.booked == 0 || !s.has(feature.Ushering) {
		return ""
	}

	s, _ = s.shrink(one.event, one.seat, one)
	if former := s.find(one.event).placesIn(one.seat); !slices.Equal(former, naive.Names(now)[:len(former)]) {
		return dems.NewPlaceList(former...)
	}
	return ""
}

// refusedItem returns a rejection that names an item, unless at is negative.
func refusedItem(code dems.Code, at int) dems.Result {
	if at < 0 {
		return refused(code)
	}
	return dems.Result{Code: code, Item: &at}
}

// revise returns the draft for the putOrder c, which takes over cart. It checks no rules. The draft compares the seats
// that c asks for (claims) with those that the order can keep (brought).
func (s State) revise(c *dems.Command, cart *order) *draft {
	r := &draft{
		command: c, former: s.order(c.Customer, c.OrderID), cart: cart,
		next: &order{customer: c.Customer, id: c.OrderID, isHeld: c.Seconds != 0},
	}
	if r.former == nil {
		r.former = &order{customer: c.Customer, id: c.OrderID, began: s.after(0)}
	}
	if r.next.isHeld {
		r.next.began, r.next.offered = r.former.began, s.offeredUntil(r)
	}
	r.next.revision, r.left = s.nextOfOrder(r.former.revision), s.vacate(r.former)
	for _, i := range r.former.items {
		r.bring(s.find(i.event), r.former.seat(i))
	}
	for _, i := range cart.items {
		r.bring(s.find(i.event), cart.seat(i))
	}
	if cart.isHeld {
		s.note(s.releases(cart.items[0].event, cart.seat(cart.items[0]), dems.ReasonOrder)...)
		r.left = r.left.vacate(cart)
	}

	for _, wanted := range c.OrderItems() {
		i := item{wanted.Event, wanted.Category}
		if h, isHeld := r.left.find(i.event).plainHold(c.Customer); isHeld {
			s.note(s.releases(i.event, h.seat, dems.ReasonOrder)...)
			r.bring(s.find(i.event), h.seat)
			r.left = r.left.unhold(i.event, h.seat)
		}
		r.left = r.left.dismiss(i.event, c.Customer, dems.ReasonOrder)

		had, seats := claimOf(r.brought, i), int(wanted.Seats)
		mine := had.seats
		if cart.customer != c.Customer {
			mine -= s.seatsIn(cart, i)
		}

		r.next.items = append(r.next.items, i)
		r.claims = append(r.claims, claim{
			event: i.event, party: party{seat: r.next.seat(i), seats: seats, apart: wanted.Apart},
			kept: min(had.seats, seats), received: min(had.seats, seats) - min(mine, seats),
			picked: wanted.Places, own: had.own, booked: len(s.ticketsIn(r.former, i)),
			asked: wanted.TicketTypes, had: had.had, inCart: s.seatsIn(cart, i),
		})
	}
	return r
}

// bring adds the seats of e that match of to r.brought, which has one claim for each event and category. The order can
// keep these seats.
func (r *draft) bring(e *event, of seat) {
	seats := e.taken(func(other seat) bool { return other == of })
	for i, had := range r.brought {
		if had.event == e.key && had.category == of.category {
			r.brought[i].seats, r.brought[i].own = had.seats+seats, slices.Concat(had.own, e.placesIn(of))
			r.brought[i].had = slices.Concat(had.had, e.seatsIn(of))
			// The cart is the customer's latest choice, so withTypes hands out its ticket types before those of the
			// order's own hold. A booked order's seats stay first, because withTypes skips the first claim.booked seats.
			if r.former.isHeld && of == r.cart.seat(item{e.key, of.category}) {
				r.brought[i].had = slices.Concat(e.seatsIn(of), had.had)
			}
			return
		}
	}
	r.brought = append(r.brought, claim{event: e.key, party: party{seat: of, seats: seats}, own: e.placesIn(of), had: e.seatsIn(of)})
}

// offeredUntil returns the end of the offers that a held order takes over, from level 4 on. Offers that an order took
// over earlier still count, unless it gives up one of its events.
func (s State) offeredUntil(r *draft) (end instant) {
	items := r.command.OrderItems()
	isGivenUp := func(key dems.EventKey) bool {
		return !slices.ContainsFunc(items, func(i dems.Item) bool { return i.Event == key })
	}
	for _, o := range []*order{r.former, r.cart} {
		if !slices.ContainsFunc(o.events(), isGivenUp) {
			end = max(end, o.offered)
		}
	}

	for _, i := range items {
		if h, _ := s.find(i.Event).plainHold(r.next.customer); h.offer && s.has(feature.Tickets) {
			end = max(end, h.due)
		}
	}
	return end
}

// claim returns what the order shall have of an event and a category, which may be no seats.
func (r *draft) claim(i item) claim { return claimOf(r.claims, i) }

func claimOf(claims []claim, i item) claim {
	if at := slices.IndexFunc(claims, func(c claim) bool { return i == item{c.event, c.category} }); at >= 0 {
		return claims[at]
	}
	return claim{}
}

// picksOthers reports whether the claim picks a place that it does not have.
func (c claim) picksOthers() bool {
	return slices.ContainsFunc(naive.Names(c.picked), func(place string) bool { return !slices.Contains(c.own, place) })
}

// judgeOrder returns the rejection of a putOrder or OK, and the item that it names or -1.
func (s State) judgeOrder(r *draft) (dems.Code, int) {
	c, isNew := r.command, r.former.items == nil
	for _, i := range slices.Concat(r.next.items, r.former.items) {
		changesTickets := r.claim(i).seats != len(s.ticketsIn(r.former, i)) || r.claim(i).picksOthers() || s.asksOtherTypes(r.claim(i))
		if changesTickets && !r.next.isHeld && s.find(i.event).needsPayment(c.By) {
			return dems.ForbiddenRole, slices.Index(r.next.items, i)
		}
	}

	isUnsold := func(one claim) bool { return one.isNew() && !s.find(one.event).sells(one.category) }
	if at := slices.IndexFunc(r.claims, isUnsold); at >= 0 {
		return dems.UnknownCategory, at
	}
	hasWrongType := func(one claim) bool {
		return s.asksUnlistedType(one) && !(c.UnlistedTypes && c.By.City == one.event.ID.City)
	}
	if at := slices.IndexFunc(r.claims, hasWrongType); at >= 0 {
		return dems.UnknownTicketType, at
	}
	if r.next.isHeld && !isNew && !r.former.isHeld {
		return dems.AlreadyBooked, -1
	}
	if code, at := r.left.judge(c, r.claims); code != dems.OK {
		return code, at
	}
	if r.next.isHeld && isNew && r.left.ownHolds(c.Customer) >= 10 {
		return dems.TooManyHolds, -1
	}
	for at, i := range r.next.items {
		var isClear bool
		if r.claims[at], isClear = s.settled(r.claims[at], s.ticketsIn(r.former, i)); !isClear {
			return dems.AmbiguousTickets, at
		}
	}

	for _, i := range r.former.items {
		_, lost := s.shrink(i.event, r.former.seat(i), r.claim(i))
		if s.mayCancel(s.find(i.event), lost, c.By) != dems.OK {
			return dems.AlreadyCheckedIn, slices.Index(r.next.items, i)
		}
	}
	return dems.OK, -1
}

// carryOut returns the state after a putOrder that the rules allow. It does not serve the waiting lists.
func (s State) carryOut(r *draft) State {
	next := r.left
	// r.left has none of the order's tickets. They are restored, so that the tickets that stay keep their numbers and
	// check-ins. shrink then removes the others.
	for _, i := range r.former.items {
		e := *next.find(i.event)
		e.bookings = s.find(i.event).bookings
		next = next.with(e)
	}
	for _, i := range r.former.items {
		next, _ = next.shrink(i.event, r.former.seat(i), r.claim(i))
	}

	for at, one := range r.claims {
		if r.next.isHeld {
			next = next.withHold(one.event, hold{party: one.party, due: max(s.dueOf(r), r.next.offered)})
		} else {
			next = next.book(one.event, party{seat: one.seat, seats: one.seats - next.seatsIn(r.next, r.next.items[at])})
			next = next.reseat(one)
		}
		next = next.withTypes(one)
	}

	next.orders = append(slices.Clip(next.orders), r.next)
	return next
}

// shrink removes tickets of an item until at most wanted.seats remain, and returns the removed ones. Below level 7, it
// prefers to keep those whose seats wanted selects, then those that are checked in, and then the oldest. From level 7
// on, claim.leaving decides, unless State.settled has done so.
func (s State) shrink(key dems.EventKey, of seat, wanted claim) (_ State, lost []ticket) {
	e := *s.find(key)
	e.bookings = slices.Clone(e.bookings)
	if wanted.stay != nil {
		position := -1
		e.bookings = slices.DeleteFunc(e.bookings, func(t ticket) bool {
			if t.seat != of {
				return false
			}
			if position++; slices.Contains(wanted.stay, position) {
				return false
			}
			lost = append(lost, t)
			return true
		})
		return s.with(e), lost
	}
	if s.has(feature.TicketTypes) {
		for _, at := range slices.Backward(wanted.leaving(e.bookings, of)) {
			e.bookings, lost = slices.Delete(e.bookings, at, at+1), append(lost, s.find(key).bookings[at])
		}
		return s.with(e), lost
	}

	for _, isCheckedIn := range []bool{false, true} {
		for at := len(e.bookings) - 1; at >= 0; at-- {
			t := e.bookings[at]
			mayGo := t.seat == of && t.isCheckedIn() == isCheckedIn && !slices.Contains(naive.Names(wanted.picked), t.place)
			if mayGo && len(e.tickets(ofSeat(of))) > wanted.seats {
				e.bookings, lost = slices.Delete(e.bookings, at, at+1), append(lost, t)
			}
		}
	}
	return s.with(e), lost
}

// dueOf returns the earliest end of an order that is to be held. A customer can extend the hold up to an hour after it
// began, or up to its current expiry time if a shop or manager has set a later one.
func (s State) dueOf(r *draft) instant {
	due, latest := s.after(r.command.Seconds), r.former.began+1000*60*60
	if r.command.By.Role != dems.Customer {
		return due
	}
	if r.former.isHeld {
		latest = max(latest, s.endOf(r.former))
	}
	return min(due, latest)
}
