package model

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/feature"
)

// settings are those of the cluster. The zero value is the default.
type settings struct {
	isNamed      bool
	monthlyLimit int // math.MaxInt for none

	closesWhenOver, closesAtEnd, offlineDoors bool

	keepsCustomOpen bool // closeCustomWhenOver has been turned off
}

// WithSettings returns the state in which an operator has set the settings.
func (s State) WithSettings(named *dems.Settings) State {
	s.settings = settings{
		isNamed: true, monthlyLimit: *cmp.Or(named.MonthlyLimit, new(math.MaxInt)),
		closesWhenOver: *cmp.Or(named.CloseWhenOver, &s.settings.closesWhenOver),
		closesAtEnd:    *cmp.Or(named.CloseAtEnd, &s.settings.closesAtEnd),
		offlineDoors:   *cmp.Or(named.OfflineDoors, &s.settings.offlineDoors),

		keepsCustomOpen: !*cmp.Or(named.CloseCustomWhenOver, new(!s.settings.keepsCustomOpen)),
	}
	return s
}

// HasSettings reports whether WithSettings has been called.
func (s State) HasSettings() bool { return s.settings.isNamed }

func (s settings) limit() int {
	if !s.isNamed {
		return 3
	}
	return s.monthlyLimit
}

func (e *event) isOwn() bool { return e.key.ID.Name != "" }

// date returns the first day of the event, or the zero Date if it has none.
func (e *event) date() dems.Date {
	if e.isOwn() && e.details != nil {
		return e.details.Date
	}
	return e.key.ID.Date
}

// dayNumber returns a number that sorts as dates do, and is 0 for none.
func dayNumber(d dems.Date) int { return 10_000*int(d.Year) + 100*int(d.Month) + int(d.Day) }

// isMisdated reports whether the event has no date, or ends before it.
func (e *event) isMisdated() bool {
	first, last := dayNumber(e.date()), dayNumber(valueOf(e.details).EndDate)
	return first == 0 || last != 0 && last < first
}

// isOver reports whether the day of the event's last minute has ended in the westernmost time zone, 12 hours behind UTC.
func (s State) isOver(e *event) bool {
	if !s.has(feature.OneEnd) {
		return e.isOverByDates(s.now)
	}

	const day = 24 * time.Hour
	midnightAfter := s.wallEnd(e).Add(day - time.Minute).Truncate(day)
	return s.now >= instantOf(midnightAfter.Add(12*time.Hour))
}

// isOverByDates is isOver below level 9: it is noon in UTC on the day after the event's last one, or later. An event with
// a custom ID and without an endDate lasts into the next day if it ends after midnight.
func (e *event) isOverByDates(now instant) bool {
	d, daysAfter := valueOf(e.details), 1
	last := cmp.Or(d.EndDate, e.date())
	endsAfterMidnight := d.EndTime > dems.NewTimeOfDay(0, 0) && d.EndTime < d.StartTime
	if e.isOwn() && endsAfterMidnight && d.EndDate == (dems.Date{}) {
		daysAfter++
	}
	return now >= instantOf(time.Date(2000+int(last.Year), time.Month(last.Month), int(last.Day)+daysAfter, 12, 0, 0, 0, time.UTC))
}

// hasEnded reports whether a setting has closed the sales of e.
func (s State) hasEnded(e *event) bool {
	closesCustom := s.has(feature.CustomClosing) && !s.settings.keepsCustomOpen
	closesWhenOver := s.settings.closesWhenOver || closesCustom && e.isOwn()
	return closesWhenOver && s.isOver(e) || s.settings.closesAtEnd && s.hasFinished(e)
}

// IsOffered reports whether an event is among those that are listed as on sale at a time.
func (s State) IsOffered(key dems.EventKey, now time.Time) bool {
	s, e := s.at(now), s.find(key)
	return s.isOnSale(e) && !s.isOver(e)
}

// start returns the slot and the start time that count for the order. A short ID has no start time.
func (e *event) start() (dems.Slot, dems.TimeOfDay) {
	if !e.isOwn() {
		return e.key.ID.Slot, 0
	}

	start := valueOf(e.details).StartTime
	switch {
	case start < dems.NewTimeOfDay(12, 0):
		return dems.Morning, start
	case start < dems.NewTimeOfDay(17, 0):
		return dems.Afternoon, start
	}
	return dems.Evening, start
}

// compareEvents orders events by date, slot, start time, city, type and ID. Custom types follow the three built-in
// ones.
func compareEvents(a, b *event) int {
	slotA, startA := a.start()
	slotB, startB := b.start()

	return cmp.Or(
		cmp.Compare(dayNumber(a.date()), dayNumber(b.date())), cmp.Compare(slotA, slotB), cmp.Compare(startA, startB),
		slices.Compare(a.key.ID.City[:], b.key.ID.City[:]),
		cmp.Compare(a.key.Type, b.key.Type), strings.Compare(a.key.TypeName, b.key.TypeName),
		strings.Compare(a.key.ID.Name, b.key.ID.Name),
	)
}

func sameType(a, b dems.EventKey) bool { return a.Type == b.Type && a.TypeName == b.TypeName }

// replaces reports whether the removal c may move bookings from removed to e. If c specifies a target, only that
// qualifies. Otherwise e must be a later event of the same type and city that is on sale. It also needs a short ID if
// removed has one, and otherwise the same title. From level 4 on, that title must not be empty, and a paid event never
// replaces a free one.
func (s State) replaces(e, removed *event, c *dems.Command) bool {
	if c.To != (dems.EventKey{}) {
		return e.key == c.To
	}

	isUntitled, isDearer := removed.isOwn() && valueOf(removed.details).Title == "", e.isPaid() && !removed.isPaid()
	if isRuledOut := isUntitled || isDearer; isRuledOut && s.has(feature.Tickets) {
		return false
	}

	isAlike := !e.isOwn()
	if removed.isOwn() {
		isAlike = valueOf(e.details).Title == valueOf(removed.details).Title
	}

	isBeside := sameType(e.key, removed.key) && e.key.ID.City == removed.key.ID.City
	return isAlike && isBeside && compareEvents(e, removed) > 0 && s.isOnSale(e)
}
