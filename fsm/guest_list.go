package fsm

import (
	"iter"
	"slices"

	"dems"
)

// pageOf returns the first limit elements of list whose numbers are above after. If more follow, next is the number of
// the page's last element, and otherwise 0.
func pageOf[T any](list iter.Seq2[uint64, T], after uint64, limit int) (page []T, next uint64) {
	for number, element := range list {
		switch {
		case number <= after:
		case len(page) == limit:
			return page, next
		default:
			page, next = append(page, element), number
		}
	}
	return page, 0
}

// guests returns the booked seats of e whose ticket numbers are at least from.
func (s *state) guests(e *event, from uint64) iter.Seq2[uint64, dems.Seat] {
	return func(yield func(uint64, dems.Seat) bool) {
		var party seatGroup // of the previous ticket; the next one usually belongs to it, too
		var isSplit bool
		for number, booking := range e.bookings.From(from) {
			if (party.event == nil || party.seat != booking) && s.showsSplits(e) {
				groups := s.customers.at(s.customerOf(booking)).bookedGroups(e)
				party = groups[slices.IndexFunc(groups, func(g seatGroup) bool { return g.seat == booking })]
				isSplit = party.isSplit()
			}

			guest := s.guest(e, booking)
			ticket := e.ticketView(number)
			guest.Number = number
			guest.CheckedIn = ticket.CheckedIn
			guest.Outside = ticket.Outside
			guest.Place = e.placeName(number)
			guest.Split = isSplit
			guest.TicketType = ticket.TicketType
			if !yield(number, guest) {
				return
			}
		}
	}
}

// Pagination needs a number for each seat, but a hold has only one number for all its seats. So seat i of hold n is
// listed as n*numbersPerHold+i. numbersPerHold must be above dems.MaxSeats.
const numbersPerHold = 128

// heldGuests is like guests for the held seats. It begins with the first seat of the hold that from belongs to.
func (s *state) heldGuests(e *event, from uint64) iter.Seq2[uint64, dems.Seat] {
	return func(yield func(uint64, dems.Seat) bool) {
		for number, h := range e.holds.From(from / numbersPerHold) {
			guest, held := s.guest(e, h.seat), h.group(e)
			places, types := held.places(), slices.Collect(held.types().All())
			guest.Split = s.showsSplits(e) && held.isSplit()
			for i := range uint64(h.seats) {
				guest.Number, guest.Expires = number*numbersPerHold+i, instant(h.expires)
				if places != nil {
					guest.Place = e.plan().layout.Name(places[i])
				}
				if types != nil {
					guest.TicketType = types[i]
				}
				if !yield(guest.Number, guest) {
					return
				}
			}
		}
	}
}

func (s *state) guest(e *event, of seat) dems.Seat {
	party := s.party(e, of, 1)
	return dems.Seat{Customer: s.userOf(of), Category: party.Category, OrderID: party.OrderID}
}

// waiters returns the waiting-list entries of e whose numbers are at least from.
func (s *state) waiters(e *event, from uint64) iter.Seq2[uint64, dems.Wait] {
	return func(yield func(uint64, dems.Wait) bool) {
		position := e.waitPosition(from)
		for number := range e.waits.From(from) {
			if !yield(number, s.waitView(e, number, position)) {
				return
			}
			position++
		}
	}
}
