package quorum

import (
	"slices"
	"testing"
	"time"

	"dems/cluster"
)

var countStart = time.Date(2031, 5, 1, 12, 0, 0, 0, time.UTC)

func TestDayCount(t *testing.T) {
	const day = 24 * time.Hour
	threeDays := DayCount{Waited: 3 * day, At: countStart}
	later := func(by time.Duration) cluster.Time {
		return cluster.Time{AtLeast: countStart.Add(by), AtMost: countStart.Add(by)}
	}

	for name, test := range map[string]struct {
		got  DayCount
		want time.Duration
	}{
		"the first reading":                   {DayCount{}.Advance(later(0), day), 0},
		"an hour passes":                      {threeDays.Advance(later(time.Hour), time.Hour), 3*day + time.Hour},
		"a small correction does not count":   {threeDays.Advance(later(time.Hour+4*time.Minute), time.Hour), 3*day + time.Hour},
		"a jump ahead":                        {threeDays.Advance(later(time.Hour), time.Second), 0},
		"a jump back":                         {threeDays.Advance(later(-time.Hour), time.Second), 0},
		"a restart after a weekend":           {threeDays.Resume(later(2 * day)), 3 * day},
		"a restart after more than the delay": {threeDays.Resume(later(8 * day)), 0},
		"a restart in the past":               {threeDays.Resume(later(-time.Hour)), 0},
	} {
		if test.got.Waited != test.want || test.got.At.IsZero() {
			t.Errorf("%s: got %+v, want %v waited", name, test.got, test.want)
		}
	}

	if IsPrecise(cluster.Time{AtLeast: countStart, AtMost: countStart.Add(minJump)}) {
		t.Error("bounds that could hide a jump count as precise")
	}
}

func TestPlanRaise(t *testing.T) {
	tomorrow := countStart.Add(24 * time.Hour)
	for name, test := range map[string]struct {
		n2       func(*cluster.NodeStatus) // all other counts are over; nil: n2 is silent
		obstacle cluster.ObstacleCode
		at       time.Time
		isDue    bool
	}{
		"all counts are over": {n2: func(*cluster.NodeStatus) {}, at: countStart, isDue: true},
		"a majority is not enough": {
			n2: func(s *cluster.NodeStatus) { s.Countdown.Ends, s.Countdown.IsOver = tomorrow, false }, at: tomorrow,
		},
		"a silent node": {obstacle: cluster.SilentNode},
		"an empty node": {n2: func(s *cluster.NodeStatus) { s.Fresh = true }, obstacle: cluster.EmptyNode},
		"an older node": {
			n2:       func(s *cluster.NodeStatus) { s.MaxLevel, s.Countdown = cluster.Floor, cluster.Countdown{} },
			obstacle: cluster.OlderVersion,
		},
		"an older front end": {
			n2:       func(s *cluster.NodeStatus) { s.Older = []cluster.FrontEndLevel{{Name: "fe2", Level: cluster.Floor}} },
			obstacle: cluster.OlderVersion,
		},
		"--level": {n2: func(s *cluster.NodeStatus) { s.Countdown.Allows = cluster.Floor }, obstacle: cluster.HeldBack},
		"no confirmed time": {
			n2:       func(s *cluster.NodeStatus) { s.Countdown = cluster.Countdown{Allows: cluster.MaxLevel} },
			obstacle: cluster.NotCounting,
		},
	} {
		v := viewAt(cluster.Floor)
		over := cluster.Countdown{Allows: cluster.MaxLevel, Ends: countStart, IsOver: true}
		n2, n3 := v.Statuses["n2"], v.Statuses["n3"]
		v.Own.Countdown, n2.Countdown, n3.Countdown = over, over, over
		v.Statuses = map[cluster.NodeID]cluster.NodeStatus{"n3": n3}
		if test.n2 != nil {
			test.n2(&n2)
			v.Statuses["n2"] = n2
		}

		plan, isDue := v.PlanRaise(cluster.MaxLevel)
		var got, want []cluster.ObstacleCode
		for _, obstacle := range plan.Obstacles {
			got = append(got, obstacle.Code)
		}
		if test.obstacle != "" {
			want = append(want, test.obstacle)
		}
		if !slices.Equal(got, want) || !plan.At.Equal(test.at) || isDue != test.isDue {
			t.Errorf("%s: got %+v, due %t; want %v, %v, due %t", name, plan, isDue, want, test.at, test.isDue)
		}
	}
}
