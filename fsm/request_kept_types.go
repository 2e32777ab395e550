package fsm

import (
	"cmp"
	"slices"

	"dems"
	"dems/internal/seating"
)

// From level 11 on (feature.KeptTypes), this file decides which of its seats a want keeps. A request cannot name ticket
// numbers, so it has to show by places and types what it means. If it can be read in two ways that differ in who gets
// which type, it is rejected with AmbiguousTickets: a wrong guess would void or falsify a printed ticket.

// ownSeat is a ticket or a held seat that a want may keep.
type ownSeat struct {
	typedSeat
	ticket   uint64 // 0 for a held seat
	isUsed   bool
	isPicked bool // the want picks its place
	isOfCart bool
}

// settleTypes decides which of its own seats the validated want w keeps, and reports whether the request makes that clear.
// It changes only w.
func (r *seatRequest) settleTypes(w *want) bool {
	if w.types == "" && w.event.types == nil { // the seats are all alike
		return true
	}

	tickets := w.ownTickets(r.former(w))
	switch {
	case w.types != "":
		return w.pairWith(tickets)
	case len(tickets) >= int(w.seats):
		_, isClear := firstSeats(tickets, int(w.seats)) // the same ones as ticketsToKeepFirst chooses
		return isClear
	}

	// All tickets stay. The seats after them inherit the types of held seats.
	kept, isClear := firstSeats(r.heldSeats(w), int(w.seats)-len(tickets))
	w.held = nil
	for _, s := range kept {
		w.held = append(w.held, s.typedSeat)
	}
	return isClear
}

func (w *want) picks(place seating.Place) bool {
	return w.picked != "" && slices.Contains(w.places, place)
}

// ownTickets returns the tickets of g, oldest first.
func (w *want) ownTickets(g seatGroup) (tickets []ownSeat) {
	if g.isHeld() {
		return nil
	}
	for i, s := range typedSeats(g.typeNames(), g.places()) {
		number := g.tickets[i]
		tickets = append(tickets, ownSeat{typedSeat: s, ticket: number, isUsed: g.event.isCheckedIn(number), isPicked: w.picks(s.place)})
	}
	return tickets
}

// heldSeats returns the held seats that the request frees of a want's event and category.
func (r *seatRequest) heldSeats(w *want) (held []ownSeat) {
	for i := range r.freed {
		if g := &r.freed[i]; w.matches(g) && g.isHeld() {
			for _, s := range typedSeats(g.typeNames(), g.places()) {
				held = append(held, ownSeat{typedSeat: s, isPicked: w.picks(s.place), isOfCart: r.isOfCart(g)})
			}
		}
	}
	return held
}

// rank is lower for a seat with a better reason to stay. A used ticket stays in any case, and a cart is the customer's
// latest choice.
func (s ownSeat) rank() (rank int) {
	for _, hasReason := range [...]bool{s.isUsed, s.isPicked, s.isOfCart} {
		rank *= 2
		if !hasReason {
			rank++
		}
	}
	return rank
}

// firstSeats returns the count seats that stay if a request names no types, and reports whether it is clear that their
// types are those that the request means. It reorders seats.
func firstSeats(seats []ownSeat, count int) (kept []ownSeat, isClear bool) {
	slices.SortStableFunc(seats, func(a, b ownSeat) int { return cmp.Compare(a.rank(), b.rank()) })
	count = min(count, len(seats))

	for _, stays := range seats[:count] {
		for _, leaves := range seats[count:] {
			isToss := stays.rank() == leaves.rank()
			isOverruled := leaves.isPicked && !stays.isPicked // a used ticket displaces the one that the request means
			if stays.name != leaves.name && (isToss || isOverruled) {
				return nil, false
			}
		}
	}
	return seats[:count], true
}

// pairing matches the tickets of an item with the seats that a request lists with their types.
type pairing struct {
	tickets []ownSeat   // oldest first
	asked   []typedSeat // see want.askedSeats
	seatOf  []int       // for each ticket, the index of its seat in asked, or unpaired
	byPlace bool        // the request picks places
}

const unpaired = -1

// pairWith decides which seat of w each of tickets gets, and reports whether the request makes that clear. If so, it
// fills in w.stay, and sorts w.types and the picked w.places: first the seats of the tickets that stay, then the new ones.
func (w *want) pairWith(tickets []ownSeat) bool {
	p := pairing{tickets: tickets, asked: w.askedSeats(), byPlace: w.picked != ""}
	p.seatOf = slices.Repeat([]int{unpaired}, len(tickets))

	p.pairRepeated()
	isReordered := p.pairByType()
	if !p.pairRetyped(isReordered) || !p.keepUsed() {
		return false
	}

	var seats []typedSeat
	for i, at := range p.seatOf {
		if at != unpaired {
			w.stay = append(w.stay, tickets[i].ticket)
			seats = append(seats, p.asked[at])
		}
	}

	added := p.openSeats()
	if !p.byPlace && len(added) > 0 && len(w.places) > 0 {
		added = atHeldPlaces(added, w.places[len(seats):], w.held)
	}

	var names []string
	for i, s := range append(seats, added...) {
		names = append(names, s.name)
		if p.byPlace {
			w.places[i] = s.place
		}
	}
	w.types = dems.NewTicketTypes(names...)
	return true
}

func (p *pairing) shrinks() bool { return len(p.asked) < len(p.tickets) }

func (p *pairing) isOpen(at int) bool { return !slices.Contains(p.seatOf, at) }

func (p *pairing) openSeats() (open []typedSeat) {
	for at, s := range p.asked {
		if p.isOpen(at) {
			open = append(open, s)
		}
	}
	return open
}

// pair gives each unpaired ticket the first open seat that fits, oldest ticket first. It returns how many it has paired.
func (p *pairing) pair(fits func(ticket, at int) bool) (count int) {
	for i := range p.tickets {
		for at := 0; at < len(p.asked) && p.seatOf[i] == unpaired; at++ {
			if fits(i, at) && p.isOpen(at) {
				p.seatOf[i] = at
				count++
			}
		}
	}
	return count
}

func (p *pairing) hasType(ticket, at int) bool { return p.tickets[ticket].name == p.asked[at].name }

// isOwn reports whether the request lists the seat at where the ticket is: at its place, or else at its position. In a
// shorter list, a position means nothing.
func (p *pairing) isOwn(ticket, at int) bool {
	if p.byPlace {
		return p.tickets[ticket].place == p.asked[at].place
	}
	return ticket == at && !p.shrinks()
}

// pairRepeated pairs the tickets that the request lists as they are.
func (p *pairing) pairRepeated() {
	if p.byPlace || !p.shrinks() {
		p.pair(func(ticket, at int) bool { return p.isOwn(ticket, at) && p.hasType(ticket, at) })
		return
	}

	// The list is that of the tickets, with some left out. So Child, Adult means the last two of Adult, Child, Adult.
	next := 0
	for i := range p.tickets {
		if next < len(p.asked) && p.hasType(i, next) {
			p.seatOf[i] = next
			next++
		}
	}
}

// pairByType pairs the tickets whose types the request lists elsewhere, and reports whether there are any.
func (p *pairing) pairByType() bool {
	// A ticket whose place is picked comes last, because it may be the one that is to get another type there.
	count := p.pair(func(ticket, at int) bool { return !p.tickets[ticket].isPicked && p.hasType(ticket, at) })
	return count+p.pair(p.hasType) > 0
}

// pairRetyped gives the open seats to the remaining tickets, which thereby change their types. It reports whether the
// request clearly means that. isReordered is the result of pairByType.
func (p *pairing) pairRetyped(isReordered bool) bool {
	isDone := func() bool { return len(p.openSeats()) == 0 || !slices.Contains(p.seatOf, unpaired) }
	if !isDone() && isReordered && !p.byPlace && !p.shrinks() {
		// Adult, Child becomes Child, Student. By position, both tickets change, and by type, only the adult's does.
		return false
	}

	p.pair(p.isOwn)
	if isDone() {
		return true
	}

	// Nothing says which of the remaining tickets gets which of the open seats.
	var left []typedSeat
	for i, t := range p.tickets {
		if p.seatOf[i] == unpaired {
			left = append(left, t.typedSeat)
		}
	}

	isClear := haveOneType(left) || haveOneType(p.openSeats())
	if p.shrinks() { // the request lists a ticket to keep that doesn't exist; only one without a type can stand in for it
		isClear = haveOneType(left) && left[0].name == ""
	}
	p.pair(func(int, int) bool { return true })
	return isClear
}

func haveOneType(seats []typedSeat) bool {
	return !slices.ContainsFunc(seats, func(s typedSeat) bool { return s.name != seats[0].name })
}

// keepUsed gives each used ticket that has no seat that of the newest unused ticket of its type, because a guest who has
// been admitted keeps the ticket. It reports false if a used ticket would still be cancelled while an unused one stays.
func (p *pairing) keepUsed() bool {
	isLost := false
	for i, used := range p.tickets {
		if !used.isUsed || p.seatOf[i] != unpaired {
			continue
		}

		for other, t := range slices.Backward(p.tickets) {
			if !t.isUsed && t.name == used.name && p.seatOf[other] != unpaired {
				p.seatOf[i] = p.seatOf[other]
				p.seatOf[other] = unpaired
				break
			}
		}
		isLost = isLost || p.seatOf[i] == unpaired
	}

	for i, t := range p.tickets {
		if isLost && !t.isUsed && p.seatOf[i] != unpaired {
			return false
		}
	}
	return true
}

// atHeldPlaces returns seats in an order in which those of places that are held keep their types. If there is no such
// order, the request changes types by position, and seats is returned as it is.
func atHeldPlaces(seats []typedSeat, places []seating.Place, held []typedSeat) []typedSeat {
	sorted, rest := make([]typedSeat, len(seats)), slices.Clone(seats)
	var free []int
	for i := range sorted {
		at := slices.IndexFunc(held, atPlace(places[i]))
		if at < 0 {
			free = append(free, i)
			continue
		}

		if _, isListed := takeSeat(&rest, ofType(held[at].name)); !isListed {
			return seats
		}
		sorted[i] = held[at]
	}

	for turn, i := range free {
		sorted[i] = rest[turn]
	}
	return sorted
}
