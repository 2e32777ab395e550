package quorum

import (
	"slices"
	"time"
)

// ClockError returns how far this server's clock is behind the median clock of the voters. ahead
// holds how far each readable clock is ahead of this one, itself included with 0. The result is
// unknown while the other clocks could change it. Even then, behind is an upper bound, provided
// that a majority was read.
func ClockError(ahead []time.Duration, voters int) (behind time.Duration, known bool) {
	majority := Majority(voters)
	if len(ahead) < majority {
		return 0, false
	}
	slices.Sort(ahead)
	return ahead[majority-1], ahead[majority-1] == ahead[len(ahead)-majority]
}
