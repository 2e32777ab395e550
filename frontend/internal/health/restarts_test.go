package health

import (
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/trouble"
)

// From the sixth restart in a row, each at most a minute after the last, a server has a problem for 30 seconds. The
// alarm takes five minutes of problems in total. A fast loop therefore raises it after just over five minutes. A loop
// of 50 seconds needs 6 restarts to begin, and 10 more to collect five minutes: 16 * 50 s, or nearly 14 minutes.
func TestCrashLoopRaisesTheAlarm(t *testing.T) {
	const forever = 1000 // restarts; enough to last until any alarm that is due
	const majority = 2
	for name, test := range map[string]struct {
		period    time.Duration // between two restarts
		restarts  int64
		witnesses int           // how many of the three nodes report the restarts
		within    time.Duration // by when the alarm is raised; 0 if there is none
	}{
		"a fast loop":                 {period: time.Second, restarts: forever, witnesses: 3, within: 320 * time.Second},
		"a slow loop":                 {period: 50 * time.Second, restarts: forever, witnesses: 2, within: 14 * time.Minute},
		"a reboot":                    {period: time.Minute, restarts: 1, witnesses: 3},
		"ten quick kills":             {period: 5 * time.Second, restarts: 10, witnesses: 3},
		"ten slow kills":              {period: 55 * time.Second, restarts: 10, witnesses: 3},
		"restarts that are far apart": {period: 2 * time.Minute, restarts: forever, witnesses: 3},
		"a node that invents them":    {period: time.Second, restarts: forever, witnesses: 1},
	} {
		for _, s := range []server{{id: "a", isNode: true}, {id: "a"}} { // a node, and a front end
			synctest.Test(t, func(t *testing.T) {
				var counted restarts
				var alarm trouble.Alarm
				var raisedAfter time.Duration
				for began := time.Now(); raisedAfter == 0 && time.Since(began) < 20*time.Minute; time.Sleep(postInterval) {
					// Each node reports when s last registered. Only changes matter, so the number of restarts serves
					// as the time.
					answers := []registrations{{s: 0}, {s: 0}, {s: 0}}
					for _, answer := range answers[:test.witnesses] {
						answer[s] = min(int64(time.Since(began)/test.period), test.restarts)
					}
					counted.note(agreedRegistrations(answers, majority))

					status := cluster.Status{Nodes: []cluster.NodeView{{ID: "a", State: cluster.Healthy}}}
					counted.addTo(&status)
					if alarm.Note(status, time.Now()) {
						raisedAfter = time.Since(began)
					}
				}
				if raisedAfter > test.within || test.within > 0 && raisedAfter < 5*time.Minute {
					t.Errorf("%s, %+v: the alarm is raised after %v", name, s, raisedAfter)
				}
			})
		}
	}
}
