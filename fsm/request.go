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
	command         *dems.Command
	customer        *customer // nil if the state has none yet
	freed           []seatGroup
	wanted          []want
	counts          []eventCount   // one for each of their events
	atFault         dems.PlaceList // the places for which validateSeats has refused it
	cart            *order         // the held order that a putOrder takes over, or nil
	hasPartySeating bool           // as state.hasPartySeating
	hasTypes        bool           // the level has ticket types
	pictures        uint64         // as Machine.pictures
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

	// validateSeats fills in the rest.
	places  []seating.Place // of all its seats
	atFault dems.PlaceList  // the picked places for which it is refused

	formerPlaces dems.PlaceList // of the tickets that an order keeps, once it has moved one
	held         []typedSeat    // that an order takes over, if the event has seats with types
}

// eventCount counts the customer's seats of one event, before and after the request.
type eventCount struct {
	event         *event
	before, after int
	more          int // seats that the event has taken afterwards, by any customer
}

// newRequest returns an empty request for the customer of a command, until the next call.
func (m *Machine) newRequest(command *dems.Command, c *customer) *seatRequest {
	r := &m.request
	*r = seatRequest{command: command, customer: c, freed: r.freed[:0], wanted: r.wanted[:0], counts: r.counts[:0]}
	r.hasPartySeating, r.hasTypes, r.pictures = m.hasPartySeating(), feature.Has(m.Level(), feature.TicketTypes), m.pictures
	return r
}

func (r *seatRequest) countOf(e *event) *eventCount {
	for i := range r.counts {
		if r.counts[i].event == e {
			return &r.counts[i]
		}
	}

	seats := r.customer.seatsOf(e)
	r.counts = append(r.counts, eventCount{event: e, before: seats, after: seats})
	return &r.counts[len(r.counts)-1]
}

// free adds seats that the customer gives up, or keeps in another form.
func (r *seatRequest) free(g seatGroup) {
	r.receive(g).after -= int(g.size())
}

// receive adds seats that any customer gives up, and returns their count.
func (r *seatRequest) receive(g seatGroup) *eventCount {
	r.freed = append(r.freed, g)
	t := r.countOf(g.event)
	t.more -= int(g.size())
	return t
}

// freedIn returns how many seats of an event and a category are freed.
func (r *seatRequest) freedIn(e *event, c category) (seats uint32) {
	for i := range r.freed {
		if g := &r.freed[i]; g.event == e && g.category == c {
			seats += g.size()
		}
	}
	return seats
}

// want adds seats that the customer wants.
func (r *seatRequest) want(w want) {
	r.wanted = append(r.wanted, w)
	t := r.countOf(w.event)
	t.after += int(w.kept - w.received)
	t.more += int(w.kept)
}

// indexOfWantFor returns the place of the want with the event and the category of a group, or -1.
func (r *seatRequest) indexOfWantFor(g *seatGroup) int {
	return slices.IndexFunc(r.wanted, func(w want) bool { return w.event == g.event && w.category == g.category })
}

// kept returns how many seats the customer keeps of the event and the category of a freed group.
func (r *seatRequest) kept(g *seatGroup) uint32 {
	if at := r.indexOfWantFor(g); at >= 0 {
		return r.wanted[at].kept
	}
	return 0
}

// indexOfUnsoldCategory returns the place of the first want with new seats of a category that its event does not sell, or -1.
func (r *seatRequest) indexOfUnsoldCategory() int {
	return slices.IndexFunc(r.wanted, func(w want) bool { return w.seats > w.kept && !w.event.sells(w.category) })
}

// seatChecks are the refusals of new seats, in the order of their checks.
var seatChecks = []dems.Code{
	dems.SalesClosed, dems.TooManySeats, dems.EventFull, dems.UnknownPlace, dems.PlaceTaken, dems.NotTogether,
	dems.MonthlyLimit,
}

// validateSeats returns the earliest of the seatChecks that a want fails, and the first want that fails it. Kept
// seats count from the beginning, and new ones are added in the order of their wants.
func (s *state) validateSeats(r *seatRequest) (refusal dems.Code, at int) {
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

	e, t := w.event, r.countOf(w.event)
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

// findRoom checks the capacity, the category and the places for a want that its count includes.
func (r *seatRequest) findRoom(w *want, t *eventCount) dems.Code {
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
	for _, t := range r.counts {
		if t.event.countsWith(e, r.command.Customer) {
			more += min(t.after, 1) - min(t.before, 1)
		}
	}
	return more
}

// updateWaitlistsAfter ends a request that was carried out: the seats that it has not kept go to those who wait.
// Other places for the same seats may have opened a gap, too.
func (m *Machine) updateWaitlistsAfter(r *seatRequest) {
	for i := range r.freed {
		g := &r.freed[i]
		mayLeaveGap := g.event.seating != nil
		if r.kept(g) < r.freedIn(g.event, g.category) || mayLeaveGap {
			m.updateWaitlist(g.event)
		}
	}
}
