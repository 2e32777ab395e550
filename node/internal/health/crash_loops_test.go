package health

import (
	"fmt"
	"testing"
	"time"

	"dems/cluster"
)

func TestCrashLoops(t *testing.T) {
	for name, test := range map[string]struct {
		frontEnds int // how many front ends take turns to start
		starts    int
		gap       time.Duration
		after     time.Duration // from the last start until the call of Problem
		want      bool
	}{
		"a fast loop":                 {1, 301, time.Second, 0, true},
		"a slow loop":                 {1, 12, 55 * time.Second, 55 * time.Second, true},
		"three loops":                 {3, 99, 5 * time.Second, 0, true},
		"a clock that is a bit ahead": {1, 301, time.Second, -10 * time.Second, true},
		"a short loop":                {1, 300, time.Second, 0, false},
		"ten slow restarts":           {1, 11, 55 * time.Second, 0, false},
		"restarts that are far apart": {1, 99, time.Minute, 0, false},
		"a long rolling restart":      {999, 999, 5 * time.Second, 0, false},
		"a loop that is over":         {1, 301, time.Second, time.Minute, false},
		"a loop far in the future":    {1, 301, time.Second, -time.Hour, false},
	} {
		last := time.Now()
		loops := CrashLoops{Now: func() time.Time { return last.Add(test.after) }}
		for i := range test.starts {
			r := cluster.Registration{ID: fmt.Sprint("fe", i%test.frontEnds), Time: last.Add(time.Duration(i+1-test.starts) * test.gap)}
			loops.Note(r)
			loops.Note(r) // a retry is no restart
		}
		if got := loops.Problem(); (got != nil) != test.want || len(loops.frontEnds) > cluster.MaxRegistrations+1 {
			t.Errorf("%s: the problem is %v, and %d front ends are remembered", name, got, len(loops.frontEnds))
		}
	}
}
