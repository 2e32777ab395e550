package writes

import (
	"slices"
	"testing"
	"time"

	"dems/cluster"
	"dems/frontend/internal/members"
)

func TestRangefinder(t *testing.T) {
	const short, long = FarRoundTrip - 1, FarRoundTrip

	var finder distanceMeter
	now := time.Now()
	for i, step := range []struct {
		after, roundTrip time.Duration
		want             distance
	}{
		{0, short, near},
		{FarAfter - 1, time.Minute, near},
		{0, short, near},
		{FarAfter - 1, long, near},
		{1, long, far},
		{time.Hour, long, far},
		{0, short, near},
		{1, long, near},
	} {
		now = now.Add(step.after)
		if got := finder.observe(step.roundTrip, now); got != step.want {
			t.Errorf("step %d: distance %d, want %d", i, got, step.want)
		}
	}
}

// measured is a replica that reports a round-trip time. 0 stands for an unknown time.
type measured struct {
	cluster.Replica
	roundTrip time.Duration
}

func (m measured) RoundTrip() (time.Duration, bool) { return m.roundTrip, m.roundTrip > 0 }

func TestRoundTripOfAView(t *testing.T) {
	for name, test := range map[string]struct {
		voters []time.Duration // their round-trip times; the first is the leader
		want   time.Duration
	}{
		"one node":                    {[]time.Duration{3}, 3},
		"a near majority":             {[]time.Duration{1, 90, 2}, 2},
		"a far majority":              {[]time.Duration{1, 90, 20}, 20},
		"a far leader":                {[]time.Duration{90, 1, 2}, 90},
		"the near follower is gone":   {[]time.Duration{1, 90, 0}, 90},
		"the leader is behind relays": {[]time.Duration{0, 2, 3}, 3},
		"five nodes":                  {[]time.Duration{1, 50, 2, 40, 30}, 30},
		"no majority is connected":    {[]time.Duration{90, 0, 0}, 0},
	} {
		var view members.View
		for _, roundTrip := range test.voters {
			view.Voters = append(view.Voters, members.NewNode("", measured{roundTrip: roundTrip}))
		}
		view.Leader = view.Voters[0]

		if got := roundTripOf(&view); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}

	if got := roundTripOf(new(members.View)); got != 0 {
		t.Errorf("without voters: %v", got)
	}
}

func TestEarlySource(t *testing.T) {
	const none, far = -1, FarRoundTrip
	for name, test := range map[string]struct {
		voters []time.Duration // their round-trip times; the first is the leader
		want   int
	}{
		"a far leader":                {[]time.Duration{far, 2 * far, 1}, 2},
		"a near leader":               {[]time.Duration{far - 1, far, far}, none},
		"the leader is behind relays": {[]time.Duration{0, far, 2 * far}, 1},
		"a follower is gone":          {[]time.Duration{far, 0, far}, 2},
		"two voters":                  {[]time.Duration{far, far}, none},
		"five voters":                 {[]time.Duration{far, far, far, far, far}, none},
	} {
		var view members.View
		for _, roundTrip := range test.voters {
			view.Voters = append(view.Voters, members.NewNode("", measured{roundTrip: roundTrip}))
		}
		view.Leader = view.Voters[0]

		if got := slices.Index(view.Voters, earlyResultsNode(&view)); got != test.want {
			t.Errorf("%s: voter %d, want %d", name, got, test.want)
		}
	}
}
