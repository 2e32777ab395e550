package writes

import (
	"slices"
	"testing"
	"time"

	"dems/frontend/internal/members"
)

// The nodes count as far once FarAfter has passed without a short round trip. One short round trip makes them near
// again.
func TestOnlyLastingLongRoundTripsCountAsFar(t *testing.T) {
	const short, long = FarRoundTrip - 1, FarRoundTrip

	var meter distanceMeter
	now := time.Now()
	for i, step := range []struct {
		after, roundTrip time.Duration // after is the time since the previous step
		want             distance
	}{
		{roundTrip: short, want: near},
		{after: FarAfter - 1, roundTrip: time.Minute, want: near},
		{roundTrip: short, want: near},
		{after: FarAfter - 1, roundTrip: long, want: near},
		{after: time.Nanosecond, roundTrip: long, want: far},
		{after: time.Hour, roundTrip: long, want: far},
		{roundTrip: short, want: near},
		{after: time.Nanosecond, roundTrip: long, want: near},
	} {
		now = now.Add(step.after)
		if got := meter.observe(step.roundTrip, now); got != step.want {
			t.Errorf("step %d: distance %d, want %d", i, got, step.want)
		}
	}
}

// measured is a replica that reports a round-trip time. 0 stands for an unknown time.
type measured struct {
	members.Client
	roundTrip time.Duration
}

func (m measured) RoundTrip() (time.Duration, bool) { return m.roundTrip, m.roundTrip > 0 }

// A write needs the leader and a majority. So what counts is the round trip to the leader or to the farthest node of
// the nearest majority, whichever is longer.
func TestRoundTripOfAView(t *testing.T) {
	for name, test := range map[string]struct {
		voters []time.Duration // their round-trip times; the first is the leader
		want   time.Duration
	}{
		"one node":                    {voters: []time.Duration{3}, want: 3},
		"a near majority":             {voters: []time.Duration{1, 90, 2}, want: 2},
		"a far majority":              {voters: []time.Duration{1, 90, 20}, want: 20},
		"a far leader":                {voters: []time.Duration{90, 1, 2}, want: 90},
		"the near follower is gone":   {voters: []time.Duration{1, 90, 0}, want: 90},
		"the leader is not connected": {voters: []time.Duration{0, 2, 3}, want: 3},
		"five nodes":                  {voters: []time.Duration{1, 50, 2, 40, 30}, want: 30},
		"no majority is connected":    {voters: []time.Duration{90, 0, 0}, want: 0},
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

// With exactly three voters, a follower can commit a batch as soon as it has stored it. Unless the leader is near, that
// follower's results arrive before the leader's reply, so the front end asks the nearer follower for these early
// results.
func TestEarlySource(t *testing.T) {
	const none, far = -1, FarRoundTrip
	for name, test := range map[string]struct {
		voters []time.Duration // their round-trip times; the first is the leader
		want   int             // the index of the voter that is asked for early results
	}{
		"a far leader":                {voters: []time.Duration{far, 2 * far, 1}, want: 2},
		"a near leader":               {voters: []time.Duration{far - 1, far, far}, want: none},
		"the leader is not connected": {voters: []time.Duration{0, far, 2 * far}, want: 1},
		"a follower is gone":          {voters: []time.Duration{far, 0, far}, want: 2},
		"two voters":                  {voters: []time.Duration{far, far}, want: none},
		"five voters":                 {voters: []time.Duration{far, far, far, far, far}, want: none},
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
