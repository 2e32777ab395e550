package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
	"dems/internal/seating"
)

// eventSeating records which ticket or hold has which place, for an event that has a plan. Every ticket and hold in a
// category of the plan has its places here.
type eventSeating struct {
	plan    *plan
	tickets packed.Map[packed.Uint32]   // the place of each ticket, by its number
	holds   packed.Map[[]seating.Place] // those of each hold; a list is never changed in place

	// hall knows only which places are free, taken or blocked. It is derived from tickets, holds and the event's details.
	hall     *seating.Hall
	ownsHall bool // hall is not shared, so it can be changed in place
}

func newEventSeating(p *plan) *eventSeating { return &eventSeating{plan: p, hall: p.empty} }

// copy returns an eventSeating that can change while this one is read. The receiver may be nil.
func (s *eventSeating) copy() *eventSeating {
	if s == nil {
		return nil
	}

	copied := new(*s)
	copied.ownsHall = false
	copied.tickets.Share()
	copied.holds.Share()
	return copied
}

// openHall returns the hall for writing, and copies it first if it is shared.
func (s *eventSeating) openHall() *seating.Hall {
	if !s.ownsHall {
		s.hall, s.ownsHall = s.hall.Clone(), true
	}
	return s.hall
}

// seatTicket gives a ticket a place.
func (s *eventSeating) seatTicket(number uint64, place seating.Place) {
	s.tickets.Set(number, packed.NewUint32(uint32(place)))
	s.openHall().Take(place)
}

// seatHold assigns places to the hold with number. It keeps the slice, so the caller must not change it.
func (s *eventSeating) seatHold(number uint64, places []seating.Place) {
	s.holds.Set(number, places)
	s.openHall().Take(places...)
}

// plan returns the plan of the event, or nil.
func (e *event) plan() *plan {
	if e.seating == nil {
		return nil
	}
	return e.seating.plan
}

// isNumbered reports whether the seats of a category have places.
func (e *event) isNumbered(c category) bool {
	return e.seating != nil && c != unknownCategory && e.seating.plan.has(e.quota(c).name)
}

// placeOfTicket returns the place of a ticket, if it has one.
func (e *event) placeOfTicket(number uint64) (seating.Place, bool) {
	if e.seating == nil {
		return 0, false
	}
	place, found := e.seating.tickets.Get(number)
	return seating.Place(place.Value()), found
}

// placeName returns the place of a ticket as results show it, or "".
func (e *event) placeName(number uint64) string {
	if place, found := e.placeOfTicket(number); found {
		return e.plan().layout.Name(place)
	}
	return ""
}

// places returns the places of g in the order of its tickets, or nil. The caller must not change them.
func (g *seatGroup) places() []seating.Place { return g.placesIn(nil) }

// placesIn is like places, but reuses memory for the places of tickets if they fit.
func (g *seatGroup) placesIn(memory []seating.Place) []seating.Place {
	if g.event.seating == nil {
		return nil
	}
	if g.isHeld() {
		places, _ := g.event.seating.holds.Get(g.hold.number)
		return places
	}

	places := memory[:0]
	for _, number := range g.tickets {
		if place, found := g.event.placeOfTicket(number); found {
			places = append(places, place)
		}
	}
	return places
}

func (g *seatGroup) placeNames() dems.PlaceList {
	var memory [usualTickets]seating.Place
	return g.event.plan().names(g.placesIn(memory[:]))
}

// hasPartySeating reports whether the level has the seating rules for parties, which begin at level 5: for example, a
// party is seated close together, and results say when it is split.
func (s *state) hasPartySeating() bool { return feature.Has(s.Level(), feature.Ushering) }

// shownPlaces returns the names of places for a result. From level 5 on, split reports that they are not side by side.
func (s *state) shownPlaces(e *event, places []seating.Place) (names dems.PlaceList, split bool) {
	return e.plan().names(places), len(places) > 1 && s.hasPartySeating() && !e.plan().layout.SideBySide(places)
}

// splitVersion returns the minimum version of a read that shows a party at e with these seats and places. A new seating
// plan can split or join the party without touching its customer, by adding or removing an aisle. The version is at
// least the index of the last such change, or 0 if the party cannot be shown as split.
func (s *state) splitVersion(e *event, seats uint32, places dems.PlaceList) uint64 {
	if seats < 2 || places == "" || !s.hasPartySeating() {
		return 0
	}
	// Only from level 6 on does setSeating record a new plan in scheduleVersion.
	if feature.Has(s.Level(), feature.SplitParties) {
		return e.scheduleVersion
	}
	return e.version
}

// showsSplits reports whether the tickets and the guest list of e say which parties are split.
func (s *state) showsSplits(e *event) bool {
	return e.seating != nil && feature.Has(s.Level(), feature.SplitParties)
}

// isSplit reports whether the places of the group are not all neighbours.
func (g *seatGroup) isSplit() bool {
	var memory [usualTickets]seating.Place
	places := g.placesIn(memory[:])
	return len(places) > 1 && !g.event.plan().layout.SideBySide(places)
}

// markSplit sets Split on each of tickets whose party is split. They are tickets of c for e.
func (s *state) markSplit(c *customer, e *event, tickets []dems.Ticket) {
	if !s.showsSplits(e) {
		return
	}

	for _, g := range c.bookedGroups(e) {
		if g.isSplit() {
			for i := range tickets {
				tickets[i].Split = tickets[i].Split || slices.Contains(g.tickets, tickets[i].Number)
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

// placesSum is the sum of the records of the event's seating.
func (e *event) placesSum(p *pace) (total sum) {
	if e.seating == nil {
		return total
	}

	for number, place := range e.seating.tickets.All() {
		total.add(ticketPlaceHash(e, number, seating.Place(place.Value())))
		p.count()
	}
	for number, places := range e.seating.holds.All() {
		total.addSum(holdPlacesSum(e, number, places))
		p.count()
	}
	return total
}

// takePlaces assigns places to g, whose event must be open. The caller has checked the rules. places is empty for
// unnumbered seats.
func (m *Machine) takePlaces(state *cityState, g *seatGroup, places []seating.Place) {
	if len(places) == 0 {
		return
	}

	e := g.event
	if !e.seating.openHall().Take(places...) {
		m.fail("a place of %s is taken twice: %q", e.key, e.plan().names(places))
	}
	if g.isHeld() {
		e.seating.holds.Set(g.hold.number, places)
		state.sum.addSum(holdPlacesSum(e, g.hold.number, places))
	}
	for i, number := range g.tickets {
		e.seating.tickets.Set(number, packed.NewUint32(uint32(places[i])))
		state.sum.add(ticketPlaceHash(e, number, places[i]))
	}
}

// leavePlaces undoes takePlaces.
func (g *seatGroup) leavePlaces(state *cityState) {
	e, places := g.event, g.places()
	if len(places) == 0 {
		return
	}

	e.seating.openHall().Release(places...)
	if g.isHeld() {
		e.seating.holds.Delete(g.hold.number)
		state.sum.removeSum(holdPlacesSum(e, g.hold.number, places))
		return
	}
	for i, place := range places {
		e.seating.tickets.Delete(g.tickets[i])
		state.sum.remove(ticketPlaceHash(e, g.tickets[i], place))
	}
}
