package cluster

import (
	"math"
	"slices"
	"time"

	"dems"
)

// Trimmed says what a trim has dropped, and where the history begins afterwards.
type Trimmed struct {
	Index         uint64        // of a state that has the trim
	Segments      uint64        // that were dropped
	Records       uint64        // in those segments
	Level1Records uint64        // of the city logs from before the raise, that were dropped
	After         dems.Position // the earliest position from which the feed goes on
	Oldest        time.Time     // of the first record that is kept; zero if there is none
}

// TrimmedFields are those of Trimmed, in replies.
func TrimmedFields(c *Codec, t *Trimmed) {
	c.Uints(&t.Index, &t.Segments, &t.Records, &t.Level1Records, &t.After.Index)
	Integer(c, &t.After.Place, math.MaxInt32)
	optionalTimeFields(c, &t.Oldest)
}

// TrimBetween returns what a trim between two histories has dropped, without the index. Facts that
// came after the first one are not counted.
func TrimBetween(before, after *History) Trimmed {
	var t Trimmed
	t.After, t.Oldest = Beginning(after, 0)
	t.Segments = after.FirstKept() - before.FirstKept()

	for _, segment := range append(slices.Clip(before.Sealed), before.Open) {
		if segment.Number < after.FirstKept() {
			t.Records += segment.Records
		}
	}
	for i, log := range after.Level1 {
		if log.Gone && !before.Level1[i].Gone {
			t.Level1Records += log.Records
		}
	}
	return t
}

// Beginning returns where a history begins once the sealed segments before a number are dropped: the
// earliest position from which the feed goes on, and the time of the first fact, zero if there is none.
func Beginning(h *History, keepFrom uint64) (after dems.Position, oldest time.Time) {
	after = h.Floor
	for _, segment := range h.Sealed {
		if segment.Number >= keepFrom {
			return after, segment.Began
		}
		after = segment.LastChange
	}
	return after, h.Open.Began
}

// DescribeBeginning puts the results of Beginning into words that follow "the history".
func DescribeBeginning(after dems.Position, oldest time.Time) string {
	text := "begins after position " + after.String()
	if after.IsZero() {
		text = "begins with the first change"
	}
	if !oldest.IsZero() {
		text += ", at " + oldest.UTC().Format(time.RFC3339)
	}
	return text
}
