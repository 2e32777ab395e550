package changes

import (
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/node/internal/clock"
)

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
	level1 := func(gone bool) cluster.History {
		return cluster.History{Level1End: ahead, Level1: []cluster.Level1Log{{Gone: gone}}}
	}

	for name, test := range map[string]struct {
		history      cluster.History
		before, want time.Time
		obstacle     string // part of the message if a trim has left this history unchanged
	}{
		"right stamps":           {sealed(old, recent), now, now, ""},
		"a fast front end":       {sealed(now.Add(clock.MaxAhead)), now, now, ""},
		"the present":            {sealed(ahead, old), now, everything, "Segment 1 and all later"},
		"a moment ago":           {sealed(old, ahead), now.Add(-nowTolerance), everything, ""},
		"in a minute":            {sealed(ahead, now.Add(clock.MaxAhead)), now.Add(time.Minute), everything, "timestamp 2032-05-01"},
		"before a younger fact":  {sealed(ahead, recent), recent, recent, "--before now"},
		"the past":               {sealed(ahead), now.Add(-time.Minute), now.Add(-time.Minute), "--before now"},
		"nodes that are behind":  {sealed(ahead), ahead.AddDate(0, 0, -90), ahead.AddDate(0, 0, -90), "show 2031-05-01"},
		"records of level 1":     {level1(false), now, everything, "The records from feature level 1 were kept"},
		"records that have gone": {level1(true), now, now, ""},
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
