package model

import (
	"slices"

	"dems"
	"dems/internal/feature"
)

// Level returns the feature level that Raised last set, or 0.
func (s State) Level() uint8 { return s.level }

func (s State) has(f feature.Feature) bool { return feature.Has(s.level, f) }

// Raised returns the state after a raise to a level. Revisions begin at 1.
func (s State) Raised(level uint8) State {
	if s.observer != nil && feature.Begins(s.level, level, feature.BoxOffice) {
		for _, e := range s.events {
			first := *e
			first.revision, s.observer.eventRevision = revision{last: 1}, 1
			s = s.with(first)
		}
	}
	if feature.Begins(s.level, level, feature.Tickets) {
		for _, o := range s.orders {
			first := *o
			first.revision = revision{last: 1}
			s = s.withOrder(first)
		}
	}

	s.level = level
	return s
}

// IsPlain reports whether op is certain to behave the same on s at every feature level. The linearizability check then
// need not try the other levels, which saves half of its work.
func (s State) IsPlain(op dems.Op) bool {
	hasMore := func(e *event) bool { return e.details != nil || slices.ContainsFunc(e.bookings, ticket.isCheckedIn) }

	switch op {
	case dems.GetEvent, dems.ListEventAvailability, dems.ListWaitlist:
		return true
	case dems.GetBookingSchedule:
		return len(s.plans) == 0
	case dems.AddEvent:
		return s.Waiting() == 0 && len(s.plans) == 0
	case dems.BookEvent, dems.CancelEvent, dems.SwapEvent:
		return len(s.orders) == 0 && !slices.ContainsFunc(s.events, hasMore)
	}
	return false
}
