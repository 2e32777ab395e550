package fsm

import (
	"slices"

	"dems"
	"dems/internal/feature"
	"dems/internal/seating"
)

// seatRequest is a change of one customer's seats: what the customer gives up, and what it wants instead. Every operation
// that takes a seat builds one: a booking, a hold, a swap, an order. The request is validated against the state that it
// would leave, before anything changes, so a rejection has nothing to undo.
//
// Seats that merely stay, or change from held to booked, are both freed and wanted. want.kept says how many those are.
type seatRequest struct {
	command  *dems.Command
	customer *customer // nil if the state has none yet
	freed    []seatGroup
	wanted   []want
	counts   []eventCount   // one for each event in freed and wanted
	atFault  dems.PlaceList // the places because of which validateSeats has rejected it

	// cart is the held order that a putOrder takes over with fromOrder, or nil. It may be another customer's, as when a
	// visitor fills a cart and signs in afterwards.
	cart *order

	hasPartySeating bool   // as state.hasPartySeating
	hasTypes        bool   // the level has ticket types
	keepsTypes      bool   // the level has feature.KeptTypes
	pictures        uint64 // as Machine.pictures
}

// want is the seats of one event and category that the customer is to have afterwards.
type want struct {
	event    *event
	category category
	seats    uint32

	// kept is how many of seats the request frees itself. They need no free capacity and no open sales window.
	kept uint32
	// received is how many of kept come from another customer, in a cart or as a transferred ticket. They are new to
	// this customer, so they are checked against this customer's limits.
	received uint32

	picked dems.PlaceList // the places that the command names; "" lets DEMS choose
	apart  bool           // the party accepts places that are not side by side
	types  dems.TicketTypes

	// validateSeats fills these in.
	places  []seating.Place // of all its seats
	atFault dems.PlaceList  // the picked places because of which it is rejected

	// validateTypes fills these in.
	held []typedSeat // the held seats whose types it inherits, if the event has seats with types
	stay []uint64    // from level 11 on, if it has types: the tickets that it keeps, oldest first

	// applyOrder fills this in.
	formerPlaces dems.PlaceList // of the tickets that an order keeps, if it has moved one
}

// eventCount counts what a request does to the seats of one event.
type eventCount struct {
	event         *event
	before, after int // the customer's seats
	more          int // by how much the taken seats of all customers grow; negative if they shrink
}

// newRequest returns an empty request for c, the customer of command. It is valid until the next call.
func (m *Machine) newRequest(command *dems.Command, c *customer) *seatRequest {
	r := &m.request
	*r = seatRequest{command: command, customer: c, freed: r.freed[:0], wanted: r.wanted[:0], counts: r.counts[:0]}
	r.hasPartySeating = m.hasPartySeating()
	r.hasTypes = feature.Has(m.Level(), feature.TicketTypes)
	r.keepsTypes = feature.Has(m.Level(), feature.KeptTypes)
	r.pictures = m.pictures
	return r
}

// countOf returns the eventCount of e, and adds it if the request has none yet. It is valid until the next call.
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
	r.freed = append(r.freed, g)
	count := r.countOf(g.event)
	count.after -= int(g.size())
	count.more -= int(g.size())
}

// freeOfOther adds seats that another customer gives up. They make room at the event, but were never this customer's.
func (r *seatRequest) freeOfOther(g seatGroup) {
	r.freed = append(r.freed, g)
	r.countOf(g.event).more -= int(g.size())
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

// want adds w to the request. In r.counts, it counts only the seats that w keeps. addWant counts the new ones later,
// one want at a time, so that a rejection can point to the first want that exceeds a limit.
func (r *seatRequest) want(w want) {
	r.wanted = append(r.wanted, w)
	count := r.countOf(w.event)
	count.after += int(w.kept - w.received)
	count.more += int(w.kept)
}

// matches reports whether g has the event and the category of w.
func (w *want) matches(g *seatGroup) bool { return g.event == w.event && g.category == w.category }

// indexOfWantFor returns the index of the want with the event and the category of g, or -1.
func (r *seatRequest) indexOfWantFor(g *seatGroup) int {
	for at := range r.wanted {
		if r.wanted[at].matches(g) {
			return at
		}
	}
	return -1
}

// kept returns how many seats the customer keeps of the event and the category of a freed group.
func (r *seatRequest) kept(g *seatGroup) uint32 {
	if at := r.indexOfWantFor(g); at >= 0 {
		return r.wanted[at].kept
	}
	return 0
}

// indexOfUnsoldCategory returns the index of the first want with new seats of a category that its event does not sell,
// or -1. Kept seats are exempt: those that were sold before the event had categories stay valid.
func (r *seatRequest) indexOfUnsoldCategory() int {
	return slices.IndexFunc(r.wanted, func(w want) bool { return w.seats > w.kept && !w.event.sells(w.category) })
}

// seatChecks lists the codes with which new seats can be rejected, in order of precedence.
var seatChecks = []dems.Code{
	dems.SalesClosed, dems.TooManySeats, dems.EventFull, dems.UnknownPlace, dems.PlaceTaken, dems.NotTogether,
	dems.MonthlyLimit,
}

// validateSeats returns the earliest of the seatChecks that any want fails, and the index of the first want that fails
// it. If there is none, every want has its places. It looks at all wants, because a later one may fail an earlier check.
func (s *state) validateSeats(r *seatRequest) (refusal dems.Code, at int) {
	for i := range r.wanted {
		code := s.addWant(r, &r.wanted[i])
		if code == dems.OK {
			continue
		}

		if refusal == dems.OK || slices.Index(seatChecks, code) < slices.Index(seatChecks, refusal) {
			refusal = code
			at = i
			r.atFault = r.wanted[i].atFault
		}
	}
	return refusal, at
}

// addWant counts the seats of w that are new to the customer, and makes the seatChecks for them.
func (s *state) addWant(r *seatRequest, w *want) dems.Code {
	added := int(w.seats - w.kept)
	if added == 0 && w.received == 0 {
		// The customer has all these seats already, and keeps them even if sales have closed or a limit was lowered since.
		// The want may still pick other places.
		return r.findPlaces(w)
	}

	e := w.event
	count := r.countOf(e)
	count.after += added + int(w.received)
	count.more += added

	// Managers may sell outside the sales window. Received seats are held or booked already, so they are not a new sale.
	isBoundByWindow := !r.command.By.IsManager() && added > 0
	switch {
	case isBoundByWindow && !s.isOnSale(e):
		return dems.SalesClosed
	case count.after > r.mostSeatsOf(e):
		return dems.TooManySeats
	}
	if code := r.findRoom(w, count); code != dems.OK {
		return code
	}
	if !s.withinLimit(r.command.Customer, r.customer, e, r.moreEventsLike(e)) {
		return dems.MonthlyLimit
	}
	return dems.OK
}

// mostSeatsOf returns how many seats of e the customer may have after the request. Permit has rejected overLimit unless
// the user is a manager. Even then dems.MaxSeats applies, because a customer's lists have limited room for each event
// (see seatBits).
func (r *seatRequest) mostSeatsOf(e *event) int {
	if r.command.OverLimit && r.command.By.City == e.key.ID.City {
		return dems.MaxSeats
	}
	return int(e.seatsPerCustomer())
}

// findRoom checks that the event and the category have room for w, and finds its places. count includes w.
func (r *seatRequest) findRoom(w *want, count *eventCount) dems.Code {
	if w.seats == w.kept { // all are the customer's own or received, so the event has counted them already
		return r.findPlaces(w)
	}

	// Seats that the request frees count as room, so an exchange works at a full event.
	e := w.event

	// Branch on this comparison immediately. If its result is kept across a call, Go 1.27 on amd64 cuts count.more to 32 bits,
	// and loses its sign; see TestCompilerCutsNoOperand.
	if count.more > int(e.free()) {
		return dems.EventFull
	}
	if w.seats > e.freeWithBlocked(w.category, r.pickedBlocked(w))+r.freedIn(e, w.category) {
		return dems.EventFull
	}
	return r.findPlaces(w)
}

// moreEventsLike returns by how much the request changes the number of the customer's events that the monthly limit
// counts together with e. An event counts once, however many seats the customer has of it.
func (r *seatRequest) moreEventsLike(e *event) (more int) {
	for _, count := range r.counts {
		if count.event.countsWith(e, r.command.Customer) {
			more += min(count.after, 1) - min(count.before, 1)
		}
	}
	return more
}

// updateWaitlistsAfter offers the room that an applied request has left to those who wait.
func (m *Machine) updateWaitlistsAfter(r *seatRequest) {
	for i := range r.freed {
		g := &r.freed[i]
		hasFreedSeats := r.kept(g) < r.freedIn(g.event, g.category)

		// With a seating plan, the same number of seats in other places can open a gap that fits a waiting party.
		mayLeaveGap := g.event.seating != nil
		if hasFreedSeats || mayLeaveGap {
			m.updateWaitlist(g.event)
		}
	}
}
