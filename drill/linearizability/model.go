package linearizability

import (
	"cmp"
	"hash/maphash"
	"slices"

	"dems"
	"dems/internal/naive"
)

// The rules as the specification has them. They share no code with the state machine, so that its
// mistakes show, and are meant to be obviously right. Commands have been checked for syntax. Their
// time is that of their call.

// state is the events of one group, who has booked them, the orders, and the cluster's settings. It is a
// value: operations return another one.
type state struct {
	events   []*event // in chronological order
	orders   []*order // in the order of their last putOrder
	settings settings
	plans    []*dems.Plan // by ID
	isRaised bool         // to level 4
}

// event is an event with its bookings. It is never changed.
type event struct {
	key      dems.EventKey
	capacity uint32
	bookings []ticket      // in booking order
	holds    []hold        // by customer, order and category
	waits    []party       // the first is next
	details  *dems.Details // nil if none is set
	revision uint64        // the last one that an answer has shown
	revised  bool          // it has a higher revision now, which no answer has shown
	plan     naive.Plan    // as its details name it
}

func refused(code dems.Code) dems.Result { return dems.Result{Code: code} }

// do returns the answer to a command, without a sequence, and the state after it. A refusal and a
// read return s itself.
func (s state) do(c *dems.Command) (state, dems.Result) {
	if !s.isRaised && needsRaise(c) {
		return s, refused(dems.UpgradeRequired)
	}
	if code := permitted(c); code != dems.OK {
		return s, refused(code)
	}
	switch c.Op {
	case dems.AddEvent:
		return s.add(c)
	case dems.RemoveEvent:
		return s.remove(c)
	case dems.BookEvent:
		return s.bookAlone(c, nil)
	case dems.CancelEvent:
		return s.cancel(c)
	case dems.SwapEvent:
		return s.swap(c)
	case dems.GetEvent:
		if e := s.find(c.Event); e != nil {
			return s, dems.Result{Event: e.view()}
		}
		return s, refused(dems.EventNotFound)
	case dems.ListEventAvailability:
		return s, dems.Result{Type: c.Event.Type, TypeName: c.Event.TypeName, Events: s.list(c.Event)}
	case dems.GetBookingSchedule:
		return s, s.schedule(c.Customer)
	case dems.HoldSeat:
		return s.hold(c)
	case dems.ReleaseHold:
		return s.release(c)
	case dems.JoinWaitlist:
		return s.join(c)
	case dems.LeaveWaitlist:
		return s.leave(c)
	case dems.ListWaitlist:
		return s, s.waitlist(c)
	}
	return s.doLater(c)
}

// doLater is do for the operations on orders, tickets and plans.
func (s state) doLater(c *dems.Command) (state, dems.Result) {
	if !s.order(c.Customer, c.OrderID).meets(c.If) {
		return s, refused(dems.PreconditionFailed)
	}

	switch c.Op {
	case dems.PutOrder:
		return s.putOrder(c)
	case dems.GetOrder:
		return s, s.getOrder(c)
	case dems.CancelOrder:
		return s.cancelOrder(c)
	case dems.CancelTicket:
		return s.cancelTicket(c)
	case dems.CheckIn:
		return s.checkIn(c)
	case dems.UndoCheckIn:
		return s.undoCheckIn(c)
	case dems.CheckOut:
		return s.checkOut(c)
	case dems.GetTicket:
		return s, s.getTicket(c)
	case dems.ReplaceTicket:
		return s.replaceTicket(c)
	case dems.PutPlan:
		return s.putPlan(c.Plan)
	case dems.RemovePlan:
		return s.removePlan(c.Plan.ID)
	}
	return s, refused(dems.MalformedRequest)
}

// permitted checks role, city and customer.
func permitted(c *dems.Command) dems.Code {
	roles, isLocal := []dems.Role{dems.Manager, dems.Shop, dems.Customer}, false
	city := c.Event.ID.City
	switch c.Op {
	case dems.PutPlan, dems.RemovePlan:
		roles, isLocal, city = []dems.Role{dems.Manager}, true, c.Plan.ID.City()
	case dems.AddEvent, dems.RemoveEvent, dems.ListWaitlist:
		roles, isLocal = []dems.Role{dems.Manager}, true
	case dems.CheckIn, dems.CheckOut, dems.UndoCheckIn:
		roles, isLocal = []dems.Role{dems.Manager, dems.Door}, true
	case dems.ListEventAvailability:
		roles = []dems.Role{dems.Manager}
	case dems.GetEvent:
		roles = []dems.Role{dems.Manager, dems.Shop}
	}

	switch {
	case !slices.Contains(roles, c.By.Role), c.All && c.By.Role != dems.Manager:
		return dems.ForbiddenRole
	case isLocal && c.By.City != city:
		return dems.ForbiddenCity
	case c.By.Role == dems.Customer && c.Ticket == 0 && c.By != c.Customer:
		return dems.ForbiddenCustomer
	}
	return dems.OK
}

func (s state) add(c *dems.Command) (state, dems.Result) {
	before := s.find(c.Event)
	if !meets(before, c.If) {
		return s, refused(dems.PreconditionFailed)
	}

	e, outcome := event{key: c.Event}, dems.Created
	if before != nil {
		e, outcome = *before, dems.Updated
	}
	former := e
	e.capacity, e.details, e.revised = cmp.Or(c.Capacity, e.capacity), patched(&e, c.Patch), true
	if !s.furnish(&e, &former, c) {
		return s, refused(dems.UnknownPlan)
	}

	switch misfit, atFault := e.plan.Admits(former.plan, e.takenSeats(), valueOf(e.details).Blocked); {
	case e.capacity == 0:
		return s, refused(dems.InvalidCapacity)
	case e.hasEmptyWindow(), e.isMisdated():
		return s, refused(dems.MalformedRequest)
	case misfit != dems.OK:
		return s, dems.Result{Code: misfit, Party: dems.Party{Places: atFault}}
	case e.isOverfull():
		return s, refused(dems.CapacityBelowBooked)
	}

	e.waits = without(e.waits, func(p party) bool {
		return e.hasClosed(c.Time) || !e.sells(p.category) || p.seats > e.seatsPerCustomer()
	})
	s = s.with(e).serve(e.key, c.Time)
	return s, dems.Result{Outcome: outcome, Event: s.find(e.key).view()}
}

func (s state) cancel(c *dems.Command) (state, dems.Result) {
	var held []dems.EventKey
	for _, e := range s.events {
		if e.key.ID == c.Event.ID && (c.Event.Type == 0 || sameType(e.key, c.Event)) && e.bookedBy(c.Customer) {
			held = append(held, e.key)
		}
	}
	switch {
	case len(held) == 0:
		return s, refused(dems.NotBooked)
	case len(held) > 1:
		return s, refused(dems.AmbiguousEventType)
	}

	e := s.find(held[0])
	tickets := e.ticketsOf(c.Customer)
	if code := s.mayCancel(e, tickets, c.By); code != dems.OK {
		return s, refused(code)
	}

	result := dems.Result{Outcome: dems.Cancelled, Booking: e.key, Customer: c.Customer, Party: commonParty(tickets)}
	return s.unbook(e.key, ofCustomer(c.Customer)).tidy(tickets...).serve(e.key, c.Time), result
}

func (s state) swap(c *dems.Command) (state, dems.Result) {
	old := s.find(c.OldEvent)
	if old == nil || !old.bookedBy(c.Customer) {
		return s, refused(dems.NotBooked)
	}
	if c.Event == c.OldEvent {
		return s, refused(dems.SameEvent)
	}
	return s.bookAlone(c, old)
}

// bookAlone books seats outside of orders, instead of those of an old event if there is one. It judges them on
// the state that giving up the old seats and the customer's hold leaves.
func (s state) bookAlone(c *dems.Command, old *event) (state, dems.Result) {
	e := s.find(c.Event)
	switch {
	case e == nil:
		return s, refused(dems.EventNotFound)
	case e.needsPayment(c.By), old != nil && old.needsPayment(c.By):
		return s, refused(dems.ForbiddenRole)
	}

	left, given := s, []ticket(nil)
	wanted := claim{event: e.key, party: partyOf(c), picked: c.Places}
	wanted.seats = int(c.Seats)
	if old != nil {
		given = old.ticketsOf(c.Customer)
		left, wanted.seats = s.unbook(old.key, ofCustomer(c.Customer)), len(given)
	}
	if slices.ContainsFunc(given, func(t ticket) bool { return t.order != "" }) {
		return s, refused(dems.InOrder)
	}

	if h, isHeld := e.plainHold(c.Customer); isHeld {
		left = left.unhold(e.key, h.seat)
		wanted.seats, wanted.category = cmp.Or(wanted.seats, h.seats), cmp.Or(wanted.category, h.category)
		wanted.own = e.placesIn(wanted.seat)
		isPart := s.isRaised && wanted.seats < h.seats
		if isCovered := wanted.seats == h.seats || isPart; isCovered && wanted.seat == h.seat {
			wanted.kept = wanted.seats
		}
	}
	wanted.seats = max(wanted.seats, 1)

	if code := left.judgeAlone(c, &wanted); code != dems.OK {
		return s, wanted.refusal(code)
	}

	next := left.book(e.key, wanted.party)
	result := dems.Result{Outcome: dems.Booked, Booking: e.key, Customer: c.Customer, Party: wanted.shown()}
	if old != nil {
		if code := s.mayCancel(old, given, c.By); code != dems.OK {
			return s, refused(code)
		}
		next, result.Outcome, result.Old = next.serve(old.key, c.Time), dems.Swapped, old.key
	}
	return next.serve(e.key, c.Time), result
}

func foreign(customer dems.UserID, key dems.EventKey) bool { return customer.City != key.ID.City }

// exceedsLimit reports whether a customer would have seats of more events in a month than the monthly limit
// allows, if it had one of an event.
func (s state) exceedsLimit(customer dems.UserID, key dems.EventKey) bool {
	others, date := 0, s.find(key).date()
	for _, e := range s.events {
		of := e.date()
		isAbroadThen := of.Year == date.Year && of.Month == date.Month && foreign(customer, e.key)
		if isAbroadThen && e.key != key && e.seatsOf(customer) > 0 {
			others++
		}
	}
	return foreign(customer, key) && others >= s.settings.limit()
}

func (s state) list(ofType dems.EventKey) []dems.EventView {
	var views []dems.EventView
	for _, e := range s.events {
		if sameType(e.key, ofType) {
			views = append(views, e.view())
		}
	}
	return views
}

func (s state) schedule(customer dems.UserID) dems.Result {
	result := dems.Result{Customer: customer}
	for _, e := range s.events {
		if e.seatsOf(customer) == 0 && !e.awaitedBy(customer) {
			continue
		}

		if e.bookedBy(customer) {
			result.Bookings = append(result.Bookings, e.key)
		}
		for _, t := range e.ticketsOf(customer) {
			shown := t.brief()
			shown.Event, shown.Category, shown.OrderID = e.key, t.category, t.order
			result.Tickets = append(result.Tickets, shown)
		}
		for _, h := range e.holds {
			if h.customer == customer {
				result.Holds = append(result.Holds, h.view(e.key))
			}
		}
		if e.awaitedBy(customer) {
			result.Waits = append(result.Waits, e.waitOf(customer))
		}

		if caption := e.caption(); caption != (dems.Caption{}) {
			result.Captions = append(result.Captions, dems.EventCaption{Event: e.key, Caption: caption})
		}
	}
	return result
}

// view returns the event without its revision, which the rules do not predict.
func (e *event) view() dems.EventView {
	view := dems.EventView{
		Key: e.key, Capacity: e.capacity, Booked: uint32(len(e.bookings)), Held: uint32(e.held(anySeat)),
		Waiting: uint32(len(e.waits)), Details: e.details, ByCategory: e.byCategory(), Withheld: e.withheld(),
	}
	for _, t := range e.bookings {
		if t.isCheckedIn() {
			view.CheckedIn++
		}
		if t.isOutside {
			view.Outside++
		}
	}
	return view
}

func (s state) find(key dems.EventKey) *event {
	for _, e := range s.events {
		if e.key == key {
			return e
		}
	}
	return nil
}

// with returns the state in which an event is as given, whether it existed or not.
func (s state) with(e event) state {
	s = s.without(e.key)
	at, _ := slices.BinarySearchFunc(s.events, &e, compareEvents)
	s.events = slices.Insert(s.events, at, &e)
	return s
}

// without returns the state without an event, in a list of its own.
func (s state) without(key dems.EventKey) state {
	s.events = slices.DeleteFunc(slices.Clone(s.events), func(e *event) bool { return e.key == key })
	return s
}

// equal reports whether two states are the same. Most events of states that are the same are one
// and the same in memory.
func (s state) equal(other state) bool {
	if s.isRaised != other.isRaised || !slices.EqualFunc(s.plans, other.plans, samePlan) {
		return false
	}
	if s.settings != other.settings || !slices.EqualFunc(s.orders, other.orders, (*order).equal) {
		return false
	}

	return slices.EqualFunc(s.events, other.events, func(a, b *event) bool {
		return a == b || a.key == b.key && a.capacity == b.capacity && slices.Equal(a.bookings, b.bookings) &&
			slices.Equal(a.holds, b.holds) && slices.Equal(a.waits, b.waits) &&
			valueOf(a.details) == valueOf(b.details) && a.revision == b.revision && a.revised == b.revised
	})
}

// hash returns a number that equal states share. Concurrent bookings leave a state for each of
// their orders, and without it a search compares each of them with all others.
func (s state) hash(seed maphash.Seed) (sum uint64) {
	for _, e := range s.events {
		sum = 31*sum + uint64(e.capacity)
		for _, t := range e.bookings {
			sum = 31*sum + maphash.Comparable(seed, t.customer)
		}
		for _, h := range e.holds {
			sum = 37*sum + maphash.Comparable(seed, h)
		}
		for _, p := range e.waits {
			sum = 41*sum + maphash.Comparable(seed, p.customer)
		}
	}
	return sum
}
