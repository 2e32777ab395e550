package fsm

import (
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// A search for tickets uses no index, because that would cost memory for every ticket. It scans the tickets of a
// read-only view (see Freeze), and reads only events, orders, contacts, and the IDs of customers.

// rank says how well a ticket matches a search. Lower ones are listed first.
type rank uint8

const (
	byNumber rank = iota // or by its code
	byOrder
	byWholeName // before partial matches, or Alice and Oliver could crowd out a guest called Li
	byPartOfName
	byWholeNameInPast
	byPartOfNameInPast
	noMatch
)

// comparedTogether is how many tickets are prefetched together, and then compared.
const comparedTogether = 32

// ticketFinder compares tickets with one search.
type ticketFinder struct {
	*state
	search *cluster.TicketSearch
	pace   *pace
	ofCode uint64 // the number of the ticket that has the code, or 0
	names  nameQuery

	byContact []contactMatch // see matchCustomers

	found [noMatch][]dems.Ticket
	full  rank // the result has no room for more tickets of this rank or a worse one

	tickets    []bookedSeat // of one event; they are compared next
	prefetched uint64       // has no meaning, but keeps the compiler from dropping the reads
}

type bookedSeat struct {
	number uint64
	seat   seat
}

// searchTickets returns the best dems.MaxFoundTickets matches. If there are more, it adds one to show that.
func (m *Machine) searchTickets(search *cluster.TicketSearch, p *pace) dems.Result {
	switch by := search.By; {
	case !by.Valid() || !m.cities.Has(by.City):
		return dems.Result{Code: dems.InvalidUserID}
	case !feature.Has(m.Level(), feature.TicketSearch):
		return dems.Result{Code: dems.UpgradeRequired}
	case !by.IsManager() && !by.IsShop():
		return dems.Result{Code: dems.ForbiddenRole}
	}

	f := &ticketFinder{state: &m.state, search: search, pace: p, ofCode: m.codes.ticketOf(search.Code), full: noMatch}
	var searched selection
	if search.By.IsManager() { // a shop searches all cities, but not by name or contact
		searched.city = search.By.City
		f.names = nameQueryOf(search)
		f.byContact = m.matchCustomers(search.Text)
	}

	// Upcoming events are listed from the earliest on, and past ones from the latest back.
	var past []*event
	now := search.LocalTime.Unix() / 60
	for e := range m.selected(searched) {
		p.count()
		if e.localEnd(m.endRule()) > now {
			f.visit(e, byWholeName)
		} else {
			past = append(past, e)
		}
	}
	for _, e := range slices.Backward(past) {
		f.visit(e, byWholeNameInPast)
	}

	all := slices.Concat(f.found[:]...)
	return dems.Result{Tickets: all[:min(len(all), dems.MaxFoundTickets+1)]}
}

// visit adds the tickets of e that match. whole is the rank for a match of the whole name: byWholeName, or
// byWholeNameInPast if e has ended. A partial match gets whole+1.
func (f *ticketFinder) visit(e *event, whole rank) {
	for number, booking := range e.bookings.All() {
		f.pace.count()
		f.tickets = append(f.tickets, bookedSeat{number, booking})
		if len(f.tickets) == comparedTogether {
			f.compareTickets(e, whole)
		}
	}
	f.compareTickets(e, whole)
}

// compareTickets adds those of f.tickets that match, and empties it.
func (f *ticketFinder) compareTickets(e *event, whole rank) {
	if f.wantsNames(whole) {
		f.prefetchNames()
	}

	ofSeat := noMatch
	for i, t := range f.tickets {
		if i == 0 || t.seat != f.tickets[i-1].seat { // the tickets of a party mostly follow each other
			ofSeat = f.rankOf(t.seat, whole)
		}

		if t.number == f.search.Ticket || t.number == f.ofCode {
			f.add(e, t, byNumber)
		} else if ofSeat < f.full {
			f.add(e, t, ofSeat)
		}
	}
	f.tickets = f.tickets[:0]
}

func (f *ticketFinder) wantsNames(r rank) bool {
	return (len(f.names.words) > 0 || f.byContact != nil) && r < f.full
}

// prefetchNames loads the names of the customers of f.tickets into the processor's cache. Each loop follows one pointer
// for all tickets, so that their cache misses overlap; see prefetch.go.
func (f *ticketFinder) prefetchNames() {
	var memory [comparedTogether]*customer
	customers := memory[:len(f.tickets)]
	for i, t := range f.tickets {
		customers[i] = f.customers.at(f.customerOf(t.seat))
	}
	for _, c := range customers {
		f.prefetched += uint64(len(c.id.Name))
	}
	for _, c := range customers {
		if name := c.id.Name; name != "" {
			f.prefetched += uint64(name[0])
		}
	}
}

// rankOf compares the order and the customer of a seat with the search.
func (f *ticketFinder) rankOf(booking seat, whole rank) rank {
	if o := f.orderOf(booking); o != nil && o.id == f.search.OrderID {
		return byOrder
	}
	if !f.wantsNames(whole) {
		return noMatch
	}

	number, ofContact := f.customerOf(booking), noWords
	if f.byContact != nil {
		ofContact = f.byContact[number]
	}

	switch id := &f.customers.at(number).id; {
	case ofContact == wholeWords, f.names.isWhole(id):
		return whole
	case ofContact == partsOfWords, f.wantsNames(whole+1) && len(f.names.words) > 0 && f.names.isPartOf(id.Name):
		return whole + 1
	}
	return noMatch
}

// add records t as a match of rank r. Once the matches up to some rank fill the result, it lowers f.full to that rank.
func (f *ticketFinder) add(e *event, t bookedSeat, r rank) {
	guest, ticket := f.guest(e, t.seat), e.ticketView(t.number)
	ticket.Event, ticket.Place = e.key, e.placeName(t.number)
	ticket.Customer = guest.Customer
	ticket.Category = guest.Category
	ticket.OrderID = guest.OrderID
	f.found[r] = append(f.found[r], ticket)

	count := 0
	for r := range f.full {
		count += len(f.found[r])
		if count > dems.MaxFoundTickets {
			f.full = r
			return
		}
	}
}
