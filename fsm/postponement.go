package fsm

import (
	"cmp"
	"time"

	"dems"
	"dems/internal/feature"
)

// moveCloses moves the end of sales in next as far as command moves the start of former. It returns the patch that has the
// same effect explicitly, or nil if the end of sales stays. It changes only next.
func (s *state) moveCloses(command *dems.Command, former *event, next *attributes) (*dems.Patch, dems.Code) {
	// Sales that have closed stay closed: the manager may have stopped them on purpose.
	closes, isSet := former.closes()
	isAhead := isSet && closes > s.now.atLeast
	if !isAhead || command.Patch.Changes(dems.ParamCloses) || !feature.Has(s.Level(), feature.MovingCloses) {
		return nil, dems.OK
	}

	values := next.values()
	shift := startShift(command.Event.ID, former.values(), values)
	if shift == 0 {
		return nil, dems.OK
	}

	values.Closes = s.catalogue.shifted(values.Closes, command.Event.ID.City, shift)
	isPast := milliseconds(values.Closes) <= s.now.atLeast
	if isPast || !values.Opens.Before(values.Closes) || values.Closes.Year() > 9999 {
		return nil, dems.ClosesCannotMove
	}

	next.details = newDetails(values)
	return command.Patch.WithCloses(values.Closes), dems.OK
}

// startShift returns how far the start of the event id moves on the clocks of its city, if its details change from before
// to after. Adding or clearing the start time moves nothing, because an event without one doesn't begin at midnight.
func startShift(id dems.EventID, before, after dems.Details) time.Duration {
	from, to := cmp.Or(id.Date, before.Date), cmp.Or(id.Date, after.Date)
	if !to.Valid() { // attributes.check rejects that
		return 0
	}

	shift := midnightOf(to).Sub(midnightOf(from))
	if before.StartTime != 0 && after.StartTime != 0 {
		shift += time.Duration(int(after.StartTime)-int(before.StartTime)) * time.Minute
	}
	return shift
}

func midnightOf(day dems.Date) time.Time {
	return time.Date(2000+int(day.Year), time.Month(day.Month), int(day.Day), 0, 0, 0, 0, time.UTC)
}

// shifted returns the moment at which the clocks of city show shift more than at moment. So sales that close at the start
// still do after a move from winter to summer. Without the offsets of the city's time zone, its clocks never change.
func (c *catalogue) shifted(moment time.Time, city dems.City, shift time.Duration) time.Time {
	offsets, _ := c.offsetsIn(city)
	if len(offsets.Periods) == 0 {
		return moment.Add(shift)
	}

	minute := moment.Unix() / 60
	local := minute + offsets.OffsetAt(minute) + int64(shift/time.Minute)
	return moment.Add(time.Duration(offsets.MomentOf(local)-minute) * time.Minute)
}
