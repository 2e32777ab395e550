package changes

import (
	"context"
	"time"

	"dems/cluster"
	"dems/internal/program/zone"
)

// Database loads a time zone by name from one node's tz database. A nil Database uses zone.Load.
type Database func(name string) (*time.Location, error)

// Offsets implements cluster.Atlas. It returns one element for each of zones. An unknown zone has no periods.
func (load Database) Offsets(_ context.Context, zones []string) ([]cluster.ZoneOffsets, error) {
	if load == nil {
		load = zone.Load
	}

	offsets := make([]cluster.ZoneOffsets, len(zones))
	for i, name := range zones {
		offsets[i].Zone = name
		if location, err := load(name); err == nil {
			offsets[i].Periods = periodsOf(location)
		}
	}
	return offsets, nil
}

// periodsOf returns the periods of constant UTC offset in zone, for the years in which events can take place, 2000 to
// 2099. It returns nil if an offset or the number of periods exceeds what a log entry can encode. The result does not
// depend on the current time, so it needs no update when daylight saving time begins or ends.
func periodsOf(zone *time.Location) (periods []cluster.ZonePeriod) {
	at := time.Date(1999, time.December, 31, 0, 0, 0, 0, time.UTC).In(zone)
	last := time.Date(2100, time.January, 3, 0, 0, 0, 0, time.UTC)

	for !at.IsZero() && at.Before(last) {
		_, seconds := at.Zone()
		// Both fields are in minutes, and From is rounded up.
		period := cluster.ZonePeriod{From: (at.Unix() + 59) / 60, Offset: int64(seconds / 60)}
		switch count := len(periods); {
		case period.Offset < cluster.MinOffset || period.Offset > cluster.MaxOffset || count == cluster.MaxZonePeriods:
			return nil
		case count == 0:
			periods = append(periods, cluster.ZonePeriod{Offset: period.Offset})
		case period.Offset != periods[count-1].Offset:
			periods = append(periods, period)
		}

		// For later years, a zone has a recurring rule instead of a list of transitions. In a leap year of that range,
		// ZoneBounds ends the last period at the start of 31 December, even for a time on that day. The loop would then
		// never advance, so it steps through that day by the hour.
		_, end := at.ZoneBounds()
		if !end.IsZero() && end.Sub(at) < time.Minute {
			end = at.Add(time.Hour)
		}
		at = end
	}
	return periods
}
