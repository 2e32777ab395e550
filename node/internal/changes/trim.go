package changes

import (
	"fmt"
	"slices"
	"time"

	"dems/cluster"
	"dems/node/internal/clock"
)

// The state machine trims the history by the timestamps of facts. It deletes segments from the oldest on, and stops at
// the first one with a timestamp at or after the time in the entry. A fact that was recorded while the clocks were far
// ahead would thus protect all later history until that future time arrives.
//
// Only an entry with an even later time gets past such a fact, and that entry deletes all history. The leader uses such
// a time only if the operator has asked to trim everything, with "--before now".

// nowTolerance is how far the requested time of a trim may be behind the nodes' clocks and still mean "now". A request
// takes a moment to arrive.
const nowTolerance = 10 * time.Second

// trimBound returns the time to put into the entry that trims h. Normally that is before, the time that the operator
// has requested. If h has timestamps in the future and before means "now", it is a time after all timestamps in h.
func trimBound(h *cluster.History, before, now time.Time) time.Time {
	horizon := now.Add(clock.MaxAhead) // the latest timestamp that correct clocks can have produced
	latest := slices.MaxFunc(trimStamps(h), time.Time.Compare)
	if !latest.After(horizon) {
		return before
	}

	// A requested time beyond the horizon does not mean "now". The nodes' clocks may be the ones that are behind, in
	// which case the timestamps are right and the time is meant literally. Nor is everything deleted if there are
	// correctly stamped facts after the requested time, which the operator expects to keep.
	meansNow := !before.Before(now.Add(-nowTolerance)) && !before.After(horizon)
	keepsSome := before.Before(now) && hasStampBetween(h, before, horizon)
	if !meansNow || keepsSome {
		return before
	}
	return latest.Add(time.Millisecond)
}

// trimStamps returns the latest timestamp of each part of h that a trim deletes as a whole: the level-1 records, and
// each segment.
func trimStamps(h *cluster.History) []time.Time {
	stamps := []time.Time{level1Stamp(h), h.Open.Latest}
	for i := range h.Sealed {
		stamps = append(stamps, h.Sealed[i].Latest)
	}
	return stamps
}

// level1Stamp returns the latest timestamp of the records from feature level 1, or the zero time if h has none left.
func level1Stamp(h *cluster.History) time.Time {
	if !slices.ContainsFunc(h.Level1, func(log cluster.Level1Log) bool { return !log.Gone }) {
		return time.Time{}
	}
	return h.Level1End
}

// hasStampBetween reports whether h shows a fact with a timestamp between from and to, inclusive. It sees every fact of
// the open segment, but only the first and the latest timestamp of each sealed one.
func hasStampBetween(h *cluster.History, from, to time.Time) bool {
	isBetween := func(stamp time.Time) bool { return !stamp.Before(from) && !stamp.After(to) }
	for fact, err := range cluster.Facts(h.Tail) {
		if err != nil || isBetween(fact.Command.Time) { // in doubt, history is kept
			return true
		}
	}

	return slices.ContainsFunc(h.Sealed, func(s cluster.Segment) bool { return isBetween(s.Began) || isBetween(s.Latest) })
}

// keptForMail is the message for the operator if the outbox has stopped a trim.
const keptForMail = "Newer changes were kept, because guests may still need email about them; see demsctl mail status. " +
	"If you no longer send email, run demsctl mail stop, and trim again."

func oldestSegment(h *cluster.History) *cluster.Segment {
	if len(h.Sealed) > 0 {
		return &h.Sealed[0]
	}
	return &h.Open
}

// trimObstacle returns a message for the operator if a timestamp in the future has stopped a trim, and "" otherwise. h
// is the history after the trim.
func trimObstacle(h *cluster.History, now time.Time) string {
	oldest := oldestSegment(h)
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
