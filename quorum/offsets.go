package quorum

import (
	"slices"

	"dems/cluster"
)

// ConfirmOffsets combines the UTC offsets of one time zone, which each voter has looked up in its own tz database.
// reported has the result of each voter that knows the zone, and voters is the number of all voters. ok is false if
// fewer than a majority have reported, or if the result has too many periods to store.
//
// Sales close at an event's local time, which comes sooner with a higher offset. So for each moment, ConfirmOffsets
// takes the highest offset that a majority reports or exceeds. A minority of wrong databases can then never close sales
// early. It can close them late only if a correct voter is missing from reported.
func ConfirmOffsets(reported []cluster.ZoneOffsets, voters int) (confirmed cluster.ZoneOffsets, ok bool) {
	majority := Majority(voters)
	if len(reported) < majority {
		return cluster.ZoneOffsets{}, false
	}

	var moments []int64 // when the offset changes in any of the databases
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
