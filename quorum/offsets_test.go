package quorum

import (
	"testing"

	"dems/cluster"
)

func TestConfirmOffsets(t *testing.T) {
	zone := func(periods ...cluster.ZonePeriod) cluster.ZoneOffsets {
		return cluster.ZoneOffsets{Zone: "Z", Periods: periods}
	}
	right := zone(cluster.ZonePeriod{}, cluster.ZonePeriod{From: 100, Offset: 60}, cluster.ZonePeriod{From: 200})
	ahead, behind := zone(cluster.ZonePeriod{Offset: 840}), zone(cluster.ZonePeriod{Offset: -720})
	outdated := zone(cluster.ZonePeriod{}, cluster.ZonePeriod{From: 90, Offset: 60})

	for name, test := range map[string]struct {
		reported []cluster.ZoneOffsets
		voters   int
		want     cluster.ZoneOffsets
	}{
		"a single server":            {[]cluster.ZoneOffsets{right}, 1, right},
		"one is ahead":               {[]cluster.ZoneOffsets{ahead, right, right}, 3, right},
		"one is behind":              {[]cluster.ZoneOffsets{behind, right, right}, 3, right},
		"one is outdated":            {[]cluster.ZoneOffsets{outdated, right, right}, 3, right},
		"one is ahead, one missing":  {[]cluster.ZoneOffsets{ahead, right}, 3, right},
		"one is behind, one missing": {[]cluster.ZoneOffsets{behind, right}, 3, behind},
		"no majority":                {[]cluster.ZoneOffsets{right}, 3, cluster.ZoneOffsets{}},
	} {
		if got, ok := ConfirmOffsets(test.reported, test.voters); !got.Equal(test.want) || ok != (test.want.Zone != "") {
			t.Errorf("%s: %v and %t, want %v", name, got, ok, test.want)
		}
	}
}
