package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"dems"
	"dems/drill/history"
	"dems/test/race"
	"dems/test/testscale"
)

// shortening is how much shorter runs are at the short scale and under the race detector. They still need some length.
var shortening = testscale.Of[int64](3, min(race.Slowdown, 3))

// isThorough says that runs are long enough for every rare situation.
var isThorough = shortening == 1

// TestGroupsAreIndependent replays each group alone and gets the same answers, so no group sees the
// operations of another one.
func TestGroupsAreIndependent(t *testing.T) {
	crowds := []int{24, 2, 40}
	if !isThorough {
		crowds = crowds[:1]
	}
	answered := make(map[dems.Code]int)
	for _, clients := range crowds {
		synctest.Test(t, func(t *testing.T) {
			w := newWire(t)
			w.delay = time.Millisecond
			traffic, recorder := newTraffic(t, w, func(c *Config) { c.Clients = clients })
			runAndSettle(t, w, traffic, 9_000/shortening)
			checkFindings(t, traffic)
			operations := recorder.Operations()
			checkLinearizable(t, operations)
			codes, groups := replay(t, operations)
			t.Logf("%d clients: %d operations in %d groups: %v", clients, len(operations), groups, codes)
			for code, count := range codes {
				answered[code] += count
			}
			done := make(map[dems.Outcome]int)
			for _, operation := range operations {
				if operation.Outcome != history.Answered {
					t.Fatalf("%+v", operation)
				}
				done[operation.Result.Outcome]++
				for _, affected := range operation.Result.Affected {
					done[affected.Outcome]++
				}
			}
			for outcome := dems.Created; outcome <= dems.Rebooked; outcome++ {
				if done[outcome] == 0 && testscale.Full {
					t.Errorf("nothing was %s in %d operations of %d clients", outcome, len(operations), clients)
				}
			}
			if err := traffic.Clear(t.Context()); err != nil {
				t.Fatal(err)
			}
			if left := countEvents(t, w); left != 0 {
				t.Errorf("%d events are left", left)
			}
			if notes := traffic.Notes(); len(notes) > 0 {
				t.Errorf("notes %q", notes)
			}
		})
	}
	for code := dems.OK; code <= dems.SameEvent; code++ { // those of plain traffic
		isPossible := code == dems.OK || refusals[code]
		if isPossible && answered[code] == 0 && isThorough {
			t.Errorf("%s was never answered", code)
		}
	}
}
