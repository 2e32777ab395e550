package quorum

import (
	"time"

	"dems/cluster"
)

const (
	// RaiseDelay is how long all servers must have run a version with a higher feature level before the cluster raises
	// itself. Until then, the operator can downgrade.
	RaiseDelay = 7 * 24 * time.Hour

	// maxSpread is how far apart the bounds of a confirmed time may be for DayCount to use it. Wider bounds could
	// contain the times from both before and after a jump, and so hide it.
	maxSpread = 2 * time.Minute
	// minJump is the least change of the clocks that counts as a jump. It is above maxSpread, so that a reading cannot
	// look like a jump merely because other voters have answered it.
	minJump = 5 * time.Minute
	// maxDowntime is the longest gap in the time that a restart may explain. A stopped node cannot tell downtime from a
	// jump of the clocks, so a shorter gap is not counted either.
	maxDowntime = RaiseDelay
)

// DayCount is how much of RaiseDelay one node has waited. The zero value is a count that has not begun.
type DayCount struct {
	Waited time.Duration
	At     time.Time // the confirmed time up to which Waited was counted
}

// IsPrecise reports whether the confirmed time now can be passed to the methods of DayCount.
func IsPrecise(now cluster.Time) bool { return now.AtMost.Sub(now.AtLeast) <= maxSpread }

// Advance returns the count at the confirmed time now. elapsed is what the node's monotonic clock has measured since
// c.At. If the two disagree, the clocks have jumped, and the count begins again.
func (c DayCount) Advance(now cluster.Time, elapsed time.Duration) DayCount {
	return c.after(now, elapsed, elapsed)
}

// Resume is like Advance, for the first reading after the node has started. It adds nothing to Waited.
func (c DayCount) Resume(now cluster.Time) DayCount { return c.after(now, 0, maxDowntime) }

// after returns the count at now, given that the time since c.At is really between least and most.
func (c DayCount) after(now cluster.Time, least, most time.Duration) DayCount {
	shown := now.AtLeast.Sub(c.At)
	hasJumped := shown <= least-minJump || shown >= most+minJump
	if c.At.IsZero() || hasJumped {
		return DayCount{At: now.AtLeast}
	}
	return DayCount{Waited: c.Waited + least, At: now.AtLeast}
}
