package quorum

import (
	"slices"
	"time"
)

// ClockError returns how far this server's clock is behind the median of the voters' clocks. voters is the number of
// voters. ahead has, for each clock that could be read, how far it is ahead of this server's, including a 0 for this
// server itself. ClockError sorts ahead.
//
// known is false if the clocks that could not be read could change the median. behind is then an upper bound, or 0 if
// fewer than a majority were read.
func ClockError(ahead []time.Duration, voters int) (behind time.Duration, known bool) {
	majority := Majority(voters)
	if len(ahead) < majority {
		return 0, false
	}
	slices.Sort(ahead)
	// The median is at majority-1 if all unread clocks are ahead of the others, and at len(ahead)-majority if all are
	// behind. If those two are equal, the unread clocks don't matter.
	return ahead[majority-1], ahead[majority-1] == ahead[len(ahead)-majority]
}
