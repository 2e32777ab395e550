package fsm

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// This file decides which seat of an order gets which ticket type in a putOrder. From level 11 on,
// request_kept_types.go replaces namedByPlaceAndType, namedByType and matchTypes, which remain for the earlier levels.

// typedSeat is a seat with the name of its ticket type, which may be "". An unnumbered seat has noPlace.
type typedSeat struct {
	place seating.Place
	name  string
}

// noPlace is in no plan, because places are numbered from 0.
const noPlace = seating.Place(dems.MaxPlaces)

// typedSeats pairs the ticket type names[i] with places[i]. places is empty for unnumbered seats.
func typedSeats(names []string, places []seating.Place) []typedSeat {
	seats := make([]typedSeat, len(names))
	for i, name := range names {
		seats[i] = typedSeat{noPlace, name}
		if len(places) > 0 {
			seats[i].place = places[i]
		}
	}
	return seats
}

// takeSeat removes the first of seats for which meets is true, and returns its ticket type.
func takeSeat(seats *[]typedSeat, meets func(typedSeat) bool) (name string, found bool) {
	at := slices.IndexFunc(*seats, meets)
	if at < 0 {
		return "", false
	}

	name = (*seats)[at].name
	*seats = slices.Delete(*seats, at, at+1)
	return name, true
}

func atPlace(place seating.Place) func(typedSeat) bool {
	return func(s typedSeat) bool { return s.place == place }
}

func ofType(name string) func(typedSeat) bool {
	return func(s typedSeat) bool { return s.name == name }
}

// ownSeats returns the seats that the request frees of a want's event and category, in the order of ownPlaces.
func (r *seatRequest) ownSeats(w *want) (own []typedSeat) {
	for i := range r.freed {
		if g := &r.freed[i]; w.matches(g) {
			own = append(own, typedSeats(g.typeNames(), g.places())...)
		}
	}
	return own
}

// indexOfUnlistedType returns the index of the first want with a ticket type that its event does not list, or -1. An
// event may have stopped listing a type, so a want can keep one for as many seats as have it. With UnlistedTypes, which
// Permit allows only for managers, the wants in the manager's city can have any types.
func (r *seatRequest) indexOfUnlistedType() int {
	for at := range r.wanted {
		w := &r.wanted[at]
		isExempt := r.command.UnlistedTypes && r.command.By.City == w.event.key.ID.City
		if w.types == "" || isExempt {
			continue
		}

		own := r.ownSeats(w)
		for name := range w.types.All() {
			_, isKept := takeSeat(&own, ofType(name))
			if !isKept && !w.event.allowsType(name) {
				return at
			}
		}
	}
	return -1
}

// retypesTickets reports whether w gives the tickets of g other types. w must have as many seats as g, and move none.
func (r *seatRequest) retypesTickets(w *want, g *seatGroup) bool {
	if w.types == "" { // the tickets keep theirs
		return false
	}

	names := slices.Collect(w.types.All())
	if w.picked == "" && r.keepsTypes { // the same types in another order change nothing
		return !slices.Equal(slices.Sorted(w.types.All()), slices.Sorted(slices.Values(g.typeNames())))
	}
	if w.picked == "" { // the types are in the order of the tickets
		return !slices.Equal(names, g.typeNames())
	}

	// The types are in the order of the picked places.
	picked := slices.Collect(w.picked.All())
	return slices.ContainsFunc(g.tickets, func(number uint64) bool {
		return names[slices.Index(picked, g.event.placeName(number))] != g.event.typeOfTicket(number)
	})
}

// askedSeats returns the types that a validated want names. Each has a place only if the want has picked it: a place that
// DEMS has chosen says nothing about which type belongs there.
func (w *want) askedSeats() []typedSeat {
	if w.picked == "" {
		return typedSeats(slices.Collect(w.types.All()), nil)
	}
	return typedSeats(slices.Collect(w.types.All()), w.places)
}

// namedByPlaceAndType returns the tickets of g that w names exactly: it picks their place, with the type that they have.
//
// Used tickets stay in any case, so they use up the asked types first. An exactly named ticket is repeated if it is used
// or a seat of its type is left for it, and displaced otherwise. For example, w asks for one Adult and one Child, and
// names an unused Child ticket, but another Child ticket is used. Keeping both would turn one into an Adult.
func (w *want) namedByPlaceAndType(g *seatGroup) (repeated, displaced []uint64) {
	if w.picked == "" || w.types == "" {
		return nil, nil
	}

	asked := w.askedSeats()
	left := w.askedSeats()
	takeType := func(name string) bool {
		_, found := takeSeat(&left, ofType(name))
		return found
	}

	own := typedSeats(g.typeNames(), g.places())
	for i, seat := range own {
		if !g.event.isCheckedIn(g.tickets[i]) {
			continue
		}
		if at := slices.IndexFunc(asked, atPlace(seat.place)); at >= 0 { // it stays there, and gets the type asked for there
			seat = asked[at]
		}
		takeType(seat.name)
	}

	for i, number := range g.tickets {
		if !slices.Contains(asked, own[i]) {
			continue
		}

		if g.event.isCheckedIn(number) || takeType(own[i].name) { // a used one has taken its type above
			repeated = append(repeated, number)
		} else {
			displaced = append(displaced, number)
		}
	}
	return repeated, displaced
}

// namedByType returns the tickets of g that w names by their type alone. Each asked type stands for one ticket. A type
// whose picked place has a ticket stands for that one, which is not returned.
func (w *want) namedByType(g *seatGroup) (named []uint64) {
	asked := w.askedSeats() // those that stand for no ticket yet
	var picked []uint64
	for _, number := range g.tickets {
		if place, isNumbered := g.event.placeOfTicket(number); isNumbered {
			if _, found := takeSeat(&asked, atPlace(place)); found {
				picked = append(picked, number)
			}
		}
	}

	// nameIf goes through the tickets, oldest first, and names each preferred one whose type is still asked for. position
	// is the index that the ticket would have among those that stay.
	nameIf := func(isPreferred func(number uint64, position int) bool) {
		position := 0
		for _, number := range g.tickets {
			stays := slices.Contains(picked, number) || slices.Contains(named, number)
			if !stays && len(asked) > 0 && isPreferred(number, position) {
				_, stays = takeSeat(&asked, ofType(g.event.typeOfTicket(number)))
				if stays {
					named = append(named, number)
				}
			}
			if stays {
				position++
			}
		}
	}

	// Of several tickets with one type, the used ones come first, because they stay in any case.
	nameIf(func(number uint64, _ int) bool { return g.event.isCheckedIn(number) })
	// typeSeats hands the types out in the order of the tickets. So a ticket at the position of its type keeps that type.
	names := slices.Collect(w.types.All())
	nameIf(func(number uint64, position int) bool { return names[position] == g.event.typeOfTicket(number) })
	// The oldest tickets take the types that remain.
	nameIf(func(uint64, int) bool { return true })
	return named
}

// matchTypes returns the places of free in the order in which the tickets of moved and then new tickets get them. A printed
// ticket keeps its type if it can, so each first gets a place that the want picks with that type.
func (w *want) matchTypes(moved *seatGroup, free []seating.Place) []seating.Place {
	if w.picked == "" || w.types == "" {
		return free
	}

	open := slices.DeleteFunc(w.askedSeats(), func(s typedSeat) bool { return !slices.Contains(free, s.place) })
	places := slices.Repeat([]seating.Place{noPlace}, len(free))
	for i, name := range moved.typeNames() {
		if at := slices.IndexFunc(open, ofType(name)); at >= 0 {
			places[i] = open[at].place
			open = slices.Delete(open, at, at+1)
		}
	}

	// The tickets that have found no place of their type, and then the new ones, get the rest.
	for _, seat := range open {
		places[slices.Index(places, noPlace)] = seat.place
	}
	return places
}

// validateTypes decides which types the wants inherit, and from level 11 on which tickets they keep. It needs the places
// that validateSeats has found. A rejection comes with the index of its want.
func (r *seatRequest) validateTypes() (dems.Code, int) {
	r.noteHeldTypes()
	for at := range r.wanted {
		if r.keepsTypes && !r.settleTypes(&r.wanted[at]) {
			return dems.AmbiguousTickets, at
		}
	}
	return dems.OK, noItem
}

// noteHeldTypes fills in want.held. Ending a hold forgets its types, so this has to run before.
func (r *seatRequest) noteHeldTypes() {
	for i := range r.wanted {
		w := &r.wanted[i]
		if w.event.types == nil { // no seat of the event has a type
			continue
		}

		for j := range r.freed {
			g := &r.freed[j]
			if !w.matches(g) || !g.isHeld() {
				continue
			}

			seats := typedSeats(g.typeNames(), g.places())
			if r.isOfCart(g) { // the cart is the customer's latest choice, so its types are handed out first
				w.held = append(seats, w.held...)
			} else {
				w.held = append(w.held, seats...)
			}
		}
	}
}

// givesTypes reports whether typeSeats has anything to do for w.
func (w *want) givesTypes() bool { return w.types != "" || len(w.held) > 0 }

// typeSeats gives ticket types to g, the seats that the customer now has for w. kept is how many tickets w had before.
func (m *Machine) typeSeats(g seatGroup, w *want, kept int) {
	// If the command names no types, the tickets keep theirs, and the seats after them inherit those of the holds.
	given := w.held // the types to hand out
	first := kept   // the index of the first seat that gets one
	if w.types != "" {
		given = w.askedSeats()
		first = 0
	}

	names := g.typeNames()
	places := g.places()

	// A type that comes with a place goes to the seat in that place.
	var rest []int
	for i := first; i < len(names); i++ {
		found := false
		if len(places) > 0 {
			names[i], found = takeSeat(&given, atPlace(places[i]))
		}
		if !found {
			rest = append(rest, i)
		}
	}

	// The other types go to the other seats in their order. If a held party has grown, its last seats get none.
	for turn, i := range rest[:min(len(rest), len(given))] {
		names[i] = given[turn].name
	}
	m.setTypes(g, dems.NewTicketTypes(names...))
}
