package quorum

import (
	"slices"
	"time"

	"dems/cluster"
)

// ConfirmTime returns an interval that contains the true time, even if a minority of the voters has wrong clocks.
// clocks has a reading from each voter that responded. Each is an interval, because the response took time to arrive.
// voters is the number of all voters, and ok is false if fewer than a majority were read.
//
// Any majority includes at least one correct clock. So the true time is no earlier than the latest time that a majority
// of the clocks has certainly reached, and no later than the earliest time that a majority has certainly not passed.
func ConfirmTime(clocks []cluster.Time, voters int) (confirmed cluster.Time, ok bool) {
	majority := Majority(voters)
	if len(clocks) < majority {
		return cluster.Time{}, false
	}

	lower := make([]time.Time, len(clocks))
	upper := make([]time.Time, len(clocks))
	for i, clock := range clocks {
		lower[i] = clock.AtLeast
		upper[i] = clock.AtMost
	}
	slices.SortFunc(lower, time.Time.Compare)
	slices.SortFunc(upper, time.Time.Compare)

	// Log entries store whole milliseconds. Round outwards, so that the interval still contains the true time.
	return cluster.Time{
		AtLeast: lower[len(lower)-majority].UTC().Truncate(time.Millisecond),
		AtMost:  upper[majority-1].UTC().Add(time.Millisecond - 1).Truncate(time.Millisecond),
	}, true
}
