package changes

import (
	"context"
	"time"
	_ "time/tzdata" // a container may have no tz database

	"dems/cluster"
)

// Database is the tz database of one node: it loads a zone by its name. Nil stands for time.LoadLocation.
type Database func(name string) (*time.Location, error)

// Offsets implements replica.Atlas.
func (load Database) Offsets(_ context.Context, zones []string) ([]cluster.ZoneOffsets, error) {
	if load == nil {
		load = time.LoadLocation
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

// periodsOf returns the periods of a zone in the years in which events can take place, or none if no entry could hold
// them. They do not depend on the present time, so they need no renewal when the clocks change.
func periodsOf(zone *time.Location) (periods []cluster.ZonePeriod) {
	at := time.Date(1999, time.December, 31, 0, 0, 0, 0, time.UTC).In(zone)
	last := time.Date(2100, time.January, 3, 0, 0, 0, 0, time.UTC)

	for !at.IsZero() && at.Before(last) {
		_, seconds := at.Zone()
		period := cluster.ZonePeriod{From: (at.Unix() + 59) / 60, Offset: int64(seconds / 60)}
		switch count := len(periods); {
		case period.Offset < cluster.MinOffset || period.Offset > cluster.MaxOffset || count == cluster.MaxZonePeriods:
			return nil
		case count == 0:
			periods = append(periods, cluster.ZonePeriod{Offset: period.Offset})
		case period.Offset != periods[count-1].Offset:
			periods = append(periods, period)
		}

		// Where a rule stands for the later years, Go ends a period on 31 December of a leap year, even for a time on that day.
		_, end := at.ZoneBounds()
		if !end.IsZero() && end.Sub(at) < time.Minute {
			end = at.Add(time.Hour)
		}
		at = end
	}
	return periods
}
