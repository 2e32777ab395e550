package fsm

import (
	"slices"

	"dems"
	"dems/internal/seating"
)

// This file has the check of places, which validateSeats makes after that of the capacity. A request has one want for
// each event and category, and a gap has one category, so the wants do not compete for places.

// former returns the first group that the request frees of a want's event and category, or an empty one.
func (r *seatRequest) former(w *want) seatGroup {
	for i := range r.freed {
		if g := &r.freed[i]; g.event == w.event && g.category == w.category {
			return *g
		}
	}
	return seatGroup{event: w.event}
}

// ownPlaces returns the places that the request frees of a want's event and category. Those of tickets come first.
// The caller must not change them.
func (r *seatRequest) ownPlaces(w *want) (own []seating.Place) {
	for i := range r.freed {
		switch g := &r.freed[i]; {
		case g.event != w.event || g.category != w.category:
		case own == nil:
			own = g.places()
		default:
			own = slices.Concat(own, g.places())
		}
	}
	return own
}

// findPlaces gives a want its places, or returns why it cannot have any.
func (r *seatRequest) findPlaces(w *want) dems.Code {
	switch {
	case w.picked != "":
		return r.pickPlaces(w)
	case !w.event.isNumbered(w.category):
		return dems.OK
	}

	w.places = r.choosePlaces(w)
	switch {
	case w.places != nil:
		return dems.OK
	case w.apart: // its own places were counted as free, but are blocked
		return dems.EventFull
	}
	return dems.NotTogether
}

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
	isLocal := r.command.By.City == e.key.ID.City || !r.hasPartySeating
	isInCharge := r.command.By.IsManager() && isLocal
	isKeptBack := e.seating.hall.IsBlocked(place) && !isInCharge
	return !e.seating.hall.IsTaken(place) && !isKeptBack
}

// pickedBlocked returns how many blocked places a manager picks. They do not count as free, and yet they fit.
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

// choosePlaces returns the places of a want that has picked none, or nil.
func (r *seatRequest) choosePlaces(w *want) []seating.Place {
	chooser, category := w.event.seating.hall.Chooser(r.hasPartySeating), w.event.quota(w.category).name
	own, size := r.ownPlaces(w), int(w.seats)
	if len(own) == 0 {
		return chooser.Best(category, size, w.apart)
	}

	switch booked := len(r.former(w).tickets); {
	case len(own) == size:
		return own
	case booked == 0:
		if e := w.event; e.generation != r.pictures || !e.seating.ownsHall { // a snapshot or a picture reads the hall
			chooser = e.seating.hall.Clone().Chooser(r.hasPartySeating)
		}
		return chooser.BestInstead(own, category, size, w.apart, r.command.Seconds == 0)
	case booked >= size:
		return own // each ticket that stays keeps its place
	case len(own) > size: // it takes a part of a cart
		return slices.Concat(own[:booked], w.event.plan().layout.Joining(own[:booked], own[booked:], size-booked))
	}

	more := chooser.Added(own, category, size-len(own), w.apart)
	if more == nil {
		return nil
	}
	return slices.Concat(own, more)
}

// movesTickets reports whether a want picks a place that the tickets of a group do not have.
func (w *want) movesTickets(g *seatGroup) bool {
	if w.picked == "" {
		return false
	}
	return !slices.Equal(slices.Sorted(w.picked.All()), slices.Sorted(g.placeNames().All()))
}

// reseat moves those tickets of l that are not in the places of w to those of them that no ticket has. It
// returns the places that are left, and the former places of all tickets if one has moved.
func (m *Machine) reseat(g seatGroup, w *want) (left, former []seating.Place) {
	own, places := g.places(), w.places
	left = slices.DeleteFunc(slices.Clone(places), func(p seating.Place) bool { return slices.Contains(own, p) })

	moved := seatGroup{event: g.event}
	for i, place := range own {
		if !slices.Contains(places, place) {
			moved.tickets = append(moved.tickets, g.tickets[i])
		}
	}
	if len(moved.tickets) == 0 {
		return left, nil
	}

	left = w.matchTypes(&moved, left)
	m.moveTickets(moved, left[:len(moved.tickets)])
	return left[len(moved.tickets):], own
}

// moveTickets gives each ticket of a group a place that is free, or that one of them leaves.
func (m *Machine) moveTickets(g seatGroup, places []seating.Place) {
	state := m.city(g.event.key.ID.City)
	g.event = m.openEvent(state, g.event)
	g.leavePlaces(state)
	m.takePlaces(state, &g, places)
	m.closeEvent(state, g.event)
}
