// Package ending decides when an event ends, at each feature level. Replaying old entries and raising the level need it.
// Other code uses dems.LocalEndOf and dems.LastDayOf, which have the current rule.
//
// The state machine uses the package, so it reads no clock and no time zone database. It starts no goroutine.
package ending

import (
	"cmp"
	"time"

	"dems"
	"dems/internal/feature"
)

const minutesPerDay = 24 * 60

// Rule is the way in which a feature level finds the end of an event. The zero Rule is that of the levels without
// feature.OneEnd. Its methods accept nil details.
type Rule struct{ hasOneEnd bool }

// RuleAt returns the rule of a feature level.
func RuleAt[L ~uint8](level L) Rule { return Rule{feature.Has(level, feature.OneEnd)} }

// LocalEnd is like dems.LocalEndOf, but follows the rule.
func (r Rule) LocalEnd(id dems.EventID, details *dems.Details) time.Time {
	if r.hasOneEnd {
		return dems.LocalEndOf(id, details)
	}

	last, minutes := id.Date, minutesPerDay
	if details != nil {
		last = cmp.Or(details.EndDate, id.Date, details.Date)
	}

	if details != nil && details.StartTime != 0 && details.EndTime != 0 {
		minutes = int(details.EndTime - dems.NewTimeOfDay(0, 0))
		if details.EndTime <= details.StartTime { // even if the event began on an earlier day
			minutes += minutesPerDay
		}
	}
	return localTime(last, minutes)
}

// LastDay is like dems.LastDayOf, but follows the rule. Without feature.OneEnd, the last day is the endDate if there is
// one. Otherwise, only an event with a custom ID can last into the next day.
func (r Rule) LastDay(id dems.EventID, details *dems.Details) dems.Date {
	if r.hasOneEnd {
		return dems.LastDayOf(id, details)
	}

	first := dems.StartOf(id, details).Date
	if details == nil {
		return first
	}

	afterMidnight := details.EndTime > dems.NewTimeOfDay(0, 0) && details.EndTime < details.StartTime
	switch {
	case details.EndDate != dems.Date{}:
		return details.EndDate
	case id.IsOwn() && afterMidnight:
		return dayAfter(first)
	}
	return first
}

// dayAfter returns the day after date, which must be valid. It returns the last possible date, 2099-12-31, unchanged.
func dayAfter(date dems.Date) dems.Date {
	year, month, day := localTime(date, minutesPerDay).Date()
	if year > 2099 {
		return date
	}
	return dems.Date{Year: uint8(year - 2000), Month: uint8(month), Day: uint8(day)}
}

// OverAt returns the moment from which an event is over. That is 12:00 UTC on the day after its last day, when that day
// has ended in every time zone.
func (r Rule) OverAt(id dems.EventID, details *dems.Details) time.Time {
	return localTime(r.LastDay(id, details), minutesPerDay+12*60)
}

// IsOver reports whether an event is over at the time now.
func (r Rule) IsOver(id dems.EventID, details *dems.Details, now time.Time) bool {
	return !now.Before(r.OverAt(id, details))
}

func localTime(day dems.Date, minutes int) time.Time {
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day), 0, minutes, 0, 0, time.UTC)
}
