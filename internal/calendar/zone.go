package calendar

import (
	"fmt"
	"time"

	ics "github.com/arran4/golang-ical"

	"dems/internal/program/zone"
)

// span is an interval of local time, stored as if it were UTC.
type span struct{ first, last time.Time }

// widen returns the smallest span that contains both s and other. If s is zero, that is other.
func (s span) widen(other span) span {
	if s.first.IsZero() || other.first.Before(s.first) {
		s.first = other.first
	}
	if other.last.After(s.last) {
		s.last = other.last
	}
	return s
}

// addZone adds the definition of the time zone name to calendar, covering the span used. It omits a zone that is not in
// the tz database here, because most calendar applications know zones by name.
func addZone(calendar *ics.Calendar, name string, used span) {
	location, err := zone.Load(name)
	if err != nil {
		return
	}

	const margin = 24 * time.Hour // used is in local time, and this exceeds any UTC offset
	component, at := calendar.AddTimezone(name), used.first.Add(-margin).In(location)
	_, offset := at.Zone()
	addObservance(component, at, offset)

	for at = nextBound(at); !at.IsZero() && at.Before(used.last.Add(margin)); at = nextBound(at) {
		if _, next := at.Zone(); next != offset {
			addObservance(component, at, offset)
			offset = next
		}
	}
}

// nextBound returns the next time at which the offset may change, or the zero time if there is none.
func nextBound(at time.Time) time.Time {
	_, end := at.ZoneBounds()
	if !end.IsZero() && !end.After(at) { // on the last day of a leap year, ZoneBounds can fail to advance
		return at.Add(24 * time.Hour)
	}
	return end
}

// addObservance adds a transition to zone: at the time from, the UTC offset changes from offsetBefore to that of from.
func addObservance(zone *ics.VTimezone, from time.Time, offsetBefore int) {
	name, offset := from.Zone()

	var rule ics.ComponentBase
	rule.SetProperty(ics.ComponentPropertyDtStart, from.In(time.FixedZone("", offsetBefore)).Format(localTime))
	rule.SetProperty(ics.ComponentProperty(ics.PropertyTzoffsetfrom), offsetText(offsetBefore))
	rule.SetProperty(ics.ComponentProperty(ics.PropertyTzoffsetto), offsetText(offset))
	rule.SetProperty(ics.ComponentProperty(ics.PropertyTzname), name)

	if from.IsDST() {
		zone.Components = append(zone.Components, &ics.Daylight{ComponentBase: rule})
	} else {
		zone.Components = append(zone.Components, &ics.Standard{ComponentBase: rule})
	}
}

// offsetText returns seconds east of UTC as in -0500.
func offsetText(seconds int) string {
	sign := '+'
	if seconds < 0 {
		sign, seconds = '-', -seconds
	}
	return fmt.Sprintf("%c%02d%02d", sign, seconds/3600, seconds/60%60)
}
