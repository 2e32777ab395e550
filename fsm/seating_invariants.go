package fsm

import (
	"slices"

	"dems/internal/seating"
)

// checkSeating checks that each event has the house of its plan.
func (m *Machine) checkSeating() error {
	for _, e := range m.events.All() {
		values := e.values()
		if e.house == nil && values.Plan == "" && values.Blocked == "" {
			continue
		}

		p := m.findPlan(values.Plan)
		if p == nil || p != e.plan() || p.ID.City() != e.key.ID.City {
			return broken("%s lacks its plan %q", e.key, values.Plan)
		}
		if merged, _ := m.withCategoriesOf(p, nil, values.Categories); merged != values.Categories {
			return broken("%s lacks the categories of its plan", e.key)
		}
		if err := m.checkHouse(e); err != nil {
			return err
		}
	}
	return nil
}

// checkHouse seats everybody anew: each numbered seat has a place of its category, and no place is taken twice.
func (m *Machine) checkHouse(e *event) error {
	anew := newHouse(e.plan())
	if unknown := anew.block(e.values().Blocked); unknown != nil {
		return broken("%s blocks %q, which its plan lacks", e.key, unknown)
	}

	lots := m.lots(e)
	for _, h := range e.holds.All() {
		lots = append(lots, h.lot(e))
	}

	layout, records := e.plan().layout, 0
	for i := range lots {
		m.pace.count()
		l := &lots[i]
		if !e.isNumbered(l.category) {
			continue
		}

		isWrong := func(p seating.Place) bool {
			return int(p) >= layout.Len() || layout.CategoryOf(p) != e.quota(l.category).name
		}
		places := l.places()
		if len(places) != int(l.size()) || slices.ContainsFunc(places, isWrong) {
			return broken("a seat of %s has no place of its category", e.key)
		}
		if !anew.openHall().Take(places...) {
			return broken("a place of %s is taken twice: %q", e.key, l.placeNames())
		}
		records += max(len(l.tickets), 1)
	}

	if records != e.house.tickets.Len()+e.house.holds.Len() || !anew.hall.Equal(e.house.hall) {
		return broken("the places of %s are not those of its seats", e.key)
	}
	return nil
}
