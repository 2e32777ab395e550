package fsm

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// This file finds and checks the places of a request, which validateSeats does after checking the capacity. A request
// has one want for each event and category, and a gap (a run of adjacent free places) lies within one category, so the
// wants do not compete for places.

// former returns the first freed group that matches w, or an empty one. An order frees its own seats first, so if it
// has tickets for w, the result has those tickets.
func (r *seatRequest) former(w *want) seatGroup {
	for i := range r.freed {
		if g := &r.freed[i]; w.matches(g) {
			return *g
		}
	}
	return seatGroup{event: w.event}
}

// ownPlaces returns the places of the freed groups that match w. Those of tickets come first. The caller must not change
// them.
func (r *seatRequest) ownPlaces(w *want) (own []seating.Place) {
	for i := range r.freed {
		g := &r.freed[i]
		if !w.matches(g) {
			continue
		}

		if own == nil { // there is usually one group, whose places need no copy
			own = g.places()
		} else {
			own = slices.Concat(own, g.places())
		}
	}
	return own
}

// findPlaces gives w its places, or returns why it cannot have any. It does not take them yet.
func (r *seatRequest) findPlaces(w *want) dems.Code {
	switch {
	case w.picked != "":
		return r.pickPlaces(w)
	case !w.event.isNumbered(w.category): // its seats are only counted
		return dems.OK
	}

	w.places = r.choosePlaces(w)
	switch {
	case w.places != nil:
		return dems.OK
	case w.apart:
		// Any free places would do, and findRoom has counted enough. But it has counted the places that the request
		// frees, and some of those were blocked after they were taken, so they cannot be chosen again.
		return dems.EventFull
	}
	return dems.NotTogether
}

// pickPlaces gives w the places that it names. A place that the request frees can be picked again, even if it is blocked.
func (r *seatRequest) pickPlaces(w *want) dems.Code {
	e, own := w.event, r.ownPlaces(w)

	var unknown, taken []string
	for name := range w.picked.All() {
		place, found := e.plan().find(name, e.quota(w.category).name)
		switch {
		case !found:
			unknown = append(unknown, name)
		case slices.Contains(own, place), r.mayPick(e, place):
			w.places = append(w.places, place)
		default:
			taken = append(taken, name)
		}
	}

	switch {
	case len(unknown) > 0:
		w.atFault = atFault(unknown)
		return dems.UnknownPlace
	case len(taken) > 0:
		w.atFault = atFault(taken)
		return dems.PlaceTaken
	}
	return dems.OK
}

// mayPick reports whether the request can pick a place that its customer does not have yet.
func (r *seatRequest) mayPick(e *event, place seating.Place) bool {
	// Managers may hand out blocked places. From level 5 on, only those of the event's city may.
	isInCharge := r.command.By.City == e.key.ID.City || !r.hasPartySeating
	mayPickBlocked := r.command.By.IsManager() && isInCharge

	hall := e.seating.hall
	return !hall.IsTaken(place) && (mayPickBlocked || !hall.IsBlocked(place))
}

// pickedBlocked returns how many blocked places w picks and may have, which only a manager's request can. The hall does
// not count them as free, so findRoom has to add them.
func (r *seatRequest) pickedBlocked(w *want) (count uint32) {
	if w.picked == "" || !r.command.By.IsManager() {
		return 0
	}

	e := w.event
	for name := range w.picked.All() {
		place, found := e.plan().find(name, e.quota(w.category).name)
		if found && e.seating.hall.IsBlocked(place) && r.mayPick(e, place) {
			count++
		}
	}
	return count
}

// choosePlaces returns the places for a want that has picked none, or nil if there are none. Tickets never move, because
// they may have been printed. Held seats can.
func (r *seatRequest) choosePlaces(w *want) []seating.Place {
	e := w.event
	chooser := e.seating.hall.Chooser(r.hasPartySeating)
	category := e.quota(w.category).name
	size := int(w.seats)

	own := r.ownPlaces(w)
	if len(own) == 0 { // it is a new party
		return chooser.Best(category, size, w.apart)
	}

	booked := len(r.former(w).tickets) // own[:booked] are the places of tickets, and the rest are held
	switch {
	case len(own) == size:
		// The party stays as it is, or confirms its hold.
		return own

	case booked == 0:
		// A held party changes its size, and is seated again with its own places counted as free. BestInstead frees them
		// in the hall while it searches, so it needs a copy if a snapshot or a picture may be reading the hall.
		if isShared := e.generation != r.pictures || !e.seating.ownsHall; isShared {
			chooser = e.seating.hall.Clone().Chooser(r.hasPartySeating)
		}
		confirms := r.command.Seconds == 0
		return chooser.BestInstead(own, category, size, w.apart, confirms)

	case booked >= size:
		// The tickets are enough, or too many. givenUp decides which ones stay, and each keeps its place. So own may be
		// longer than size: no ticket is added that would use the rest.
		return own

	case len(own) > size:
		// A booked party grows by some of the held seats that it takes over, preferably those beside its tickets.
		return slices.Concat(own[:booked], e.plan().layout.Joining(own[:booked], own[booked:], size-booked))
	}

	// A booked party grows by more than it holds.
	more := chooser.Added(own, category, size-len(own), w.apart)
	if more == nil {
		return nil
	}
	return slices.Concat(own, more)
}

// movesTickets reports whether w picks other places than the tickets of g have.
func (w *want) movesTickets(g *seatGroup) bool {
	if w.picked == "" {
		return false
	}
	return !slices.Equal(slices.Sorted(w.picked.All()), slices.Sorted(g.placeNames().All()))
}

// reseat moves the tickets of g that are outside w.places to unused places in w.places. It returns the places of w that
// are left for new tickets, and the previous places of all tickets if one has moved.
func (m *Machine) reseat(g seatGroup, w *want) (left, former []seating.Place) {
	own := g.places()
	if w.stay != nil && w.picked != "" { // pairWith has sorted w.places, so that they begin with those of the tickets
		if !slices.Equal(own, w.places[:len(own)]) {
			m.moveTickets(g, w.places[:len(own)])
			former = own
		}
		return w.places[len(own):], former
	}

	left = slices.DeleteFunc(slices.Clone(w.places), func(p seating.Place) bool { return slices.Contains(own, p) })

	moved := seatGroup{event: g.event}
	for i, place := range own {
		if !slices.Contains(w.places, place) {
			moved.tickets = append(moved.tickets, g.tickets[i])
		}
	}
	if len(moved.tickets) == 0 {
		return left, nil
	}

	// The order has given up its surplus tickets already, so there are enough places for those that move.
	left = w.matchTypes(&moved, left)
	m.moveTickets(moved, left[:len(moved.tickets)])
	return left[len(moved.tickets):], own
}

// moveTickets moves ticket i of g to places[i]. Each place must be free, or be vacated by one of these tickets.
func (m *Machine) moveTickets(g seatGroup, places []seating.Place) {
	state := m.city(g.event.key.ID.City)
	g.event = m.openEvent(state, g.event)
	g.leavePlaces(state)
	m.takePlaces(state, &g, places)
	m.closeEvent(state, g.event)
}
