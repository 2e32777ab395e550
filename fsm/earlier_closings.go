package fsm

import (
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/ending"
	"dems/internal/feature"
)

// EarlierClosing is an event whose sales close earlier after a raise, because the higher level ends it a day earlier.
type EarlierClosing struct {
	Event         dems.EventKey
	Title         string
	LocalEnd      time.Time // what the clocks in its city show when it ends after the raise
	Before, After time.Time // when its sales close without the raise, and with it
}

// EarlierClosings returns the events whose sales have not closed at now, and would close earlier at the level to. It
// changes nothing.
func (s *state) EarlierClosings(to cluster.Level, now time.Time) []EarlierClosing {
	present, next := s.endRule(), ending.RuleAt(to)
	if present == next {
		return nil
	}

	var closings []EarlierClosing
	for _, e := range s.allEvents() {
		before, after := s.closingOf(e, present), s.closingOf(e, next)
		if after.Before(before) && now.Before(before) {
			closings = append(closings, EarlierClosing{
				Event: e.key, Title: e.title(), LocalEnd: next.LocalEnd(e.key.ID, e.shown()), Before: before, After: after,
			})
		}
	}
	return closings
}

// ClosedAsOver returns the events that are over at now and still on sale, and whose sales a raise to the level to closes.
// It changes nothing.
func (s *state) ClosedAsOver(to cluster.Level, now time.Time) (events []dems.EventKey) {
	if !feature.Begins(s.Level(), to, feature.CustomClosing) {
		return nil
	}

	rule := ending.RuleAt(to)
	for _, e := range s.allEvents() {
		closing := s.closingOf(e, s.endRule())
		isOpen := closing.IsZero() || now.Before(closing)
		if isOpen && e.key.ID.IsOwn() && rule.IsOver(e.key.ID, e.shown(), now) {
			events = append(events, e.key)
		}
	}
	return events
}

// closingOf returns when the sales of e close under rule, or the zero Time if they never do.
func (s *state) closingOf(e *event, rule ending.Rule) (closing time.Time) {
	settings := &s.catalogue.settings
	if own, hasOwn := e.closes(); hasOwn {
		closing = time.UnixMilli(int64(own)).UTC()
	} else if end, hasZone := s.catalogue.endOf(e, rule); hasZone && settings.ClosesAtEnd() {
		closing = time.Unix(end*60, 0).UTC()
	}

	if over := rule.OverAt(e.key.ID, e.shown()); settings.ClosesEventWhenOver(e.key.ID) && (closing.IsZero() || over.Before(closing)) {
		return over
	}
	return closing
}
