package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// house is the places of an event that has a plan. Every ticket and hold in a category of the plan has its places here.
type house struct {
	plan    *plan
	tickets packed.Map[packed.Uint32]   // the place of each ticket, by its number
	holds   packed.Map[[]seating.Place] // those of each hold; a list is never changed in place

	// The hall follows from those and from the event's details.
	hall     *seating.Hall
	ownsHall bool // nothing else reads it
}

func newHouse(p *plan) *house { return &house{plan: p, hall: p.empty} }

// copy returns a house that can change while this one is read. The receiver may be nil.
func (h *house) copy() *house {
	if h == nil {
		return nil
	}

	copied := new(*h)
	copied.ownsHall = false
	copied.tickets.Share()
	copied.holds.Share()
	return copied
}

// openHall returns the hall to change.
func (h *house) openHall() *seating.Hall {
	if !h.ownsHall {
		h.hall, h.ownsHall = h.hall.Clone(), true
	}
	return h.hall
}

// seatTicket gives a ticket a place.
func (h *house) seatTicket(number uint64, place seating.Place) {
	h.tickets.Set(number, packed.NewUint32(uint32(place)))
	h.openHall().Take(place)
}

// seatHold is seatTicket for a hold. It keeps the list.
func (h *house) seatHold(number uint64, places []seating.Place) {
	h.holds.Set(number, places)
	h.openHall().Take(places...)
}

// plan returns the plan of the event, or nil.
func (e *event) plan() *plan {
	if e.house == nil {
		return nil
	}
	return e.house.plan
}

// isNumbered reports whether the seats of a category have places.
func (e *event) isNumbered(c category) bool {
	return e.house != nil && c != unknownCategory && e.house.plan.has(e.quota(c).name)
}

// placeOfTicket returns the place of a ticket, if it has one.
func (e *event) placeOfTicket(number uint64) (seating.Place, bool) {
	if e.house == nil {
		return 0, false
	}
	place, found := e.house.tickets.Get(number)
	return seating.Place(place.Value()), found
}

// placeName returns the place of a ticket as results show it, or "".
func (e *event) placeName(number uint64) string {
	if place, found := e.placeOfTicket(number); found {
		return e.plan().layout.Name(place)
	}
	return ""
}

// places returns those of the lot in the order of its tickets, or nil. The caller must not change them.
func (l *lot) places() []seating.Place { return l.placesIn(nil) }

// placesIn is places that puts those of tickets into some memory, if they fit.
func (l *lot) placesIn(memory []seating.Place) []seating.Place {
	if l.event.house == nil {
		return nil
	}
	if l.isHeld() {
		places, _ := l.event.house.holds.Get(l.hold.number)
		return places
	}

	places := memory[:0]
	for _, number := range l.tickets {
		if place, found := l.event.placeOfTicket(number); found {
			places = append(places, place)
		}
	}
	return places
}

func (l *lot) placeNames() dems.PlaceList {
	var memory [usualTickets]seating.Place
	return l.event.plan().names(l.placesIn(memory[:]))
}

// ushers reports whether places follow the rules of level 5.
func (s *state) ushers() bool { return feature.Has(s.Level(), feature.Ushering) }

// shownPlaces returns some places of an event as results show them, and whether they are split.
func (s *state) shownPlaces(e *event, places []seating.Place) (names dems.PlaceList, split bool) {
	return e.plan().names(places), len(places) > 1 && s.ushers() && !e.plan().layout.SideBySide(places)
}

// splitVersion is at least the index of the last entry that changed whether a party at e is split, without
// touching the party. Another plan does that if it has an aisle between the party's places.
func (s *state) splitVersion(e *event, seats uint32, places dems.PlaceList) uint64 {
	if seats < 2 || places == "" || !s.ushers() {
		return 0
	}
	if feature.Has(s.Level(), feature.SplitParties) {
		return e.captioned
	}
	return e.version
}

// showsSplits reports whether the tickets and the guest list of e say which parties are split.
func (s *state) showsSplits(e *event) bool {
	return e.house != nil && feature.Has(s.Level(), feature.SplitParties)
}

// isSplit reports whether the places of the lot are not all neighbours.
func (l *lot) isSplit() bool {
	var memory [usualTickets]seating.Place
	places := l.placesIn(memory[:])
	return len(places) > 1 && !l.event.plan().layout.SideBySide(places)
}

// markSplit notes on some tickets of a customer at e whether their parties are split.
func (s *state) markSplit(c *customer, e *event, tickets []dems.Ticket) {
	if !s.showsSplits(e) {
		return
	}

	for _, l := range c.bookedLots(e) {
		if l.isSplit() {
			for i := range tickets {
				tickets[i].Split = tickets[i].Split || slices.Contains(l.tickets, tickets[i].Number)
			}
		}
	}
}

func ticketPlaceHash(e *event, number uint64, place seating.Place) hash {
	return hashOf(ticketPlaceSeed, e.tag, number, uint64(place))
}

func holdPlacesSum(e *event, number uint64, places []seating.Place) (total sum) {
	for i, place := range places {
		total.add(hashOf(holdPlaceSeed, e.tag, number, uint64(i), uint64(place)))
	}
	return total
}

// placesSum is the sum of the records of the event's house.
func (e *event) placesSum(p *pace) (total sum) {
	if e.house == nil {
		return total
	}

	for number, place := range e.house.tickets.All() {
		total.add(ticketPlaceHash(e, number, seating.Place(place.Value())))
		p.count()
	}
	for number, places := range e.house.holds.All() {
		total.addSum(holdPlacesSum(e, number, places))
		p.count()
	}
	return total
}

// occupy gives a lot of an open event the places that the rules allow. Seats that are only counted get none.
func (m *Machine) occupy(state *cityState, l *lot, places []seating.Place) {
	if len(places) == 0 {
		return
	}

	e := l.event
	if !e.house.openHall().Take(places...) {
		m.fail("a place of %s is taken twice: %q", e.key, e.plan().names(places))
	}
	if l.isHeld() {
		e.house.holds.Set(l.hold.number, places)
		state.sum.addSum(holdPlacesSum(e, l.hold.number, places))
	}
	for i, number := range l.tickets {
		e.house.tickets.Set(number, packed.NewUint32(uint32(places[i])))
		state.sum.add(ticketPlaceHash(e, number, places[i]))
	}
}

// leavePlaces undoes occupy.
func (l *lot) leavePlaces(state *cityState) {
	e, places := l.event, l.places()
	if len(places) == 0 {
		return
	}

	e.house.openHall().Release(places...)
	if l.isHeld() {
		e.house.holds.Delete(l.hold.number)
		state.sum.removeSum(holdPlacesSum(e, l.hold.number, places))
		return
	}
	for i, place := range places {
		e.house.tickets.Delete(l.tickets[i])
		state.sum.remove(ticketPlaceHash(e, l.tickets[i], place))
	}
}
