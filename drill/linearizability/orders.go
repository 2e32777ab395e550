package linearizability

import (
	"slices"

	"dems"
)

// order is a name for some seats of a customer. The events have the seats. It is never changed.
type order struct {
	customer dems.UserID
	id       string
	items    []item // each has a seat
	isHeld   bool
	began    instant // of a held one: not later than it has
}

// item is an event and a category.
type item struct {
	event    dems.EventKey
	category string
}

func (o *order) equal(other *order) bool {
	return o == other || o.customer == other.customer && o.id == other.id && slices.Equal(o.items, other.items) &&
		o.isHeld == other.isHeld && o.began == other.began
}

func (o *order) seat(i item) seat { return seat{o.customer, o.id, i.category} }

func (o *order) events() (keys []dems.EventKey) {
	for _, i := range o.items {
		keys = append(keys, i.event)
	}
	return keys
}

// order returns an order of a customer, or nil.
func (s state) order(customer dems.UserID, id string) *order {
	for _, o := range s.orders {
		if o.customer == customer && o.id == id {
			return o
		}
	}
	return nil
}

// seatsIn returns how many seats an order has booked or holds of an event and a category.
func (s state) seatsIn(o *order, i item) int {
	e := s.find(i.event)
	if e == nil {
		return 0
	}
	return e.taken(func(of seat) bool { return of == o.seat(i) })
}

// ticketsIn returns the tickets of an item, oldest first.
func (s state) ticketsIn(o *order, i item) []ticket {
	return s.find(i.event).tickets(ofSeat(o.seat(i)))
}

// shownOrder returns an order without the end of its hold, which the rules do not predict.
func (s state) shownOrder(o *order) *dems.Order {
	shown := &dems.Order{ID: o.id, Customer: o.customer, State: dems.Booked}
	if o.isHeld {
		shown.State = dems.Held
	}

	for _, i := range o.items {
		one := dems.OrderItem{Item: dems.Item{Event: i.event, Category: i.category, Seats: uint32(s.seatsIn(o, i))}}
		for _, t := range s.ticketsIn(o, i) {
			one.Tickets = append(one.Tickets, t.brief())
		}
		shown.Items = append(shown.Items, one)
	}
	return shown
}

// tidy returns the state without the items that have no seats, and without the orders that have no items.
func (s state) tidy() state {
	var orders []*order
	for _, o := range s.orders {
		rest := *o
		rest.items = without(o.items, func(i item) bool { return s.seatsIn(o, i) == 0 })
		if len(rest.items) > 0 {
			orders = append(orders, &rest)
		}
	}

	s.orders = orders
	return s
}

// vacate returns the state without an order and its seats. Nobody is served yet.
func (s state) vacate(o *order) state {
	for _, i := range o.items {
		if s.find(i.event) != nil {
			s = s.unhold(i.event, o.seat(i)).unbook(i.event, ofSeat(o.seat(i)))
		}
	}
	return s.withoutOrder(o)
}

func (s state) withoutOrder(o *order) state {
	s.orders = without(s.orders, func(other *order) bool { return other.customer == o.customer && other.id == o.id })
	return s
}

func (s state) getOrder(c *dems.Command) dems.Result {
	if o := s.order(c.Customer, c.OrderID); o != nil {
		return dems.Result{Order: s.shownOrder(o)}
	}
	return refused(dems.OrderNotFound)
}

func (s state) cancelOrder(c *dems.Command) (state, dems.Result) {
	o := s.order(c.Customer, c.OrderID)
	switch {
	case o == nil:
		return s, refused(dems.OrderNotFound)
	case c.OnlyHeld && !o.isHeld:
		return s, refused(dems.AlreadyBooked)
	}

	for _, code := range []dems.Code{dems.ForbiddenRole, dems.AlreadyCheckedIn} {
		isRefused := func(i item) bool { return s.find(i.event).mayCancel(s.ticketsIn(o, i), c.By) == code }
		if slices.ContainsFunc(o.items, isRefused) {
			return s, refused(code)
		}
	}

	ended := &dems.Order{ID: o.id, Customer: o.customer, State: dems.Cancelled}
	if o.isHeld {
		ended.State = dems.Released
	}
	return s.vacate(o).serveAll(o.events(), c.Time), dems.Result{Outcome: ended.State, Order: ended}
}

// revision is a putOrder while it is judged.
type revision struct {
	command *dems.Command
	former  *order // without items if the order is new
	next    *order
	claims  []claim         // one for each item of next
	freed   []dems.EventKey // the events of the former items, then those of the holds that items take over
	left    state           // without the former order and these holds
}

// putOrder makes an order what the command says, or changes nothing.
func (s state) putOrder(c *dems.Command) (state, dems.Result) {
	isMissing := func(i dems.Item) bool { return s.find(i.Event) == nil }
	if at := slices.IndexFunc(c.OrderItems(), isMissing); at >= 0 {
		return s, refusedItem(dems.EventNotFound, at)
	}

	r := s.revise(c)
	if code, at := s.judgeOrder(r); code != dems.OK {
		return s, refusedItem(code, at)
	}

	next := s.carryOut(r)
	shown := next.shownOrder(r.next)
	return next.serveAll(r.freed, c.Time), dems.Result{Outcome: shown.State, Order: shown, New: r.former.items == nil}
}

// refusedItem returns a refusal that names an item, unless at is negative.
func refusedItem(code dems.Code, at int) dems.Result {
	if at < 0 {
		return refused(code)
	}
	return dems.Result{Code: code, Item: &at}
}

func (s state) revise(c *dems.Command) *revision {
	r := &revision{
		command: c, former: s.order(c.Customer, c.OrderID),
		next: &order{customer: c.Customer, id: c.OrderID, isHeld: c.Seconds != 0},
	}
	if r.former == nil {
		r.former = &order{customer: c.Customer, id: c.OrderID, began: instantOf(c.Time)}
	}
	if r.next.isHeld {
		r.next.began = r.former.began
	}
	r.left, r.freed = s.vacate(r.former), r.former.events()

	for _, wanted := range c.OrderItems() {
		i := item{wanted.Event, wanted.Category}
		had := s.seatsIn(r.former, i)
		if h, isHeld := s.find(i.event).plainHold(c.Customer); isHeld {
			r.left, r.freed = r.left.unhold(i.event, h.seat), append(r.freed, i.event)
			if h.category == i.category {
				had += h.seats
			}
		}

		seats := int(wanted.Seats)
		r.next.items = append(r.next.items, i)
		r.claims = append(r.claims, claim{event: i.event, party: party{r.next.seat(i), seats}, kept: min(had, seats)})
	}
	return r
}

// seats returns how many seats the order shall have of an event and a category.
func (r *revision) seats(i item) int {
	if at := slices.Index(r.next.items, i); at >= 0 {
		return r.claims[at].seats
	}
	return 0
}

// judgeOrder returns the refusal of a putOrder or OK, and the item that it names or -1.
func (s state) judgeOrder(r *revision) (dems.Code, int) {
	c, isNew := r.command, r.former.items == nil
	for _, i := range slices.Concat(r.next.items, r.former.items) {
		changesTickets := !r.next.isHeld && r.seats(i) != len(s.ticketsIn(r.former, i))
		if changesTickets && s.find(i.event).needsPayment(c.By) {
			return dems.ForbiddenRole, slices.Index(r.next.items, i)
		}
	}

	isUnsold := func(one claim) bool { return one.isNew() && !s.find(one.event).sells(one.category) }
	if at := slices.IndexFunc(r.claims, isUnsold); at >= 0 {
		return dems.UnknownCategory, at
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

	for _, i := range r.former.items {
		scanned := without(s.ticketsIn(r.former, i), func(t ticket) bool { return !t.isCheckedIn() })
		if len(scanned) > r.seats(i) && c.By.Role != dems.Manager {
			return dems.AlreadyCheckedIn, slices.Index(r.next.items, i)
		}
	}
	return dems.OK, -1
}

// carryOut returns the state after a putOrder that the rules allow. Nobody is served yet.
func (s state) carryOut(r *revision) state {
	next := r.left
	for _, i := range r.former.items {
		e := *next.find(i.event)
		e.bookings = s.find(i.event).bookings
		next = next.with(e)
	}
	for _, i := range r.former.items {
		next = next.shrink(i.event, r.former.seat(i), r.seats(i))
	}

	for at, one := range r.claims {
		if r.next.isHeld {
			next = next.withHold(one.event, hold{party: one.party, due: s.dueOf(r)})
		} else {
			next = next.book(one.event, party{one.seat, one.seats - next.seatsIn(r.next, r.next.items[at])})
		}
	}

	next.orders = append(slices.Clip(next.orders), r.next)
	return next
}

// shrink leaves at most so many tickets of an item: those that are checked in, and then the oldest.
func (s state) shrink(key dems.EventKey, of seat, seats int) state {
	e := *s.find(key)
	e.bookings = slices.Clone(e.bookings)

	for _, isCheckedIn := range []bool{false, true} {
		for at := len(e.bookings) - 1; at >= 0; at-- {
			t := e.bookings[at]
			if t.seat == of && t.isCheckedIn() == isCheckedIn && len(e.tickets(ofSeat(of))) > seats {
				e.bookings = slices.Delete(e.bookings, at, at+1)
			}
		}
	}
	return s.with(e)
}

// dueOf returns the earliest end of an order that is to be held. A customer has an hour from its beginning, or
// the time that others have given it.
func (s state) dueOf(r *revision) instant {
	due := instantOf(r.command.Time) + 1000*instant(r.command.Seconds)
	if r.command.By.Role != dems.Customer || r.former.items == nil {
		return due
	}

	first := r.former.items[0]
	return min(due, max(r.former.began+1000*60*60, s.find(first.event).holdOf(r.former.seat(first)).due))
}
