package quorum

import (
	"slices"
	"time"

	"dems/cluster"
)

// ConfirmTime returns the time that the clocks of the voters confirm. clocks has, for each voter that
// could be read, the bounds of what its clock shows now. ok is false without a majority.
//
// Every majority has a right clock if a majority is right. So the true time is not before the lower
// bound that a majority has reached, and not after the upper bound that a majority has not passed.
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

	// Entries have whole milliseconds.
	return cluster.Time{
		AtLeast: lower[len(lower)-majority].UTC().Truncate(time.Millisecond),
		AtMost:  upper[majority-1].UTC().Add(time.Millisecond - 1).Truncate(time.Millisecond),
	}, true
}
