package dems

import (
	"cmp"
	"time"
)

// ClosingShift returns how far the end of sales of the event id moves on the clocks of its city, if its details change from
// before to after. earliest and latest bound what those clocks show at that end of sales, as times in UTC. They differ only
// if the city's time zone is unknown. fits is false if sales could then close after the event has ended, or if the shift
// depends on the zone. The state machine's results depend on this, so another rule needs a new feature level.
func ClosingShift(id EventID, before, after *Details, earliest, latest time.Time) (shift time.Duration, fits bool) {
	// A later time can only change from following the start to following the end, so the bounds decide for all times between.
	shift, fits = closingShiftAt(id, before, after, earliest)
	latestShift, latestFits := closingShiftAt(id, before, after, latest)
	return shift, fits && latestFits && shift == latestShift
}

func closingShiftAt(id EventID, before, after *Details, closes time.Time) (shift time.Duration, fits bool) {
	shift = startShift(id, before, after)
	hour, minute := 0, 0
	if before.StartTime != 0 {
		hour, minute = before.StartTime.Clock()
	}
	start := localTime(cmp.Or(id.Date, before.Date), hour*60+minute)
	if shift == 0 || !closes.After(start) {
		return shift, true
	}

	// Sales that last until shortly before the end are meant to do so, even if the event gets longer or shorter.
	formerEnd, end := LocalEndOf(id, before), LocalEndOf(id, after)
	if before.statesEnd() && closes.Sub(start) > formerEnd.Sub(closes) {
		return end.Sub(formerEnd), true
	}
	return shift, !after.statesEnd() || !closes.Add(shift).After(end)
}

// statesEnd reports whether d says when its event ends. Otherwise, DEMS only assumes that it ends with its day.
func (d *Details) statesEnd() bool {
	return d.EndDate != (Date{}) || d.StartTime != 0 && d.EndTime != 0
}

// startShift returns how far the start moves. Adding or clearing the start time moves nothing, because an event without
// one doesn't begin at midnight. Neither does clearing the date, which is rejected.
func startShift(id EventID, before, after *Details) time.Duration {
	from, to := cmp.Or(id.Date, before.Date), cmp.Or(id.Date, after.Date)
	if !to.Valid() {
		return 0
	}

	minutes := 0
	if before.StartTime != 0 && after.StartTime != 0 {
		minutes = int(after.StartTime) - int(before.StartTime)
	}
	return localTime(to, minutes).Sub(localTime(from, 0))
}
