package archive

import (
	"strings"
	"testing"
	"time"

	"dems/cluster"
	"dems/node/citylog"
)

// A trim deletes only what is strictly earlier than its time, and cannot be undone, so the suggested time must be
// exact. It is one millisecond after the latest timestamp in the lost history or before it.
func TestLostHistoryNamesTheTrimThatDropsIt(t *testing.T) {
	at := func(second int) time.Time {
		return time.Date(2031, 5, 1, 9, 0, second, int(72*time.Millisecond), time.UTC)
	}
	kept := &cluster.History{Raised: 1, Level1End: at(1), Sealed: []cluster.Segment{
		{Number: 1, Latest: at(2)},
		{Number: 2, Latest: at(9)}, // from a front end whose clock is ahead
		{Number: 3, Latest: at(4)},
		{Number: 4, Latest: at(30)},
	}}

	for before, problem := range map[string]cluster.Problem{
		"2031-05-01T09:00:01.073Z": level1Problem(citylog.Gap{File: "TOR.log", Lost: true}, kept),
		"2031-05-01T09:00:02.073Z": lostProblem(kept.Sealed[:1], kept),
		"2031-05-01T09:00:09.073Z": lostProblem(kept.Sealed[2:3], kept), // segment 2 has to go as well
		"2031-05-01T09:00:30.073Z": lostProblem(kept.Sealed[2:], kept),
	} {
		if want := "demsctl history trim --before " + before; !strings.HasSuffix(problem.Detail, want) {
			t.Errorf("%q does not end in %q", problem.Detail, want)
		}
	}
}
