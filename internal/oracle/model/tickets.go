package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/internal/feature"
)

// ticket is a booked seat.
type ticket struct {
	seat
	number  uint64      // 0 until it is known
	scanner dems.UserID // who has checked it in, if anybody
	scanned instant     // when; 0 until it is known
	passed  instant     // when its guest last left or returned; see State.orderingTime

	isOutside bool
	isMoved   bool // it was rebooked, so it may be older than the tickets before it
	place     string
	kind      string // its ticket type
}

func (t ticket) isCheckedIn() bool { return t.scanner != dems.UserID{} }

func (t ticket) String() string {
	text := t.seat.String()
	if t.number != 0 {
		text += fmt.Sprintf(" with ticket %d", t.number)
	}
	if t.place != "" {
		text += " at " + t.place
	}
	if t.isOutside {
		text += " (checked out)"
	} else if t.isCheckedIn() {
		text += " (checked in)"
	}
	return text
}

// brief returns the ticket as an order shows it.
func (t ticket) brief() dems.Ticket {
	shown := dems.Ticket{Number: t.number, Outside: t.isOutside, Place: t.place, TicketType: t.kind}
	if t.isCheckedIn() {
		shown.CheckedIn = t.scanned.time()
	}
	return shown
}

// answer returns the result of an operation after which the ticket is t.
func (t ticket) answer(key dems.EventKey, outcome dems.Outcome) dems.Result {
	shown := t.brief()
	shown.Event = key
	shown.Customer = t.customer
	shown.Category = t.category
	shown.OrderID = t.order
	shown.By = t.scanner
	return dems.Result{Outcome: outcome, Tickets: []dems.Ticket{shown}}
}

// unscanned returns the ticket without a check-in.
func (t ticket) unscanned() ticket {
	t.scanner = dems.UserID{}
	t.scanned = 0
	t.passed = 0
	t.isOutside = false
	return t
}

func ofCustomer(customer dems.UserID) func(ticket) bool {
	return func(t ticket) bool { return t.customer == customer }
}

func ofSeat(of seat) func(ticket) bool { return func(t ticket) bool { return t.seat == of } }

func numbered(number uint64) func(ticket) bool {
	return func(t ticket) bool { return t.number == number && number != 0 }
}

// tickets returns some tickets of the event, oldest first.
func (e *event) tickets(which func(ticket) bool) []ticket {
	return without(e.bookings, func(t ticket) bool { return !which(t) })
}

func (e *event) ticketsOf(customer dems.UserID) []ticket { return e.tickets(ofCustomer(customer)) }

// commonParty returns all seats of some tickets, with the category and the order if they share them.
func commonParty(tickets []ticket) dems.Party {
	common := party{seat: tickets[0].seat, seats: len(tickets), places: dems.NewPlaceList(placesOf(tickets)...)}
	for _, t := range tickets {
		if t.category != common.category {
			common.category = ""
		}
		if t.order != common.order {
			common.order = ""
		}
	}
	return common.shown()
}

// give returns the state with more tickets of one customer. It takes the customer off the waiting list.
func (s State) give(key dems.EventKey, tickets ...ticket) State {
	if len(tickets) == 0 {
		return s
	}

	e := *s.dismiss(key, tickets[0].customer, dems.ReasonOrder).find(key)
	e.bookings = slices.Concat(e.bookings, tickets)
	return s.with(e)
}

// book gives new tickets to a party, which may have no seats.
func (s State) book(key dems.EventKey, p party) State {
	tickets := make([]ticket, p.seats)
	for at := range tickets {
		tickets[at] = ticket{seat: p.seat, number: s.nextTicket(), place: p.place(at), kind: typeAt(p.types, at)}
	}
	return s.give(key, tickets...)
}

// issue is book that also returns the party with its first ticket.
func (s State) issue(key dems.EventKey, p party) (State, dems.Party) {
	s = s.book(key, p)
	shown, tickets := p.shown(), s.find(key).bookings
	shown.Ticket, shown.Split = tickets[len(tickets)-p.seats].number, s.isSplit(key, p.places)
	return s, shown
}

// unbook returns the state without some tickets of an event. The caller updates their orders with tidy.
func (s State) unbook(key dems.EventKey, which func(ticket) bool) State {
	e := *s.find(key)
	e.bookings = without(e.bookings, which)
	return s.with(e)
}

// mayCancel returns the rejection of a user who gives up some tickets of an event, or OK.
func (s State) mayCancel(e *event, tickets []ticket, by dems.UserID) dems.Code {
	isStranger := s.has(feature.Tickets) && by.City != e.key.ID.City
	isInCharge := by.Role == dems.Manager && !isStranger
	switch {
	case len(tickets) > 0 && e.needsPayment(by):
		return dems.ForbiddenRole
	case !isInCharge && slices.ContainsFunc(tickets, ticket.isCheckedIn):
		return dems.AlreadyCheckedIn
	}
	return dems.OK
}

// findTicket returns a ticket and its event, which is nil if there is no ticket with that number.
func (s State) findTicket(number uint64) (*event, ticket) {
	for _, e := range s.events {
		if at := slices.IndexFunc(e.bookings, numbered(number)); at >= 0 {
			return e, e.bookings[at]
		}
	}
	return nil, ticket{}
}

// withTicket returns the state in which a ticket of an event is as given.
func (s State) withTicket(e *event, t ticket) State {
	changed := *e
	changed.bookings = slices.Clone(e.bookings)
	changed.bookings[slices.IndexFunc(e.bookings, numbered(t.number))] = t
	return s.with(changed)
}

// namedTicket is findTicket for the user of a command. A customer finds only its own.
func (s State) namedTicket(c *dems.Command) (*event, ticket) {
	e, t := s.findTicket(c.Ticket)
	if c.By.Role == dems.Customer && c.By != t.customer {
		return nil, ticket{}
	}
	return e, t
}

func (s State) cancelTicket(c *dems.Command) (State, dems.Result) {
	e, t := s.namedTicket(c)
	isOfOther := c.Customer != dems.UserID{} && c.Customer != t.customer // below level 11, the front end checks this
	if e == nil || isOfOther {
		return s, refused(dems.UnknownTicket)
	}
	if code := s.mayCancel(e, []ticket{t}, c.By); code != dems.OK {
		return s, refused(code)
	}
	return s.unbook(e.key, numbered(t.number)).tidy(t).settle(e.key), t.unscanned().answer(e.key, dems.Cancelled)
}

// atDoor checks that the scan c is for the right event, and returns a result whose code is OK if so. e is the event of
// the scanned ticket, or nil if the ticket is unknown.
func (s State) atDoor(c *dems.Command, e *event) dems.Result {
	switch {
	case s.find(c.Event) == nil:
		return refused(dems.EventNotFound)
	case e == nil:
		return refused(dems.UnknownTicket)
	case e.key == c.Event:
		return dems.Result{}
	case s.has(feature.Tickets):
		return dems.Result{Code: dems.WrongEvent, Booking: e.key}
	}
	return refused(dems.WrongEvent)
}

func (s State) checkIn(c *dems.Command) (State, dems.Result) {
	e, t := s.findTicket(c.Ticket)
	switch refusal := s.atDoor(c, e); {
	case refusal.Code != dems.OK:
		return s, refusal
	case t.isOutside, t.isCheckedIn() && !c.PassedAt.IsZero():
		if !isOutdated(c, e, t) {
			t.isOutside = false
			t.passed = s.orderingTime(c)
		}
		result := t.answer(e.key, dems.CheckedIn)
		result.Again = true
		return s.withTicket(e, t), result
	case t.isCheckedIn():
		result := t.answer(e.key, dems.NoOutcome)
		result.Code = dems.AlreadyCheckedIn
		return s, result
	}

	t.scanner = c.By
	t.isOutside = isOutdated(c, e, t)
	if s.observer != nil {
		t.scanned = instantOf(admissionTime(c))
	}
	return s.withTicket(e, t), t.answer(e.key, dems.CheckedIn)
}

// admissionTime returns the time that a check-in records: that of its scan, if it lies within the last week.
func admissionTime(c *dems.Command) time.Time {
	weekAgo := c.Time.AddDate(0, 0, -7)
	scanned := cmp.Or(c.ScannedAt, c.PassedAt)
	switch {
	case scanned.IsZero(), scanned.After(c.Time):
		return c.Time
	case scanned.Before(weekAgo):
		return weekAgo
	}
	return scanned
}

// passageTime returns when the guest of c passed the door: the time that c states, if it lies within the last week.
func passageTime(c *dems.Command) time.Time {
	stated := c.PassedAt
	if c.Op == dems.CheckIn {
		stated = cmp.Or(c.PassedAt, c.ScannedAt)
	}
	if age := c.Time.Sub(stated); age < 0 || age > 7*24*time.Hour {
		return c.Time
	}
	return stated
}

// orderingTime returns the time that c leaves behind for comparison with late scans. It is 0 at a level that doesn't
// compare them, and in a drill, which sends none.
func (s State) orderingTime(c *dems.Command) instant {
	if s.observer == nil || !s.has(feature.OrderedScans) {
		return 0
	}
	return instantOf(passageTime(c))
}

// isOutdated reports whether the scan c is more than five seconds older than both its own arrival and the latest news of
// the ticket t.
func isOutdated(c *dems.Command, e *event, t ticket) bool {
	limit := passageTime(c).Add(5 * time.Second)
	news := max(t.passed, e.dayEnded)
	return news != 0 && limit.Before(c.Time) && instantOf(limit) < news
}

// otherCheckIn returns the rejection of a late check-out or undo that is meant for another check-in than that of t. It
// reports false if there is no reason for one.
func (t ticket) otherCheckIn(c *dems.Command, event dems.EventKey) (dems.Result, bool) {
	result := t.answer(event, dems.NoOutcome)
	result.Code = dems.OtherCheckIn
	return result, t.isCheckedIn() && !c.ScannedAt.IsZero() && instantOf(c.ScannedAt) != t.scanned
}

func (s State) undoCheckIn(c *dems.Command) (State, dems.Result) {
	e, t := s.findTicket(c.Ticket)
	switch {
	case s.find(c.Event) == nil:
		return s, refused(dems.EventNotFound)
	case e == nil || e.key != c.Event || !t.isCheckedIn():
		return s, refused(dems.NotCheckedIn)
	}
	if rejection, isOther := t.otherCheckIn(c, e.key); isOther {
		return s, rejection
	}
	return s.withTicket(e, t.unscanned()), t.unscanned().answer(e.key, dems.Undone)
}

func (s State) checkOut(c *dems.Command) (State, dems.Result) {
	if e := s.find(c.Event); c.All && e != nil {
		return s.checkOutAll(c, *e)
	}

	e, t := s.findTicket(c.Ticket)
	if refusal := s.atDoor(c, e); refusal.Code != dems.OK {
		return s, refusal
	}
	if rejection, isOther := t.otherCheckIn(c, e.key); isOther {
		return s, rejection
	}
	if !t.isCheckedIn() || t.isOutside {
		return s, refused(dems.NotInside)
	}
	if isOutdated(c, e, t) {
		result := t.answer(e.key, dems.NoOutcome)
		result.Code = dems.OtherCheckIn
		return s, result
	}

	t.isOutside = true
	if c.ScannedAt.IsZero() || !c.PassedAt.IsZero() { // otherwise it may be late, by an unknown time
		t.passed = s.orderingTime(c)
	}
	return s.withTicket(e, t), t.answer(e.key, dems.CheckedOut)
}

func (s State) checkOutAll(c *dems.Command, e event) (State, dems.Result) {
	view := e.view()
	e.dayEnded = s.orderingTime(c)
	e.bookings = slices.Clone(e.bookings)
	for i, t := range e.bookings {
		e.bookings[i].isOutside = t.isCheckedIn()
	}
	return s.with(e), dems.Result{Outcome: dems.CheckedOut, Count: view.CheckedIn - view.Outside}
}

func (s State) getTicket(c *dems.Command) (State, dems.Result) {
	e, t := s.namedTicket(c)
	if e == nil {
		return s, refused(dems.UnknownTicket)
	}

	result := t.answer(e.key, dems.NoOutcome)
	result.Tickets[0].By = dems.UserID{}
	return s, result
}

// replaceTicket ends a ticket, so that no door takes its code any more, and books the same seat anew.
func (s State) replaceTicket(c *dems.Command) (State, dems.Result) {
	e, old := s.namedTicket(c)
	if e == nil {
		return s, refused(dems.UnknownTicket)
	}

	t := ticket{seat: old.seat, number: s.nextTicket(), place: old.place, kind: old.kind}
	if receiver := cmp.Or(c.Customer, old.customer); receiver != old.customer {
		t.customer, t.order = receiver, fmt.Sprint("ticket-", t.number)
	}
	t.order = cmp.Or(c.OrderID, t.order)

	o := *cmp.Or(s.order(t.customer, t.order), &order{customer: t.customer, id: t.order})
	if i := (item{e.key, t.category}); !slices.Contains(o.items, i) {
		o.items = append(slices.Clip(o.items), i)
	}
	if code := s.judgeReplacing(c.By, e, old, &o); code != dems.OK {
		return s, refused(code)
	}

	s = s.unbook(e.key, numbered(old.number)).give(e.key, t)
	if t.order != "" {
		s = s.withOrder(o)
	}

	result := t.answer(e.key, dems.Replaced)
	result.Tickets = append(result.Tickets, dems.Ticket{Number: old.number, Customer: old.customer, OrderID: old.order})
	return s.tidy(old, t), result
}

// judgeReplacing returns the rejection of a user who gives the seat of a ticket to an order, or OK.
func (s State) judgeReplacing(by dems.UserID, e *event, old ticket, to *order) dems.Code {
	isTransfer := to.customer != old.customer
	stays := !isTransfer && to.id == old.order
	_, hasHold := e.plainHold(to.customer)
	seats := 0
	for _, i := range to.items {
		seats += s.seatsIn(to, i)
	}

	switch {
	case isTransfer && by.Role == dems.Customer, !stays && e.needsPayment(by):
		return dems.ForbiddenRole
	case old.isCheckedIn():
		return dems.AlreadyCheckedIn
	case stays:
		return dems.OK
	case hasHold, to.isHeld:
		return dems.AlreadyHeld
	case len(to.items) > 20, seats >= 100, isTransfer && e.seatsOf(to.customer) >= e.seatsPerCustomer():
		return dems.TooManySeats
	case isTransfer && s.ExceedsLimit(to.customer, e.key):
		return dems.MonthlyLimit
	}
	return dems.OK
}
