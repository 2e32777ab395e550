package fsm

import (
	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// seat has the owner and the category of a booked or held seat. It takes six bytes.
type seat struct {
	owner    packed.Uint32 // number of the order, or of the customer if the seat is in none
	category category
	inOrder  bool
}

// seatOf returns a seat of customer that has no order and no category.
func seatOf(customer uint32) seat { return seat{owner: packed.NewUint32(customer)} }

func (s seat) in(c category) seat {
	s.category = c
	return s
}

// orderOf returns the order of a seat, or nil.
func (s *state) orderOf(of seat) *order {
	if !of.inOrder {
		return nil
	}
	return s.orders.at(of.owner.Value())
}

// customerOf returns the number of a seat's customer.
func (s *state) customerOf(of seat) uint32 {
	if o := s.orderOf(of); o != nil {
		return o.customer
	}
	return of.owner.Value()
}

func (s *state) userOf(of seat) dems.UserID { return s.customers.at(s.customerOf(of)).id }

// party returns the dems.Party that a result shows for the given number of seats of e. The parameter of supplies their
// category and order. Below level 3, results have no party, so it returns the zero value.
func (s *state) party(e *event, of seat, seats uint32) dems.Party {
	if !feature.Has(s.Level(), feature.Orders) {
		return dems.Party{}
	}

	party := dems.Party{Seats: seats, Category: e.quota(of.category).name}
	if o := s.orderOf(of); o != nil {
		party.OrderID = o.id
	}
	return party
}

// partyOf is party for a group, with its places and ticket types.
func (s *state) partyOf(g *seatGroup) dems.Party {
	var memory [usualTickets]seating.Place
	party := s.party(g.event, g.seat, g.size())
	party.Places, party.Split = s.shownPlaces(g.event, g.placesIn(memory[:]))
	party.TicketTypes = g.types()
	return party
}

// withParty extends h, the hash of a booking, a hold or a wait, with its number of seats, its category and its order.
// Levels 1 and 2 have only single seats without a category or an order, and for those it returns h unchanged.
func (s *state) withParty(h hash, e *event, of seat, seats uint32) hash {
	if seats == 1 && of.category == noCategory && !of.inOrder {
		return h
	}

	orderTag := uint64(0)
	if o := s.orderOf(of); o != nil {
		orderTag = o.tag
	}
	return hashOf(partySeed, h.Hi, h.Lo, uint64(seats), e.quota(of.category).tag, orderTag)
}

// seatGroup is seats that one customer has of one event, in the same category and in the same order or in none. They
// are either tickets or one hold. Comments and variables call it a group.
type seatGroup struct {
	event *event
	seat
	tickets []uint64 // oldest first
	hold    hold
}

func (h hold) group(e *event) seatGroup { return seatGroup{event: e, seat: h.seat, hold: h} }

func (g *seatGroup) isHeld() bool { return g.hold.seats > 0 }

func (g *seatGroup) size() uint32 { return uint32(len(g.tickets)) + uint32(g.hold.seats) }

// item returns an order item with the event and the category of g, and the given number of seats.
func (g *seatGroup) item(seats uint32) dems.Item {
	return dems.Item{Event: g.event.key, Seats: seats, Category: g.event.quota(g.category).name}
}
