package fsm

import (
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/seating"
)

// seatRequest is a change of one customer's seats: what it gives up, and what it wants instead. Every operation that
// takes a seat is one: a booking, a hold, a swap, an order. It is judged on the state that it would leave, before
// anything changes.
type seatRequest struct {
	command  *dems.Command
	customer *customer // nil if the state has none yet
	freed    []lot
	wanted   []want
	tallies  []tally        // one for each of their events
	atFault  dems.PlaceList // the places for which judge has refused it
	cart     *order         // the held order that a putOrder takes over, or nil
	ushers   bool           // as state.ushers
	hasTypes bool           // the level has ticket types
	pictures uint64         // as Machine.pictures
}

// want is seats of one event and category.
type want struct {
	event    *event
	category category
	seats    uint32
	kept     uint32 // those that the customer has already; they cannot be refused
	received uint32 // of those, the ones that were another customer's; only the receiver's limits can refuse them

	picked dems.PlaceList
	apart  bool
	types  dems.TicketTypes

	// judge fills in the rest.
	places  []seating.Place // of all its seats
	atFault dems.PlaceList  // the picked places for which it is refused

	formerPlaces dems.PlaceList // of the tickets that an order keeps, once it has moved one
	held         []typedSeat    // that an order takes over, if the event has seats with types
}

// tally counts the customer's seats of one event, before and after the request.
type tally struct {
	event         *event
	before, after int
	more          int // seats that the event has taken afterwards, by any customer
}

// newRequest returns an empty request for the customer of a command, until the next call.
func (m *Machine) newRequest(command *dems.Command, c *customer) *seatRequest {
	r := &m.request
	*r = seatRequest{command: command, customer: c, freed: r.freed[:0], wanted: r.wanted[:0], tallies: r.tallies[:0]}
	r.ushers, r.hasTypes, r.pictures = m.ushers(), feature.Has(m.Level(), feature.TicketTypes), m.pictures
	return r
}

func (r *seatRequest) tally(e *event) *tally {
	for i := range r.tallies {
		if r.tallies[i].event == e {
			return &r.tallies[i]
		}
	}

	seats := r.customer.seatsOf(e)
	r.tallies = append(r.tallies, tally{event: e, before: seats, after: seats})
	return &r.tallies[len(r.tallies)-1]
}

// free adds seats that the customer gives up, or keeps in another form.
func (r *seatRequest) free(l lot) {
	r.receive(l).after -= int(l.size())
}

// receive adds seats that any customer gives up, and returns their tally.
func (r *seatRequest) receive(l lot) *tally {
	r.freed = append(r.freed, l)
	t := r.tally(l.event)
	t.more -= int(l.size())
	return t
}

// freedIn returns how many seats of an event and a category are freed.
func (r *seatRequest) freedIn(e *event, c category) (seats uint32) {
	for i := range r.freed {
		if l := &r.freed[i]; l.event == e && l.category == c {
			seats += l.size()
		}
	}
	return seats
}

// want adds seats that the customer wants.
func (r *seatRequest) want(w want) {
	r.wanted = append(r.wanted, w)
	t := r.tally(w.event)
	t.after += int(w.kept - w.received)
	t.more += int(w.kept)
}

// successor returns the place of the want with the event and the category of a lot, or -1.
func (r *seatRequest) successor(l *lot) int {
	return slices.IndexFunc(r.wanted, func(w want) bool { return w.event == l.event && w.category == l.category })
}

// kept returns how many seats the customer keeps of the event and the category of a freed lot.
func (r *seatRequest) kept(l *lot) uint32 {
	if at := r.successor(l); at >= 0 {
		return r.wanted[at].kept
	}
	return 0
}

// unsold returns the place of the first want with new seats of a category that its event does not sell, or -1.
func (r *seatRequest) unsold() int {
	return slices.IndexFunc(r.wanted, func(w want) bool { return w.seats > w.kept && !w.event.sells(w.category) })
}

// seatChecks are the refusals of new seats, in the order of their checks.
var seatChecks = []dems.Code{
	dems.SalesClosed, dems.TooManySeats, dems.EventFull, dems.UnknownPlace, dems.PlaceTaken, dems.NotTogether,
	dems.MonthlyLimit,
}

// judge returns the earliest of the seatChecks that a want fails, and the first want that fails it. Kept
// seats count from the beginning, and new ones are added in the order of their wants.
func (s *state) judge(r *seatRequest) (refusal dems.Code, at int) {
	for i := range r.wanted {
		code := s.addWant(r, &r.wanted[i])
		if code == dems.OK {
			continue
		}

		if refusal == dems.OK || slices.Index(seatChecks, code) < slices.Index(seatChecks, refusal) {
			refusal, at, r.atFault = code, i, r.wanted[i].atFault
		}
	}
	return refusal, at
}

// addWant counts the new seats of a want, and checks them. The window does not bind managers.
func (s *state) addWant(r *seatRequest, w *want) dems.Code {
	added := int(w.seats - w.kept)
	if added == 0 && w.received == 0 {
		return r.findPlaces(w)
	}

	e, t := w.event, r.tally(w.event)
	t.after += added + int(w.received)
	t.more += added

	isBoundByWindow := !r.command.By.IsManager() && added > 0
	switch {
	case isBoundByWindow && !s.isOnSale(e):
		return dems.SalesClosed
	case t.after > int(e.seatsPerCustomer()):
		return dems.TooManySeats
	}
	if code := r.findRoom(w, t); code != dems.OK {
		return code
	}
	if !s.withinLimit(r.command.Customer, r.customer, e, r.moreEventsLike(e)) {
		return dems.MonthlyLimit
	}
	return dems.OK
}

// findRoom checks the capacity, the category and the places for a want that its tally includes.
func (r *seatRequest) findRoom(w *want, t *tally) dems.Code {
	if w.seats == w.kept {
		return r.findPlaces(w)
	}

	e := w.event
	fitsEvent := t.more <= int(e.free())
	fitsCategory := w.seats <= e.freeWith(w.category, r.pickedBlocked(w))+r.freedIn(e, w.category)
	if !fitsEvent || !fitsCategory {
		return dems.EventFull
	}
	return r.findPlaces(w)
}

// moreEventsLike returns by how much the request changes the number of events that the monthly limit
// counts together with one.
func (r *seatRequest) moreEventsLike(e *event) (more int) {
	for _, t := range r.tallies {
		if t.event.countsWith(e, r.command.Customer) {
			more += min(t.after, 1) - min(t.before, 1)
		}
	}
	return more
}

// settleFreed ends a request that was carried out: the seats that it has not kept go to those who wait.
// Other places for the same seats may have opened a gap, too.
func (m *Machine) settleFreed(r *seatRequest) {
	for i := range r.freed {
		l := &r.freed[i]
		mayLeaveGap := l.event.house != nil
		if r.kept(l) < r.freedIn(l.event, l.category) || mayLeaveGap {
			m.settle(l.event)
		}
	}
}
