package ledger

import (
	"cmp"
	"slices"
	"time"

	"dems"
)

type event struct {
	key        dems.EventKey
	capacity   uint32
	follows    bool // the capacity is automatic
	details    dems.Details
	categories map[string]int // their seats, as the details have them

	customers map[dems.UserID]*customerRecord // of everybody who has booked, holds or waits
	waits     []wait                          // the first is next

	seatCount
	taken     map[string]seatCount // by category; "" has the seats without one
	checkedIn int
	outside   int // checked-in tickets that are checked out

	hall            *hall // nil without a plan
	hasMovedTickets bool

	// mayAwaitOpening is true from when an opening time is set or postponed until a change proves that sales are open.
	// The waiting list need not be served before that. The ledger cannot just compare times, because changes do not
	// show the cluster's confirmed time.
	mayAwaitOpening bool
}

type seatCount struct{ booked, held int }

func (c seatCount) all() int { return c.booked + c.held }

// customerRecord is what one customer has at one event.
type customerRecord struct {
	tickets []*ticket // oldest first
	holds   []hold
	seats   int // booked and held
	waits   bool
}

type ticket struct {
	number            uint64 // 0 for one of level 2, until a change names it
	category, orderID string
	checkedIn         time.Time
	outside           bool
	place             string
	kind              string // its ticket type

	// These sort tickets by age. firstNumber is the number that the ticket had when the ledger first saw it. It is 0
	// for tickets of level 2, which are sorted by count, the order in which the ledger saw them.
	firstNumber, count uint64
}

func (t *ticket) isUsed() bool { return !t.checkedIn.IsZero() }

func (t *ticket) isInside() bool { return t.isUsed() && !t.outside }

func (t *ticket) party() dems.Party {
	return dems.Party{Category: t.category, OrderID: t.orderID, Places: dems.PlaceList(t.place), TicketTypes: typesOf(t)}
}

func (t *ticket) compare(other *ticket) int {
	return cmp.Or(cmp.Compare(t.firstNumber, other.firstNumber), cmp.Compare(t.count, other.count))
}

type hold struct {
	dems.Party
	expires time.Time
	offer   bool
	gained  time.Duration // by the extensions that the ledger has seen
}

type wait struct {
	customer dems.UserID
	dems.Party
}

// booking is the tickets that a customer has in one order and category.
type booking struct {
	customer dems.UserID
	tickets  []*ticket // oldest first
}

func (b booking) party() dems.Party {
	party := b.tickets[0].party()
	party.Seats, party.TicketTypes = uint32(len(b.tickets)), typesOf(b.tickets...)
	for _, t := range b.tickets[1:] {
		if t.place != "" {
			party.Places += dems.PlaceList("," + t.place)
		}
	}
	return party
}

// isSame reports whether two parties have the same seats, whatever their tickets.
func isSame(a, b dems.Party) bool {
	return a.Count() == b.Count() && a.Category == b.Category && a.OrderID == b.OrderID && a.TicketTypes == b.TicketTypes
}

func newEvent(key dems.EventKey) *event {
	return &event{key: key, customers: make(map[dems.UserID]*customerRecord), taken: make(map[string]seatCount)}
}

// chronology returns the position of e in chronological order, which includes its date.
func (e *event) chronology() dems.EventStart { return dems.StartOf(e.key.ID, &e.details) }

func (e *event) seatsPerCustomer() int { return max(1, int(e.details.SeatsPerCustomer)) }

func (e *event) free() int { return int(e.capacity) - e.all() }

// offers reports whether e sells seats in category. "" stands for seats without a category.
func (e *event) offers(category string) bool {
	_, exists := e.categories[category]
	isPlain := category == "" && len(e.categories) == 0
	return exists || isPlain || e.isNumbered(category)
}

// room returns how many new seats of a category fit.
func (e *event) room(category string) int {
	if !e.offers(category) {
		return 0
	}

	room := e.free()
	if e.isNumbered(category) {
		room = min(room, e.hall.free[category])
	}
	if category != "" {
		room = min(room, e.categories[category]-e.taken[category].all())
	}
	return room
}

func (e *event) fits(party dems.Party) bool {
	seats := int(party.Count())
	if seats > e.room(party.Category) {
		return false
	}
	return party.Apart || !e.isNumbered(party.Category) || seats <= e.hall.longestGap(party.Category)
}

// firstThatFits returns the waiting-list entry whose turn it is, or nil.
func (e *event) firstThatFits() *wait {
	at := slices.IndexFunc(e.waits, func(w wait) bool { return e.fits(w.Party) })
	if at < 0 {
		return nil
	}
	return &e.waits[at]
}

// of returns a copy of a customer's record, which is empty if there is none.
func (e *event) of(customer dems.UserID) customerRecord {
	if p := e.customers[customer]; p != nil {
		return *p
	}
	return customerRecord{}
}

// ticket returns the ticket of a customer that has a number, or nil.
func (e *event) ticket(customer dems.UserID, number uint64) *ticket {
	for _, t := range e.of(customer).tickets {
		if t.number == number {
			return t
		}
	}
	return nil
}

// holdOf returns the index, among the holds of customer, of the one for party's order and category, or -1. Outside of
// orders, a customer has at most one hold.
func (e *event) holdOf(customer dems.UserID, party dems.Party) int {
	return slices.IndexFunc(e.of(customer).holds, func(h hold) bool {
		return h.OrderID == party.OrderID && (h.OrderID == "" || h.Category == party.Category)
	})
}

// waitOf returns the index of customer in the waiting list, or -1.
func (e *event) waitOf(customer dems.UserID) int {
	return slices.IndexFunc(e.waits, func(w wait) bool { return w.customer == customer })
}

// bookings returns all bookings of e, in the order of their oldest tickets.
func (e *event) bookings() (all []booking) {
	for customer, p := range e.customers {
		first := len(all)
		for _, t := range p.tickets {
			at := slices.IndexFunc(all[first:], func(b booking) bool {
				return b.tickets[0].orderID == t.orderID && b.tickets[0].category == t.category
			})
			if at < 0 {
				at, all = len(all)-first, append(all, booking{customer: customer})
			}
			all[first+at].tickets = append(all[first+at].tickets, t)
		}
	}

	slices.SortFunc(all, func(a, b booking) int { return a.tickets[0].compare(b.tickets[0]) })
	return all
}

// seated returns the customers who have a seat: the booked ones in order, then the others in any order.
func (e *event) seated() []dems.UserID {
	var booked, held []dems.UserID
	for customer, p := range e.customers {
		if len(p.tickets) > 0 {
			booked = append(booked, customer)
		} else if p.seats > 0 {
			held = append(held, customer)
		}
	}

	slices.SortFunc(booked, func(a, b dems.UserID) int { return e.customers[a].tickets[0].compare(e.customers[b].tickets[0]) })
	return append(booked, held...)
}

// checkIn sets when a ticket was checked in, and whether it has left since. The zero time undoes that.
func (e *event) checkIn(t *ticket, at time.Time, outside bool) {
	if !t.checkedIn.IsZero() {
		e.checkedIn--
	}
	if !at.IsZero() {
		e.checkedIn++
	}
	if t.outside {
		e.outside--
	}
	if outside {
		e.outside++
	}
	t.checkedIn, t.outside = at, outside
}
