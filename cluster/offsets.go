package cluster

import (
	"slices"
	"sort"

	"dems"
)

// The bounds of ZoneOffsets.
const (
	// MinOffset and MaxOffset are the offsets from UTC between which all time zones lie, in minutes.
	MinOffset, MaxOffset = -12 * 60, 14 * 60
	// MaxZonePeriods is how many periods a zone can have. The clocks of Morocco change four times a year.
	MaxZonePeriods = 512
	// MaxZones is how many zones can have offsets: that of each city, and one that a city is about to get.
	MaxZones = dems.MaxCities + 1
)

// ZoneOffsets says what the clocks of a time zone show in all the years in which events can take place. The log
// carries it, because the tz databases of the nodes may differ, so the state machine must not read one.
type ZoneOffsets struct {
	Zone    string
	Periods []ZonePeriod // in order, and the first is from 0; none if the zone is unknown
}

// ZonePeriod is a time in which the clocks of a zone do not change. It lasts until the next one.
type ZonePeriod struct {
	From   int64 // in minutes since 1970 in UTC
	Offset int64 // by how many minutes the clocks are ahead of UTC
}

// Equal reports whether two zones have the same name and the same periods.
func (z ZoneOffsets) Equal(other ZoneOffsets) bool {
	return z.Zone == other.Zone && slices.Equal(z.Periods, other.Periods)
}

// OffsetAt returns the offset at a moment. The zone must be known.
func (z ZoneOffsets) OffsetAt(moment int64) int64 {
	later := sort.Search(len(z.Periods), func(i int) bool { return z.Periods[i].From > moment })
	return z.Periods[max(later-1, 0)].Offset
}

// MomentOf returns when the clocks show a local time. Both are in minutes since 1970. In doubt it is the latest moment:
// the second of two if the clocks go back, the one by the former offset if they skip the time, and the one at which
// all zones have reached the time if this zone is unknown.
func (z ZoneOffsets) MomentOf(local int64) int64 {
	later := sort.Search(len(z.Periods), func(i int) bool { return z.Periods[i].From > local-MinOffset })
	for _, period := range slices.Backward(z.Periods[:later]) {
		if moment := local - period.Offset; moment >= period.From {
			return moment
		}
	}
	return local - MinOffset
}

// OffsetsFields are those of some zones, in entries, snapshots and replies.
func OffsetsFields(c *Codec, zones *[]ZoneOffsets) {
	List(c, zones, MaxZones, 2, func(c *Codec, z *ZoneOffsets) {
		Text(c, &z.Zone, dems.MaxZoneBytes)
		List(c, &z.Periods, MaxZonePeriods, 2, periodFields)
		for i, period := range z.Periods {
			c.Check(i == 0 && period.From == 0 || i > 0 && period.From > z.Periods[i-1].From, "periods out of order")
		}
	})
}

func periodFields(c *Codec, period *ZonePeriod) {
	Integer(c, &period.From, 1<<31-1)
	aboveLeast := period.Offset - MinOffset
	Integer(c, &aboveLeast, MaxOffset-MinOffset)
	if c.reading {
		period.Offset = aboveLeast + MinOffset
	}
}
