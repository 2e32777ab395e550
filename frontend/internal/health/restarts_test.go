package health

import (
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/trouble"
)

func TestCrashLoopRaisesTheAlarm(t *testing.T) {
	const forever = 1000
	for name, test := range map[string]struct {
		period    time.Duration
		restarts  int64
		witnesses int           // of three nodes
		within    time.Duration // 0 if there is no alarm
	}{
		"a fast loop":                 {time.Second, forever, 3, 320 * time.Second},
		"a slow loop":                 {50 * time.Second, forever, 2, 14 * time.Minute},
		"a reboot":                    {time.Minute, 1, 3, 0},
		"ten quick kills":             {5 * time.Second, 10, 3, 0},
		"ten slow kills":              {55 * time.Second, 10, 3, 0},
		"restarts that are far apart": {2 * time.Minute, forever, 3, 0},
		"a node that invents them":    {time.Second, forever, 1, 0},
	} {
		for _, s := range []server{{id: "a", isNode: true}, {id: "a"}} {
			synctest.Test(t, func(t *testing.T) {
				var counted restarts
				var alarm trouble.Alarm
				var raisedAfter time.Duration
				for began := time.Now(); raisedAfter == 0 && time.Since(began) < 20*time.Minute; time.Sleep(postInterval) {
					answers := []registrations{{s: 0}, {s: 0}, {s: 0}}
					for _, answer := range answers[:test.witnesses] {
						answer[s] = min(int64(time.Since(began)/test.period), test.restarts)
					}
					counted.note(agreedRegistrations(answers, 2))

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
