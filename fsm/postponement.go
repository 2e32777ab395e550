package fsm

import (
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// moveCloses moves the end of sales in next if command moves the start of former; see dems.ClosingShift. It returns the
// patch that has the same effect explicitly, or nil if the end of sales stays. It changes only next.
func (s *state) moveCloses(command *dems.Command, former *event, next *attributes) (*dems.Patch, dems.Code) {
	// Sales that have closed stay closed: the manager may have stopped them on purpose.
	closes, isSet := former.closes()
	isAhead := isSet && closes > s.now.atLeast
	if !isAhead || command.Patch.Changes(dems.ParamCloses) || !feature.Has(s.Level(), feature.MovingCloses) {
		return nil, dems.OK
	}

	before, values := former.values(), next.values()
	offsets, _ := s.catalogue.offsetsIn(command.Event.ID.City)
	earliest, latest := onClocks(values.Closes, offsets)
	shift, fits := dems.ClosingShift(command.Event.ID, &before, &values, earliest, latest)
	if shift == 0 {
		return nil, dems.OK
	}

	values.Closes = whenClocksShow(earliest.Add(shift), offsets)
	isPast := milliseconds(values.Closes) <= s.now.atLeast
	if !fits || isPast || !values.Opens.Before(values.Closes) || values.Closes.Year() > 9999 {
		// The former end of sales is not what the request means, so next must not count as invalid because of it.
		values.Closes = time.Time{}
		next.details = newDetails(values)
		return nil, dems.ClosesCannotMove
	}

	next.details = newDetails(values)
	return command.Patch.WithCloses(values.Closes), dems.OK
}

// onClocks returns the earliest and the latest time that the clocks of a time zone can show at moment, as times in UTC. They
// differ only without offsets. Sales move on those clocks, so that sales that close at the start still do after a move from
// winter to summer.
func onClocks(moment time.Time, offsets cluster.ZoneOffsets) (earliest, latest time.Time) {
	if len(offsets.Periods) == 0 {
		return moment.Add(cluster.MinOffset * time.Minute), moment.Add(cluster.MaxOffset * time.Minute)
	}
	local := moment.Add(time.Duration(offsets.OffsetAt(moment.Unix()/60)) * time.Minute)
	return local, local
}

// whenClocksShow returns the moment for which onClocks returns local as the earliest time.
func whenClocksShow(local time.Time, offsets cluster.ZoneOffsets) time.Time {
	minute := local.Unix() / 60
	return local.Add(time.Duration(offsets.MomentOf(minute)-minute) * time.Minute)
}
