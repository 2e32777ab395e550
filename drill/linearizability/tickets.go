package linearizability

import (
	"fmt"
	"slices"

	"dems"
)

// ticket is a booked seat.
type ticket struct {
	seat
	number  uint64      // 0 until an answer has shown it
	scanner dems.UserID // who has checked it in, if anybody
	scanned instant     // when; 0 until an answer has shown it
}

func (t ticket) isCheckedIn() bool { return t.scanner != dems.UserID{} }

func (t ticket) String() string {
	text := t.seat.String()
	if t.number != 0 {
		text += fmt.Sprintf(" with ticket %d", t.number)
	}
	if t.isCheckedIn() {
		text += " (checked in)"
	}
	return text
}

// brief returns the ticket as an order shows it.
func (t ticket) brief() dems.Ticket {
	shown := dems.Ticket{Number: t.number}
	if t.isCheckedIn() {
		shown.CheckedIn = t.scanned.time()
	}
	return shown
}

// answer returns the result of an operation on the ticket, which it has left as it is now.
func (t ticket) answer(key dems.EventKey, outcome dems.Outcome) dems.Result {
	shown := t.brief()
	shown.Event, shown.Customer, shown.Category, shown.OrderID, shown.By = key, t.customer, t.category, t.order, t.scanner
	return dems.Result{Outcome: outcome, Tickets: []dems.Ticket{shown}}
}

// unscanned returns the ticket without a check-in.
func (t ticket) unscanned() ticket { return ticket{seat: t.seat, number: t.number} }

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
	common := party{tickets[0].seat, len(tickets)}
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

// book returns the state with the tickets of a party, which may have no seats. It ends the customer's wait.
func (s state) book(key dems.EventKey, p party) state {
	if p.seats == 0 {
		return s
	}

	e := s.find(key).withoutWait(p.customer)
	e.bookings = slices.Concat(e.bookings, slices.Repeat([]ticket{{seat: p.seat}}, p.seats))
	return s.with(e)
}

// unbook returns the state without some tickets of an event. Their orders are left to tidy.
func (s state) unbook(key dems.EventKey, which func(ticket) bool) state {
	e := *s.find(key)
	e.bookings = without(e.bookings, which)
	return s.with(e)
}

// mayCancel returns the refusal of a user who gives up some tickets of the event, or OK.
func (e *event) mayCancel(tickets []ticket, by dems.UserID) dems.Code {
	switch {
	case len(tickets) > 0 && e.needsPayment(by):
		return dems.ForbiddenRole
	case by.Role != dems.Manager && slices.ContainsFunc(tickets, ticket.isCheckedIn):
		return dems.AlreadyCheckedIn
	}
	return dems.OK
}

// findTicket returns a ticket and its event, which is nil if there is no ticket with that number.
func (s state) findTicket(number uint64) (*event, ticket) {
	for _, e := range s.events {
		if found := e.tickets(numbered(number)); len(found) > 0 {
			return e, found[0]
		}
	}
	return nil, ticket{}
}

// withTicket returns the state in which a ticket of an event is as given.
func (s state) withTicket(e *event, t ticket) state {
	changed := *e
	changed.bookings = slices.Clone(e.bookings)
	changed.bookings[slices.IndexFunc(e.bookings, numbered(t.number))] = t
	return s.with(changed)
}

func (s state) cancelTicket(c *dems.Command) (state, dems.Result) {
	e, t := s.findTicket(c.Ticket)
	if e == nil || c.By.Role == dems.Customer && c.By != t.customer {
		return s, refused(dems.UnknownTicket)
	}
	if code := e.mayCancel([]ticket{t}, c.By); code != dems.OK {
		return s, refused(code)
	}
	return s.unbook(e.key, numbered(t.number)).tidy().serve(e.key, c.Time), t.unscanned().answer(e.key, dems.Cancelled)
}

func (s state) checkIn(c *dems.Command) (state, dems.Result) {
	e, t := s.findTicket(c.Ticket)
	switch {
	case s.find(c.Event) == nil:
		return s, refused(dems.EventNotFound)
	case e == nil:
		return s, refused(dems.UnknownTicket)
	case e.key != c.Event:
		return s, refused(dems.WrongEvent)
	case t.isCheckedIn():
		result := t.answer(e.key, dems.NoOutcome)
		result.Code = dems.AlreadyCheckedIn
		return s, result
	}

	t.scanner = c.By
	return s.withTicket(e, t), t.answer(e.key, dems.CheckedIn)
}

func (s state) undoCheckIn(c *dems.Command) (state, dems.Result) {
	e, t := s.findTicket(c.Ticket)
	switch {
	case s.find(c.Event) == nil:
		return s, refused(dems.EventNotFound)
	case e == nil || e.key != c.Event || !t.isCheckedIn():
		return s, refused(dems.NotCheckedIn)
	}
	return s.withTicket(e, t.unscanned()), t.unscanned().answer(e.key, dems.Undone)
}
