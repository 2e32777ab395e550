package quorum

import (
	"testing"

	"dems/cluster"
)

// Each voter reports a time zone's offsets from UTC, from its own tz database. At each moment, the highest offset that
// a majority has reached is confirmed. From and Offset are in minutes.
func TestConfirmOffsets(t *testing.T) {
	zone := func(periods ...cluster.ZonePeriod) cluster.ZoneOffsets {
		return cluster.ZoneOffsets{Zone: "Z", Periods: periods}
	}
	// Summer time lasts from minute 100 to minute 200. In the outdated database, it begins earlier and never ends.
	right := zone(cluster.ZonePeriod{}, cluster.ZonePeriod{From: 100, Offset: 60}, cluster.ZonePeriod{From: 200})
	ahead, behind := zone(cluster.ZonePeriod{Offset: 14 * 60}), zone(cluster.ZonePeriod{Offset: -12 * 60})
	outdated := zone(cluster.ZonePeriod{}, cluster.ZonePeriod{From: 90, Offset: 60})

	for name, test := range map[string]struct {
		reported []cluster.ZoneOffsets
		voters   int
		want     cluster.ZoneOffsets
	}{
		"a single server":           {reported: []cluster.ZoneOffsets{right}, voters: 1, want: right},
		"one is ahead":              {reported: []cluster.ZoneOffsets{ahead, right, right}, voters: 3, want: right},
		"one is behind":             {reported: []cluster.ZoneOffsets{behind, right, right}, voters: 3, want: right},
		"one is outdated":           {reported: []cluster.ZoneOffsets{outdated, right, right}, voters: 3, want: right},
		"one is ahead, one missing": {reported: []cluster.ZoneOffsets{ahead, right}, voters: 3, want: right},
		// Sales may close late, but never early.
		"one is behind, one missing": {reported: []cluster.ZoneOffsets{behind, right}, voters: 3, want: behind},
		"no majority":                {reported: []cluster.ZoneOffsets{right}, voters: 3, want: cluster.ZoneOffsets{}},
	} {
		if got, ok := ConfirmOffsets(test.reported, test.voters); !got.Equal(test.want) || ok != (test.want.Zone != "") {
			t.Errorf("%s: %v and %t, want %v", name, got, ok, test.want)
		}
	}
}
