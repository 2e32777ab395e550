package changes

import (
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/node/internal/clock"
)

// A trim normally deletes the history before the time that the operator has requested. A timestamp far in the future,
// from a wrong clock, would block that. So if there is one, a request that means "now" deletes everything.
func TestTrimBound(t *testing.T) {
	now := time.Date(2031, 5, 1, 9, 0, 0, 0, time.UTC)
	old, recent, ahead := now.Add(-time.Hour), now.Add(-time.Second), now.AddDate(1, 0, 0)
	everything := ahead.Add(time.Millisecond)

	sealed := func(stamps ...time.Time) (h cluster.History) {
		for i, stamp := range stamps {
			h.Sealed = append(h.Sealed, cluster.Segment{Number: uint64(i + 1), Began: stamp, Latest: stamp})
		}
		return h
	}
	level1 := func(gone bool) cluster.History { // gone means that they are already trimmed
		return cluster.History{Level1End: ahead, Level1: []cluster.Level1Log{{Gone: gone}}}
	}

	for name, test := range map[string]struct {
		history      cluster.History
		before, want time.Time // the requested time, and the one that the trim uses
		obstacle     string    // part of the message if a trim has left this history unchanged
	}{
		"right stamps": {history: sealed(old, recent), before: now, want: now},
		// Up to MaxAhead, a timestamp counts as correct.
		"a fast front end": {history: sealed(now.Add(clock.MaxAhead)), before: now, want: now},
		"the present":      {history: sealed(ahead, old), before: now, want: everything, obstacle: "Segment 1 and all later"},
		"a moment ago":     {history: sealed(old, ahead), before: now.Add(-nowTolerance), want: everything},
		"in a minute":      {history: sealed(ahead, now.Add(clock.MaxAhead)), before: now.Add(time.Minute), want: everything, obstacle: "timestamp 2032-05-01"},
		// The operator expects to keep the recent segment, so the time is taken literally.
		"before a younger fact": {history: sealed(ahead, recent), before: recent, want: recent, obstacle: "--before now"},
		"the past":              {history: sealed(ahead), before: now.Add(-time.Minute), want: now.Add(-time.Minute), obstacle: "--before now"},
		// A requested time far in the future suggests that the nodes' clocks are the wrong ones.
		"nodes that are behind":  {history: sealed(ahead), before: ahead.AddDate(0, 0, -90), want: ahead.AddDate(0, 0, -90), obstacle: "show 2031-05-01"},
		"records of level 1":     {history: level1(false), before: now, want: everything, obstacle: "The records from feature level 1 were kept"},
		"records that have gone": {history: level1(true), before: now, want: now},
	} {
		if got := trimBound(&test.history, test.before, now); !got.Equal(test.want) {
			t.Errorf("%s: the entry has %v, want %v", name, got, test.want)
		}

		said := trimObstacle(&test.history, now)
		if !strings.Contains(said, test.obstacle) || (said == "") != (test.obstacle == "") {
			t.Errorf("%s: the obstacle is %q, want %q", name, said, test.obstacle)
		}
	}
}
