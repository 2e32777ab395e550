package fsm

import (
	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// From level 7 on, an event is over after its last day. That is not stored: it follows from the event's dates and the
// confirmed time, so a new date or a corrected clock can make an event current again.

// beginSeasons prepares the state for level 7. The settings, guest lists and previews show more from now on, so they get
// new versions.
func (m *Machine) beginSeasons() {
	m.changeCatalogue(func(c *catalogue) { c.settings.CloseWhenOver = new(false) })
	m.touchCodes()
}

// firstDayNotOver returns the day that divides the events at the time t: those whose last day is earlier are over.
func (t confirmedTime) firstDayNotOver() dayNumber {
	return dayOf(dems.FirstDayNotOver(instant(t.atLeast)))
}

func (s *state) isOver(e *event) bool { return e.lastDay(s.endRule()) < s.now.firstDayNotOver() }

// isClosedBySetting reports whether closeWhenOver, closeCustomWhenOver or closeAtEnd has ended the sales of e.
func (s *state) isClosedBySetting(e *event) bool {
	return s.catalogue.settings.ClosesEventWhenOver(e.key.ID) && s.isOver(e) || s.isClosedAtEnd(e)
}

// closesBySetting reports whether isClosedBySetting can hold for any event.
func (s *state) closesBySetting() bool {
	settings := &s.catalogue.settings
	return settings.ClosesWhenOver() || settings.ClosesAtEnd() || settings.ClosesCustomWhenOver() && s.hasCustomEvents()
}

// hasCustomEvents reports whether any event has a custom ID. Without one, the default settings need no time, so the
// cluster sells whatever its clocks show.
func (s *state) hasCustomEvents() bool {
	for i := range s.states {
		for _, index := range s.states[i].eventIndexes {
			if index.counts[allList(true).kind()] > 0 {
				return true
			}
		}
	}
	return false
}

// isOnSale reports whether e is inside its sales window, and no setting has closed its sales.
func (s *state) isOnSale(e *event) bool { return !s.isClosedBySetting(e) && e.onSale(s.now.atLeast) }

// isOffered reports whether e is listed as on sale. One that is over never is, whatever the settings say.
func (s *state) isOffered(e *event) bool {
	return e.onSale(s.now.atLeast) && !s.isOver(e) && !s.isClosedAtEnd(e)
}

// isWaitlistPaused reports whether the waiting list of e must not be served, because a setting has closed its sales.
// After a change of the settings or time zones, which may have reopened them, the list stays paused until the next
// entry with a time stamp (see awaitsTime). The previous settings are no longer known then, so that applies to every
// event that they could have closed.
func (s *state) isWaitlistPaused(e *event) bool {
	return s.isClosedBySetting(e) || s.awaitsTime(s.now) && (s.isOver(e) || s.hasEndedSomewhere(e))
}

// awaitsTime reports whether the catalogue, which includes the settings and time zones, has changed since the entry that
// confirmed the time given as last. If so, paused waiting lists stay paused until the next confirmed time. The entry with
// an operator's change has no time stamp, so an offer made in that entry would count from an old time, and could already
// have expired.
func (s *state) awaitsTime(last confirmedTime) bool {
	return last.version < s.catalogue.version && feature.Has(s.Level(), feature.Seasons)
}

// resumedWaitlists returns the events whose lists were paused at the time before, and can be served now. It visits
// every event, but only after a change of the catalogue or a correction of the clocks.
func (m *Machine) resumedWaitlists(before confirmedTime) (events []*event) {
	wentBack := m.now.atLeast < before.atLeast && m.closesBySetting()
	if !wentBack && !m.awaitsTime(before) {
		return nil
	}

	for _, e := range m.events.All() {
		if m.canServeWaitlist(e) {
			events = append(events, e)
		}
	}
	return events
}

// IsOutdated reports whether a TimeEntry with the stamp now is needed although nothing is due. It is needed if
// firstDayNotOver would change, if closeAtEnd would close an event's sales, if the clocks were set back, if waiting
// lists may be paused until the next confirmed time (see awaitsTime), or to sweep the cutoffs of sign-in proofs. So an idle
// cluster has one such entry a day, a few after a sign-in, and with closeAtEnd one for each moment at which events end.
func (m *Machine) IsOutdated(now cluster.Time) bool {
	next := m.now.after(now)
	if m.sweepsCutoffs(m.now, next) {
		return true
	}
	if !feature.Has(m.Level(), feature.Seasons) || m.events.Len() == 0 {
		return false
	}

	isOtherDay := next.firstDayNotOver() != m.now.firstDayNotOver()
	listsAwaitTime := m.timers.lists > 0 && m.awaitsTime(m.now)
	return isOtherDay || next.atLeast < m.now.atLeast || listsAwaitTime || m.anyClosesBetween(m.now, next)
}

// needsDay reports whether the leader must stamp batches with the time, so that the state knows which events are over.
// If a setting closes sales, any command may depend on that. Otherwise, the occasional entries that IsOutdated asks for
// are enough. But it asks for none while there are no events, so the batch that adds the first event has to bring the
// time.
func (m *Machine) needsDay() bool {
	isFirst := m.events.Len() == 0 && feature.Has(m.Level(), feature.Seasons)
	return isFirst || m.closesBySetting()
}
