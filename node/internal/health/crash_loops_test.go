package health

import (
	"fmt"
	"testing"
	"time"

	"dems/cluster"
)

// A loop is reported once it has lasted for loopTime (301 starts, a second apart) and has more than harmlessRestarts
// restarts (12 starts). A gap of loopGap, which is a minute, ends it.
func TestCrashLoops(t *testing.T) {
	for name, test := range map[string]struct {
		frontEnds int // how many front ends take turns to start
		starts    int
		gap       time.Duration
		after     time.Duration // from the last start until the call of Problem
		want      bool
	}{
		"a fast loop":                 {frontEnds: 1, starts: 301, gap: time.Second, want: true},
		"a slow loop":                 {frontEnds: 1, starts: 12, gap: 55 * time.Second, after: 55 * time.Second, want: true},
		"three loops":                 {frontEnds: 3, starts: 99, gap: 5 * time.Second, want: true},
		"a clock that is a bit ahead": {frontEnds: 1, starts: 301, gap: time.Second, after: -10 * time.Second, want: true},
		"a short loop":                {frontEnds: 1, starts: 300, gap: time.Second, want: false},
		"ten slow restarts":           {frontEnds: 1, starts: 11, gap: 55 * time.Second, want: false},
		"restarts that are far apart": {frontEnds: 1, starts: 99, gap: time.Minute, want: false},
		"a long rolling restart":      {frontEnds: 999, starts: 999, gap: 5 * time.Second, want: false},
		"a loop that is over":         {frontEnds: 1, starts: 301, gap: time.Second, after: time.Minute, want: false},
		"a loop far in the future":    {frontEnds: 1, starts: 301, gap: time.Second, after: -time.Hour, want: false},
	} {
		last := time.Now()
		loops := CrashLoops{Now: func() time.Time { return last.Add(test.after) }}
		for i := range test.starts {
			r := cluster.Registration{ID: fmt.Sprint("fe", i%test.frontEnds), Time: last.Add(time.Duration(i+1-test.starts) * test.gap)}
			loops.Note(r)
			loops.Note(r) // a retry is no restart
		}
		// The number of remembered front ends must stay bounded, too.
		if got := loops.Problem(); (got != nil) != test.want || len(loops.frontEnds) > cluster.MaxRegistrations+1 {
			t.Errorf("%s: the problem is %v, and %d front ends are remembered", name, got, len(loops.frontEnds))
		}
	}
}
