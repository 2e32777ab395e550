// Package ending decides when an event ends, at each feature level. Closing sales, being over, archiving, listings by
// date and calendar files all depend on it. The console has the same rule in common/dates.js.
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

// endOf returns the end of an event as a day, and the minutes from the beginning of that day. It is the only definition
// of the end from feature.OneEnd on.
func endOf(id dems.EventID, details *dems.Details) (day dems.Date, minutes int) {
	if details == nil {
		return id.Date, minutesPerDay
	}

	first := cmp.Or(id.Date, details.Date)
	day = cmp.Or(details.EndDate, first)
	if details.StartTime == 0 || details.EndTime == 0 {
		return day, minutesPerDay
	}

	hour, minute := details.EndTime.Clock()
	minutes = hour*60 + minute
	if day == first && details.EndTime <= details.StartTime { // otherwise the event would not end after it starts
		minutes += minutesPerDay
	}
	return day, minutes
}

// LocalEnd returns what the clocks in an event's city show when the event ends, as a time in UTC.
func (r Rule) LocalEnd(id dems.EventID, details *dems.Details) time.Time {
	if !r.hasOneEnd {
		return dems.LocalEndOf(id, details)
	}
	return localTime(endOf(id, details))
}

// LastDay returns the last day on which an event takes place, which can be the first day of 2100. It returns the zero
// Date if the event has no date.
func (r Rule) LastDay(id dems.EventID, details *dems.Details) dems.Date {
	if !r.hasOneEnd {
		return dems.LastDayOf(id, details)
	}

	// The event's last minute decides, so an event that ends at 00:00 has no part of the day that then begins.
	day, minutes := endOf(id, details)
	lastMinute := minutes - 1
	if isSameDay := lastMinute >= 0 && lastMinute < minutesPerDay; isSameDay || day == (dems.Date{}) {
		return day
	}

	year, month, dayOfMonth := localTime(day, lastMinute).Date()
	return dems.Date{Year: uint8(year - 2000), Month: uint8(month), Day: uint8(dayOfMonth)}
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
