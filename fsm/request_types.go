package fsm

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// This file has what putOrder does about ticket types.

// typedSeat is a seat with its type, which may be "". The place of a seat that is only counted is noPlace.
type typedSeat struct {
	place seating.Place
	name  string
}

const noPlace = seating.Place(dems.MaxPlaces)

// typedSeats pairs types with the places that have their order. There may be no places.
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

// takeSeat removes the first of some seats that meets a condition, and returns its type.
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
		if g := &r.freed[i]; g.event == w.event && g.category == w.category {
			own = append(own, typedSeats(g.typeNames(), g.places())...)
		}
	}
	return own
}

// indexOfUnlistedType returns the first want with a type that its event does not list, or -1. A want may keep such a type for as
// many seats as have it.
func (r *seatRequest) indexOfUnlistedType() int {
	for at := range r.wanted {
		w := &r.wanted[at]
		if w.types == "" {
			continue
		}

		listed, own := slices.Collect(w.event.listedTypes().All()), r.ownSeats(w)
		for name := range w.types.All() {
			if _, isKept := takeSeat(&own, ofType(name)); !isKept && name != "" && !slices.Contains(listed, name) {
				return at
			}
		}
	}
	return -1
}

// retypesTickets reports whether a want gives the tickets of a group other types. It has as many seats, and moves none.
func (w *want) retypesTickets(g *seatGroup) bool {
	if w.types == "" {
		return false
	}

	names := slices.Collect(w.types.All())
	if w.picked == "" {
		return !slices.Equal(names, g.typeNames())
	}

	picked := slices.Collect(w.picked.All())
	return slices.ContainsFunc(g.tickets, func(number uint64) bool {
		return names[slices.Index(picked, g.event.placeName(number))] != g.event.typeOfTicket(number)
	})
}

// askedSeats returns the seats for which a want that has been validated names types.
func (w *want) askedSeats() []typedSeat {
	if w.picked == "" {
		return typedSeats(slices.Collect(w.types.All()), nil)
	}
	return typedSeats(slices.Collect(w.types.All()), w.places)
}

// namedByPlaceAndType returns the tickets of l whose places the want picks with their types. Used tickets stay anyway, and
// count against the asked types first. The unused ones for which that leaves no seat of their type are displaced.
func (w *want) namedByPlaceAndType(g *seatGroup) (repeated, displaced []uint64) {
	if w.picked == "" || w.types == "" {
		return nil, nil
	}

	asked, left := w.askedSeats(), w.askedSeats()
	takeType := func(name string) bool {
		_, found := takeSeat(&left, ofType(name))
		return found
	}

	own := typedSeats(g.typeNames(), g.places())
	for i, seat := range own {
		if at := slices.IndexFunc(asked, atPlace(seat.place)); at >= 0 { // it stays there, and gets that type
			seat = asked[at]
		}
		if g.event.isCheckedIn(g.tickets[i]) {
			takeType(seat.name)
		}
	}

	for i, number := range g.tickets {
		switch seat := own[i]; {
		case !slices.Contains(asked, seat):
		case g.event.isCheckedIn(number) || takeType(seat.name):
			repeated = append(repeated, number)
		default:
			displaced = append(displaced, number)
		}
	}
	return repeated, displaced
}

// namedByType returns the tickets of a group whose types the want names. Each type counts for one ticket, and for none of
// these if a ticket has its picked place.
//
// Types go to the tickets in their order. So of equal tickets it prefers the used ones, then those that stand where the
// want has their type, and then the oldest.
func (w *want) namedByType(g *seatGroup) (named []uint64) {
	asked, names := w.askedSeats(), slices.Collect(w.types.All())
	var picked []uint64
	for _, number := range g.tickets {
		if place, isNumbered := g.event.placeOfTicket(number); isNumbered {
			if _, found := takeSeat(&asked, atPlace(place)); found {
				picked = append(picked, number)
			}
		}
	}

	nameIf := func(isPreferred func(number uint64, position int) bool) {
		position := 0 // among the tickets that stay
		for _, number := range g.tickets {
			stays := slices.Contains(picked, number) || slices.Contains(named, number)
			if !stays && len(asked) > 0 && isPreferred(number, position) {
				if _, stays = takeSeat(&asked, ofType(g.event.typeOfTicket(number))); stays {
					named = append(named, number)
				}
			}
			if stays {
				position++
			}
		}
	}
	nameIf(func(number uint64, _ int) bool { return g.event.isCheckedIn(number) })
	nameIf(func(number uint64, position int) bool { return names[position] == g.event.typeOfTicket(number) })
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

	for _, seat := range open {
		places[slices.Index(places, noPlace)] = seat.place
	}
	return places
}

// noteHeldTypes notes the held seats that each want takes over, before their holds end. Those of the cart come first,
// because they are the buyer's latest choice.
func (r *seatRequest) noteHeldTypes() {
	for i := range r.wanted {
		w := &r.wanted[i]
		if w.event.types == nil {
			continue
		}

		for j := range r.freed {
			switch g := &r.freed[j]; {
			case g.event != w.event || g.category != w.category || !g.isHeld():
			case r.isOfCart(g):
				w.held = append(typedSeats(g.typeNames(), g.places()), w.held...)
			default:
				w.held = append(w.held, typedSeats(g.typeNames(), g.places())...)
			}
		}
	}
}

// typeItem gives types to the seats that an order has for a want. If the want names none, its tickets keep theirs, and
// the other seats get those of the held ones. A type goes to the seat that has its place, and the rest go in their order.
func (m *Machine) typeItem(r *seatRequest, o *order, w *want) {
	if w.types == "" && len(w.held) == 0 {
		return
	}

	g := m.groupOf(o, item{w.event.number, w.category})
	names, places := g.typeNames(), g.places()
	given, first := w.held, len(r.former(w).tickets)
	if w.types != "" {
		given, first = w.askedSeats(), 0
	}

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
	for turn, i := range rest[:min(len(rest), len(given))] {
		names[i] = given[turn].name
	}
	m.setTypes(g, dems.NewTicketTypes(names...))
}
