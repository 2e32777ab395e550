package ledger

import (
	"maps"
	"slices"
	"time"

	"dems"
)

// enter returns the record of what customer has at e, and creates it if necessary.
func (e *event) enter(customer dems.UserID) *customerRecord {
	if e.customers[customer] == nil {
		e.customers[customer] = new(customerRecord)
	}
	return e.customers[customer]
}

// tidy deletes the record of customer if it has neither seats nor a waiting-list entry.
func (e *event) tidy(customer dems.UserID) {
	if p := e.of(customer); p.seats == 0 && !p.waits {
		delete(e.customers, customer)
	}
}

// account adds seats, which may be negative, to every count: those of the customer, the monthly limit, the numbered
// seats, the category, the event and the order.
func (l *Ledger) account(e *event, customer dems.UserID, party dems.Party, seats seatCount) {
	p, before := e.enter(customer), l.touched[e]
	if _, noted := before.seats[customer]; !noted {
		before.seats[customer] = p.seats
	}

	l.count(e, customer, min(p.seats+seats.all(), 1)-min(p.seats, 1))
	p.seats += seats.all()
	e.tidy(customer)

	l.occupy(e, party, max(-1, min(seats.all(), 1)))
	taken := e.taken[party.Category]
	e.taken[party.Category] = seatCount{taken.booked + seats.booked, taken.held + seats.held}
	e.seatCount = seatCount{e.booked + seats.booked, e.held + seats.held}

	if party.OrderID != "" {
		l.accountOrder(orderKey{customer, party.OrderID}, stock{e.key, party.Category}, seats.all())
	}
}

func (l *Ledger) accountOrder(order orderKey, of stock, seats int) {
	if _, noted := l.ordered[order]; !noted {
		l.ordered[order] = maps.Clone(l.orders[order])
	}
	if l.orders[order] == nil {
		l.orders[order] = make(map[stock]int)
	}

	l.orders[order][of] += seats
	if l.orders[order][of] == 0 {
		delete(l.orders[order], of)
	}
	if len(l.orders[order]) == 0 {
		delete(l.orders, order)
	}
}

// issue adds a new ticket for one seat. Below level 3 its number is 0.
func (l *Ledger) issue(e *event, customer dems.UserID, party dems.Party, number uint64) *ticket {
	if number != 0 && (number <= l.lastTicket || l.issued[number]) {
		l.objectf("the new ticket of %s at %s has the former number %d", customer, e.key, number)
	}
	l.issued[number] = true
	return l.addTicket(e, customer, party, number)
}

func (l *Ledger) addTicket(e *event, customer dems.UserID, seat dems.Party, number uint64) *ticket {
	l.bookings++
	t := &ticket{
		number: number, category: seat.Category, orderID: seat.OrderID, place: string(seat.Places),
		kind: nameOf(seat.TicketTypes), firstNumber: number, count: l.bookings,
	}
	p := e.enter(customer)
	at, _ := slices.BinarySearchFunc(p.tickets, t, (*ticket).compare)
	p.tickets = slices.Insert(p.tickets, at, t)

	l.account(e, customer, t.party(), seatCount{booked: 1})
	return t
}

// book adds the tickets of a party.
func (l *Ledger) book(e *event, customer dems.UserID, party dems.Party) {
	if party.Seats != 0 && party.Ticket == 0 {
		l.objectf("the seats of %s at %s have no ticket", customer, e.key)
	}

	for i := range uint64(party.Count()) {
		l.issue(e, customer, seatOf(party, int(i)), party.Ticket+i)
	}
}

// bookAlone books outside of any order, in place of the customer's hold if there is one.
func (l *Ledger) bookAlone(e *event, customer dems.UserID, party dems.Party) {
	if e.holdOf(customer, dems.Party{}) >= 0 {
		l.release(e, customer, dems.Party{})
	}

	l.expectNoSeat(e, customer)
	l.book(e, customer, party)
}

func (l *Ledger) expectNoSeat(e *event, customer dems.UserID) {
	if e.of(customer).seats > 0 {
		l.objectf("%s has a second place at %s", customer, e.key)
	}
}

func (l *Ledger) cancel(e *event, customer dems.UserID, t *ticket) {
	if t.isUsed() && !l.by.IsManager() {
		l.objectf("ticket %d is checked in, and %s is no manager", t.number, l.by)
	}
	e.checkIn(t, time.Time{}, false)

	p := e.customers[customer]
	p.tickets = slices.DeleteFunc(p.tickets, func(other *ticket) bool { return other == t })
	l.account(e, customer, t.party(), seatCount{booked: -1})
}

// cancelAll cancels all tickets of customer at e, and checks that their number is seats.
func (l *Ledger) cancelAll(e *event, customer dems.UserID, seats uint32) {
	tickets := slices.Clone(e.of(customer).tickets)
	if len(tickets) != int(seats) {
		l.objectf("%s has not booked %d seats of %s, but %d", customer, seats, e.key, len(tickets))
	}

	for _, t := range tickets {
		l.cancel(e, customer, t)
	}
}

func (l *Ledger) hold(e *event, customer dems.UserID, h hold) {
	if h.expires.IsZero() {
		l.objectf("the hold of %s on %s has no end", customer, e.key)
	}

	p := e.enter(customer)
	p.holds = append(p.holds, h)
	l.account(e, customer, h.Party, seatCount{held: int(h.Count())})
}

// holdAlone holds outside of any order.
func (l *Ledger) holdAlone(e *event, customer dems.UserID, h hold) {
	l.expectNoSeat(e, customer)
	l.hold(e, customer, h)
}

// release ends the hold of a party's order and category.
func (l *Ledger) release(e *event, customer dems.UserID, party dems.Party) {
	at := e.holdOf(customer, party)
	if at < 0 {
		l.objectf("%s does not hold %s", customer, e.key)
		return
	}

	p := e.customers[customer]
	h := p.holds[at]
	p.holds = slices.Delete(p.holds, at, at+1)
	l.account(e, customer, h.Party, seatCount{held: -int(h.Count())})
}

func (l *Ledger) join(e *event, w wait, position uint32) {
	if e.customers[w.customer] != nil {
		l.objectf("%s has a second place at %s", w.customer, e.key)
	}
	e.enter(w.customer).waits = true
	e.waits = append(e.waits, w)

	if int(position) != len(e.waits) {
		l.objectf("%s is told position %d at %s, and has %d", w.customer, position, e.key, len(e.waits))
	}
}

func (l *Ledger) leave(e *event, customer dems.UserID) {
	switch at := e.waitOf(customer); at {
	case -1:
		l.objectf("%s does not wait for %s", customer, e.key)
		return
	case 0:
		e.waits = e.waits[1:] // quick, however long the list is
	default:
		e.waits = slices.Delete(e.waits, at, at+1)
	}

	e.enter(customer).waits = false
	e.tidy(customer)
}
