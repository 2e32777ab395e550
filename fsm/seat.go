package fsm

import (
	"iter"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// seat says whose a booked or held seat is, and of which category. It takes six bytes.
type seat struct {
	owner    packed.Uint32 // number of the order, or of the customer if the seat is in none
	category category
	inOrder  bool
}

// seatOf returns the seat of a customer, outside orders and categories.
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

// party returns some seats of an event as results show them. Below level 3 they show nothing.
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

// partyOf is party for a lot, with its places and ticket types.
func (s *state) partyOf(l *lot) dems.Party {
	var memory [usualTickets]seating.Place
	party := s.party(l.event, l.seat, l.size())
	party.Places, party.Split = s.shownPlaces(l.event, l.placesIn(memory[:]))
	party.TicketTypes = l.types()
	return party
}

// withParty returns the hash of a booking, a hold or a wait with its party. One seat outside orders and
// categories, which is all that levels 1 and 2 have, adds nothing.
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

// lot is seats that a customer has of one event, in one order and category: tickets, or a hold.
type lot struct {
	event *event
	seat
	tickets []uint64 // oldest first
	hold    hold
}

func (h hold) lot(e *event) lot { return lot{event: e, seat: h.seat, hold: h} }

func (l *lot) isHeld() bool { return l.hold.seats > 0 }

func (l *lot) size() uint32 { return uint32(len(l.tickets)) + uint32(l.hold.seats) }

// item returns some seats of the lot as the item of an order.
func (l *lot) item(seats uint32) dems.Item {
	return dems.Item{Event: l.event.key, Seats: seats, Category: l.event.quota(l.category).name}
}

// lots returns the bookings of an event, in the order of their oldest tickets. It reads no customer, so
// pictures can use it.
func (s *state) lots(e *event) []lot {
	lots := make([]lot, 0, e.booked())
	numbers := make([]uint64, 0, e.booked()) // one array for all lots of one ticket
	var places packed.Index

	for number, booking := range e.bookings.All() {
		name := uint64(booking.owner.Value())<<8 | uint64(booking.category)
		hashed := packed.Hash(s.events.seed, name, "")
		if l := findLot(lots, places.Candidates(hashed), booking); l != nil {
			l.tickets = append(l.tickets, number)
			continue
		}

		at := len(numbers)
		numbers = append(numbers, number)
		places.Add(hashed, uint32(len(lots)))
		lots = append(lots, lot{event: e, seat: booking, tickets: numbers[at : at+1 : at+1]})
	}
	return lots
}

func findLot(lots []lot, candidates iter.Seq[uint32], of seat) *lot {
	for at := range candidates {
		if lots[at].seat == of {
			return &lots[at]
		}
	}
	return nil
}
