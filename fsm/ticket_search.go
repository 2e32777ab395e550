package fsm

import (
	"bytes"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// A search for tickets has no index, so that a ticket needs no memory for one. It visits the tickets of a frozen state,
// and reads only what pictures have: events, orders, and the IDs of customers.

// match says how well a ticket matches a search. Better ones are listed first.
type match uint8

const (
	exactMatch match = iota // the code, the number or the order ID
	wholeName               // else nobody could find Li among all the names that contain it
	partOfName
	noMatch
)

// ticketFinder compares tickets with one search.
type ticketFinder struct {
	*state
	search *cluster.TicketSearch
	ofCode uint64   // the number of the ticket that has the code, or 0
	words  [][]byte // none if names are not searched
	name   []byte   // the words as one
	buffer []byte   // for the name of a customer in lowercase
}

// searchTickets returns the first dems.MaxFoundTickets tickets that match, and one more if there is one.
func (s *state) searchTickets(search *cluster.TicketSearch) (result dems.Result) {
	switch by := search.By; {
	case !by.Valid() || !s.cities.Has(by.City):
		return dems.Result{Code: dems.InvalidUserID}
	case !feature.Has(s.Level(), feature.TicketSearch):
		return dems.Result{Code: dems.UpgradeRequired}
	case !by.IsManager() && !by.IsShop():
		return dems.Result{Code: dems.ForbiddenRole}
	}

	f := &ticketFinder{state: s, search: search, ofCode: s.codes.ticketOf(search.Code)}
	var searched selection
	if search.By.IsManager() {
		searched.city = search.By.City
		f.name = []byte(search.Words)
		f.words = bytes.FieldsFunc(f.name, func(r rune) bool { return r == '-' })
	}

	var found [noMatch][]dems.Ticket
	for _, e := range s.upcomingFirst(searched, search.LocalTime.Unix()/60) {
		f.collect(e, &found)
	}

	all := slices.Concat(found[:]...)
	return dems.Result{Tickets: all[:min(len(all), dems.MaxFoundTickets+1)]}
}

// upcomingFirst returns the selected events that end after a local time, the earliest first, and then the others, the
// latest first.
func (s *state) upcomingFirst(searched selection, local int64) []*event {
	var upcoming, past []*event
	for e := range s.selected(searched) {
		if e.localEnd() > local {
			upcoming = append(upcoming, e)
		} else {
			past = append(past, e)
		}
	}

	slices.Reverse(past)
	return append(upcoming, past...)
}

// collect adds the tickets of e that match to the list of their match, unless that has enough.
func (f *ticketFinder) collect(e *event, found *[noMatch][]dems.Ticket) {
	var last seat // the tickets of a party mostly follow each other
	ofLast, isFirst := noMatch, true
	for number, booking := range e.bookings.All() {
		if isFirst || booking != last {
			last, ofLast, isFirst = booking, f.matchOf(booking), false
		}

		how := ofLast
		if number == f.search.Ticket || number == f.ofCode {
			how = exactMatch
		}
		if how != noMatch && len(found[how]) <= dems.MaxFoundTickets {
			guest, ticket := f.guest(e, booking), e.ticketView(number)
			ticket.Event, ticket.Place = e.key, e.placeName(number)
			ticket.Customer, ticket.Category, ticket.OrderID = guest.Customer, guest.Category, guest.OrderID
			found[how] = append(found[how], ticket)
		}
	}
}

// matchOf compares the order and the customer of a seat with the search.
func (f *ticketFinder) matchOf(booking seat) match {
	if o := f.orderOf(booking); o != nil && o.id == f.search.OrderID {
		return exactMatch
	}
	if len(f.words) == 0 {
		return noMatch
	}

	name := f.userOf(booking).Name
	f.buffer = append(f.buffer[:0], name...)
	for i, b := range f.buffer {
		if 'A' <= b && b <= 'Z' {
			f.buffer[i] = b - 'A' + 'a'
		}
	}

	if name == f.search.Name || bytes.Equal(f.buffer, f.name) {
		return wholeName
	}
	for _, word := range f.words {
		if !bytes.Contains(f.buffer, word) {
			return noMatch
		}
	}
	return partOfName
}
