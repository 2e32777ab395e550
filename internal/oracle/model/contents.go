package model

import (
	"cmp"
	"maps"
	"slices"

	"dems"
	"dems/internal/oracle/naive"
)

// Contents is all that a state has, in the types of responses.
type Contents struct {
	Events  []dems.EventView // in chronological order
	Tickets []dems.Ticket    // by event, oldest first
	Holds   []dems.Hold      // oldest first
	Waits   []dems.Wait      // by event and position
	Orders  []dems.Order
	Plans   []*dems.Plan // by ID
}

// Contents returns everything in s, which must have an observer.
func (s State) Contents() Contents {
	all, holds := Contents{Plans: s.plans}, make(map[uint64]dems.Hold)
	for _, e := range s.events {
		all.Events = append(all.Events, e.view())
		for _, t := range e.bookings {
			all.Tickets = append(all.Tickets, t.answer(e.key, dems.NoOutcome).Tickets...)
		}
		for _, h := range e.holds {
			holds[h.number] = s.shownHold(h, e.key)
		}
		for _, p := range e.waits {
			all.Waits = append(all.Waits, e.waitOf(p.customer))
		}
	}

	for _, number := range slices.Sorted(maps.Keys(holds)) {
		all.Holds = append(all.Holds, holds[number])
	}
	for _, o := range s.orders {
		all.Orders = append(all.Orders, *s.shownOrder(o))
	}
	return all
}

// Hall returns the numbered seats of the event key, or an empty Hall if the event does not exist.
func (s State) Hall(key dems.EventKey) naive.Hall { return cmp.Or(s.find(key), &event{}).hall() }

// Compare orders events chronologically.
func Compare(a, b dems.EventView) int {
	return compareEvents(&event{key: a.Key, details: a.Details}, &event{key: b.Key, details: b.Details})
}
