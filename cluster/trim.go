package cluster

import (
	"math"
	"slices"
	"time"

	"dems"
)

// Trimmed describes the result of trimming the history: what was dropped, and where the history now begins.
type Trimmed struct {
	Index         uint64        // a log index at which the trim has been applied
	Segments      uint64        // the number of segments dropped
	Records       uint64        // the number of facts in those segments
	Level1Records uint64        // the number of city log records from feature level 1 that were dropped
	After         dems.Position // the earliest position from which the change feed can be read
	Oldest        time.Time     // the time of the first retained fact; zero if there is none
}

// TrimmedFields encodes or decodes a Trimmed.
func TrimmedFields(c *Codec, t *Trimmed) {
	c.Uints(&t.Index, &t.Segments, &t.Records, &t.Level1Records, &t.After.Index)
	Integer(c, &t.After.Offset, math.MaxInt32)
	optionalTimeFields(c, &t.Oldest)
}

// TrimBetween compares the history before and after a trim, and returns what was dropped. It leaves Index zero. It
// counts only the facts that the earlier history already had, even if the trim also dropped newer ones.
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

// Beginning returns where h would begin if the sealed segments numbered below keepFrom were dropped. after is the
// earliest position from which the change feed could be read. oldest is the time of the first remaining fact, or zero
// if there is none.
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

// DescribeBeginning formats the results of Beginning as a phrase that completes a sentence starting with "the history".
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
