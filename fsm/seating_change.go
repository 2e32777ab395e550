package fsm

import (
	"slices"
	"strconv"

	"dems"
	"dems/internal/feature"
	"dems/internal/seating"
)

// This file has the part of addEvent that changes an event's seating plan and blocked places.

// planFor returns the seating plan that next specifies, or nil if it specifies none. It updates the categories in next
// to match that plan. former is the event before command.
func (s *state) planFor(command *dems.Command, former *event, next *attributes) (*plan, dems.Code) {
	values, patch := next.values(), command.Patch
	p := s.findPlan(values.Plan)
	if values.Plan != "" && (p == nil || p.ID.City() != command.Event.ID.City) {
		return nil, dems.UnknownPlan
	}
	if p == nil && former.seating == nil {
		return nil, dems.OK
	}

	replaced := former.plan()
	if patch.Changes(dems.ParamCategories) {
		replaced = nil // the command lists the categories itself, so none is left over from the old plan
	}
	var fit bool
	values.Categories, fit = s.withCategoriesOf(p, replaced, values.Categories)
	if !fit {
		return nil, dems.UnknownCategory
	}
	if p == nil && !patch.Changes(dems.ParamBlocked) { // removing the plan removes its blocked places
		values.Blocked = ""
	}
	next.details = newDetails(values)
	return p, dems.OK
}

// withCategoriesOf returns categories without those of the previous plan, replaced, and with those of the new plan, p.
// Either plan may be nil. It reports false if there are too many categories.
//
// A category of p gets as many seats as it has places. From level 5 on, a lower limit in categories is kept.
func (s *state) withCategoriesOf(p, replaced *plan, categories dems.Categories) (dems.Categories, bool) {
	var text []byte
	add := func(name string, seats int) { text = append(text, name+"="+strconv.Itoa(seats)+","...) }

	for name, seats := range categories.All() {
		if !p.has(name) && !replaced.has(name) {
			add(name, int(seats))
		}
	}
	if p != nil && !p.has("") { // a plan without categories has one named "", which is not listed
		for _, c := range p.layout.Categories() {
			if s.hasPartySeating() {
				c.Places = c.Limited(categories.All(), replaced.layoutOrNil())
			}
			add(c.Name, c.Places)
		}
	}
	return dems.ParseCategories(string(text))
}

// seatingFor returns the seating that e would have with the plan p, which may be nil, and the places in blocked. If
// that is not allowed, it returns the reason and the names of the places at fault.
func (e *event) seatingFor(p *plan, blocked dems.PlaceList) (*eventSeating, dems.Code, []string) {
	if p == e.plan() && blocked == e.values().Blocked {
		return e.seating.copy(), dems.OK, nil
	}

	next := e.seating.copy()
	if p != e.plan() {
		var lacking []string
		next, lacking = e.moveInto(p)
		if len(lacking) > 0 || e.hasCountedSeatsOf(p) {
			return nil, dems.PlaceInUse, lacking
		}
	}

	if unknown := next.block(blocked); len(unknown) > 0 {
		return nil, dems.UnknownPlace, unknown
	}
	return next, dems.OK, nil
}

// hasCountedSeatsOf reports whether e has booked or held unnumbered seats that prevent a change to the plan p. If e has
// no plan, any seat does. Otherwise, only those in a category for which p has places do.
func (e *event) hasCountedSeatsOf(p *plan) bool {
	if e.seating == nil {
		return e.booked()+e.held() > 0
	}
	return slices.ContainsFunc(e.quotas, func(q quota) bool {
		return q.taken() > 0 && p.has(q.name) && !e.isNumbered(q.number)
	})
}

// moveInto returns a seating with the plan p in which all tickets and holds of e keep their places. If p lacks some of
// those places, it returns their names, and next is incomplete.
func (e *event) moveInto(p *plan) (next *eventSeating, lacking []string) {
	if p != nil {
		next = newEventSeating(p)
	}
	if e.seating == nil {
		return next, nil
	}

	for number, place := range e.seating.tickets.All() {
		same, others := p.sameAs(e.plan(), []seating.Place{seating.Place(place.Value())})
		lacking = append(lacking, others...)
		if len(lacking) == 0 {
			next.seatTicket(number, same[0])
		}
	}
	for number, places := range e.seating.holds.All() {
		same, others := p.sameAs(e.plan(), places)
		lacking = append(lacking, others...)
		if len(lacking) == 0 {
			next.seatHold(number, same)
		}
	}
	return next, lacking
}

// sameAs translates places from the plan other to p, by name and category. lacking has the names of those that p does
// not have. The receiver may be nil.
func (p *plan) sameAs(other *plan, places []seating.Place) (same []seating.Place, lacking []string) {
	if p == other {
		return places, nil
	}

	for _, place := range places {
		name := other.layout.Name(place)
		if found, exists := p.find(name, other.layout.CategoryOf(place)); exists {
			same = append(same, found)
		} else {
			lacking = append(lacking, name)
		}
	}
	return same, lacking
}

// block replaces the blocked places, or returns the first place or range that it cannot block. The receiver may be nil.
func (s *eventSeating) block(blocked dems.PlaceList) (unknown []string) {
	if s == nil {
		return slices.Collect(blocked.All())
	}

	places, unknown := s.plan.layout.ExpandAll(blocked.All())
	if unknown != nil {
		return unknown
	}

	// With nothing to block or unblock, the event continues to share the plan's empty hall.
	if len(places) > 0 || s.hall != s.plan.empty {
		s.openHall().SetBlocked(places)
	}
	return nil
}

// setSeating replaces the seating of an open event with one from seatingFor.
func (m *Machine) setSeating(state *cityState, e *event, next *eventSeating) {
	if next != nil && next.plan == e.plan() { // the taken places are the same, and so are their hashes
		e.seating = next
		return
	}

	if next != e.seating {
		m.planChanges++
		if feature.Has(m.Level(), feature.SplitParties) {
			e.scheduleVersion = m.index
		}
	}
	state.sum.removeSum(e.placesSum(nil))
	e.seating = next
	state.sum.addSum(e.placesSum(nil))
}

// atFault returns the first dems.MaxSeats of names, for the result of a rejected command.
func atFault(names []string) dems.PlaceList {
	return dems.NewPlaceList(names[:min(len(names), dems.MaxSeats)]...)
}
