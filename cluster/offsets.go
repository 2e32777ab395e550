package cluster

import (
	"context"
	"slices"
	"sort"

	"dems"
)

// The bounds of ZoneOffsets.
const (
	// MinOffset and MaxOffset are the offsets from UTC between which all time zones lie, in minutes.
	MinOffset, MaxOffset = -12 * 60, 14 * 60
	// MaxZonePeriods is the maximum number of periods of one zone. It must allow for zones like Morocco's, whose clocks
	// change four times a year.
	MaxZonePeriods = 512
	// MaxZones is the maximum number of zones with offsets: the current zone of each city, plus one that is about to be
	// assigned to a city.
	MaxZones = dems.MaxCities + 1
)

// ZoneOffsets lists a time zone's offsets from UTC for all the years in which events can take place. The nodes' tz
// databases may differ, so the state machine must not read them. Instead, the leader distributes the offsets through
// the Raft log.
type ZoneOffsets struct {
	Zone    string
	Periods []ZonePeriod // in chronological order, and the first has From 0; empty if the zone is unknown
}

// ZonePeriod is a period during which a zone's offset is constant. It lasts until the next period begins.
type ZonePeriod struct {
	From   int64 // in minutes since 1970 in UTC
	Offset int64 // by how many minutes the clocks are ahead of UTC
}

// Equal reports whether two zones have the same name and the same periods.
func (z ZoneOffsets) Equal(other ZoneOffsets) bool {
	return z.Zone == other.Zone && slices.Equal(z.Periods, other.Periods)
}

// OffsetAt returns the offset at moment, which is in minutes since 1970 in UTC. z must have at least one period.
func (z ZoneOffsets) OffsetAt(moment int64) int64 {
	later := sort.Search(len(z.Periods), func(i int) bool { return z.Periods[i].From > moment })
	return z.Periods[max(later-1, 0)].Offset
}

// MomentOf converts a local time in z to UTC. Both times are in minutes since 1970. If the conversion is ambiguous, it
// returns the latest candidate:
//
//   - If local occurs twice because the clocks go back, it returns the second occurrence.
//   - If the clocks skip local, it uses the offset from before that change.
//   - If z is unknown, it returns the moment at which every zone has reached local.
func (z ZoneOffsets) MomentOf(local int64) int64 {
	later := sort.Search(len(z.Periods), func(i int) bool { return z.Periods[i].From > local-MinOffset })
	for _, period := range slices.Backward(z.Periods[:later]) {
		if moment := local - period.Offset; moment >= period.From {
			return moment
		}
	}
	return local - MinOffset
}

// OffsetsFields encodes or decodes the offsets of several zones, in log entries, Raft snapshots and replies.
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

// Atlas is the part of a Replica that tells the leader what its tz database says.
type Atlas interface {
	// Offsets returns those of each zone, in the same order. A zone that the database lacks has no periods.
	Offsets(ctx context.Context, zones []string) ([]ZoneOffsets, error)
}
