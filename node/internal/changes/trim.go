package changes

import (
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/node/internal/clock"
)

// The state machine trims by the stamps of facts, and stops at the first segment with a later one. A fact
// that was ordered while the clocks were ahead would thus keep all later history until its stamp has come.
// An entry can pass it only with a still later time, which drops everything. The leader orders that if the
// operator has asked for everything.

// nowTolerance is how far the time of a trim may lie behind the nodes' clocks and still mean the present.
// A request takes a moment to arrive.
const nowTolerance = 10 * time.Second

// trimBound returns the time for the entry of a trim: the one asked for, or one after all stamps.
func trimBound(h *cluster.History, before, now time.Time) time.Time {
	horizon := now.Add(clock.MaxAhead) // right clocks have stamped nothing later
	latest := slices.MaxFunc(trimStamps(h), time.Time.Compare)
	if !latest.After(horizon) {
		return before
	}

	// A time beyond the horizon is not trusted to mean everything. It may be the nodes' clocks that are
	// wrong, and then the stamps are right.
	meansNow := !before.Before(now.Add(-nowTolerance)) && !before.After(horizon)
	keepsSome := before.Before(now) && hasStampBetween(h, before, horizon)
	if !meansNow || keepsSome {
		return before
	}
	return latest.Add(time.Millisecond)
}

// trimStamps returns the latest stamp of each part of a history that a trim drops as a whole.
func trimStamps(h *cluster.History) []time.Time {
	stamps := []time.Time{level1Stamp(h), h.Open.Latest}
	for i := range h.Sealed {
		stamps = append(stamps, h.Sealed[i].Latest)
	}
	return stamps
}

// level1Stamp returns the latest stamp of the level-1 records, or zero if none are kept.
func level1Stamp(h *cluster.History) time.Time {
	if !slices.ContainsFunc(h.Level1, func(log cluster.Level1Log) bool { return !log.Gone }) {
		return time.Time{}
	}
	return h.Level1End
}

// hasStampBetween reports whether the state shows a fact with a stamp in a period. It has the newest facts
// themselves, and of each sealed segment the first and the latest stamp.
func hasStampBetween(h *cluster.History, from, to time.Time) bool {
	isBetween := func(stamp time.Time) bool { return !stamp.Before(from) && !stamp.After(to) }
	for fact, err := range cluster.Facts(h.Tail) {
		if err != nil || isBetween(fact.Command.Time) { // in doubt, history is kept
			return true
		}
	}

	return slices.ContainsFunc(h.Sealed, func(s cluster.Segment) bool { return isBetween(s.Began) || isBetween(s.Latest) })
}

// trimObstacle says, for people, if a stamp in the future has stopped the trim that left a history. It
// returns "" if none has.
func trimObstacle(h *cluster.History, now time.Time) string {
	oldest := &h.Open
	if len(h.Sealed) > 0 {
		oldest = &h.Sealed[0]
	}

	what, stamp := fmt.Sprintf("Segment %d and all later ones were kept", oldest.Number), oldest.Latest
	if !stamp.After(now.Add(clock.MaxAhead)) {
		what, stamp = "The records from feature level 1 were kept", level1Stamp(h)
	}
	if !stamp.After(now.Add(clock.MaxAhead)) {
		return ""
	}

	return fmt.Sprintf("%s: a record has the timestamp %s, but the nodes' clocks show %s. If the clocks are correct, "+
		"the only way to delete that record is to trim all history: demsctl history trim --before now.",
		what, stamp.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
}
