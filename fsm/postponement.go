package fsm

import (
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
	shift := dems.StartShift(command.Event.ID, former.values(), values)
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
