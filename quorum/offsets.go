package quorum

import (
	"slices"

	"dems/cluster"
)

// ConfirmOffsets returns the offsets of a time zone that the tz databases of the voters confirm. reported has those of
// each voter that knows the zone. ok is false without a majority.
//
// The offset at each moment is the highest that a majority has reached, as the time is in ConfirmTime. So a minority of
// wrong databases never closes sales early, and delays it only while a right one is missing.
func ConfirmOffsets(reported []cluster.ZoneOffsets, voters int) (confirmed cluster.ZoneOffsets, ok bool) {
	majority := Majority(voters)
	if len(reported) < majority {
		return cluster.ZoneOffsets{}, false
	}

	var moments []int64
	for _, zone := range reported {
		for _, period := range zone.Periods {
			moments = append(moments, period.From)
		}
	}
	slices.Sort(moments)

	confirmed.Zone = reported[0].Zone
	offsets := make([]int64, len(reported))
	for _, moment := range slices.Compact(moments) {
		for i, zone := range reported {
			offsets[i] = zone.OffsetAt(moment)
		}
		slices.Sort(offsets)

		offset, count := offsets[len(offsets)-majority], len(confirmed.Periods)
		if count == 0 || confirmed.Periods[count-1].Offset != offset {
			confirmed.Periods = append(confirmed.Periods, cluster.ZonePeriod{From: moment, Offset: offset})
		}
	}
	return confirmed, len(confirmed.Periods) <= cluster.MaxZonePeriods
}
