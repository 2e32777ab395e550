package fsm

import (
	"slices"

	"dems/internal/seating"
)

// checkSeating checks that each event has the seating of its plan.
func (m *Machine) checkSeating() error {
	for _, e := range m.events.All() {
		values := e.values()
		if e.seating == nil && values.Plan == "" && values.Blocked == "" {
			continue
		}

		p := m.findPlan(values.Plan)
		if p == nil || p != e.plan() || p.ID.City() != e.key.ID.City {
			return broken("%s lacks its plan %q", e.key, values.Plan)
		}
		if merged, _ := m.withCategoriesOf(p, nil, values.Categories); merged != values.Categories {
			return broken("%s lacks the categories of its plan", e.key)
		}
		if err := m.checkEventSeating(e); err != nil {
			return err
		}
	}
	return nil
}

// checkEventSeating rebuilds the hall of e, and compares the two. Each numbered seat must have a place in its category,
// and no place may be taken twice.
func (m *Machine) checkEventSeating(e *event) error {
	anew := newEventSeating(e.plan())
	if unknown := anew.block(e.values().Blocked); unknown != nil {
		return broken("%s blocks %q, which its plan lacks", e.key, unknown)
	}

	groups := m.groups(e)
	for _, h := range e.holds.All() {
		groups = append(groups, h.group(e))
	}

	layout, records := e.plan().layout, 0
	for i := range groups {
		m.pace.count()
		g := &groups[i]
		if !e.isNumbered(g.category) {
			continue
		}

		isWrong := func(p seating.Place) bool {
			return int(p) >= layout.Len() || layout.CategoryOf(p) != e.quota(g.category).name
		}
		places := g.places()
		if len(places) != int(g.size()) || slices.ContainsFunc(places, isWrong) {
			return broken("a seat of %s has no place of its category", e.key)
		}
		if !anew.openHall().Take(places...) {
			return broken("a place of %s is taken twice: %q", e.key, g.placeNames())
		}
		records += max(len(g.tickets), 1) // one for each ticket, or one for a whole hold
	}

	if records != e.seating.tickets.Len()+e.seating.holds.Len() || !anew.hall.Equal(e.seating.hall) {
		return broken("the places of %s are not those of its seats", e.key)
	}
	return nil
}
