package sheet

import (
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // import runs on machines that have no tz database

	"dems/internal/sheet/when"
)

// isUTC reports whether a time is in UTC, by its offset, its heading or the row's zone. Any other offset or zone
// is taken for that of the venue.
func (p *rowParser) isUTC(source sourced) bool {
	if source.HasOffset {
		return source.IsUTC()
	}

	switch strings.ToLower(p.text(colZone)) {
	case "utc", "etc/utc", "gmt", "z", "+00:00", "+0000":
		return true
	}
	return p.inUTC[source.column]
}

// zone returns the time zone of the row's city.
func (p *rowParser) zone() (*time.Location, error) {
	city := p.row.City
	if zone := p.reading.zones[city]; zone != nil {
		return zone, nil
	}

	name := p.options.Catalogue.Zone(city)
	switch {
	case !p.options.HasCatalogue():
		return nil, errors.New("the city's time zone " + NeedsCatalogue)
	case name == "":
		return nil, fmt.Errorf("%s has no time zone, which demsctl city add --zone gives it", city)
	}

	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("this program does not know the time zone of %s, %s", city, name)
	}
	p.reading.zones[city] = zone
	return zone, nil
}

// toVenue converts times in UTC to those in the row's city. Programs write UTC wherever the venue is.
func (p *rowParser) toVenue(start, end *point) {
	if end.inUTC && !end.date.Valid() && start.date.Valid() {
		end.date, end.dateColumn = start.date, end.clockColumn
		if end.clock.Time < start.clock.Time {
			end.date = addDays(start.date, 1)
		}
	}

	for _, at := range []*point{start, end} {
		if !at.inUTC {
			continue
		}

		zone, err := p.zone()
		if err == nil && !at.date.Valid() {
			err = errors.New("only a time with its date can be converted")
		}
		if err != nil {
			p.fail(at.clockColumn, "this is UTC; write the time at the venue, without an offset: %v", err).Without = nil
			return
		}

		local := when.Midnight(at.date).Add(at.clock.Time).In(zone)
		sinceMidnight := time.Duration(local.Hour())*time.Hour + time.Duration(local.Minute())*time.Minute
		at.date, at.clock = when.DateOf(local), when.Clock{Time: sinceMidnight, Notation: when.FullDay}
		p.reading.note("times in UTC are converted to %s", zone)
	}
}

// instant reads a detail with date and time. Without an offset it is in the zone of the row's city.
func (p *rowParser) instant(c column) time.Time {
	const advice = "write date, time and offset from UTC, as in 2031-05-10T09:00:00-04:00"

	text := p.text(c)
	if exact, err := time.Parse(time.RFC3339, text); err == nil && !exact.IsZero() {
		return exact.Truncate(time.Millisecond)
	}

	m, err := when.Parse(text, p.options.Year)
	if errors.Is(err, when.ErrNoYear) {
		p.check(c, err).advise(p.reading.yearFlag())
		return time.Time{}
	}

	// A window that opens on a day opens when that begins. One that closes on a day may close at either end.
	hasClock := m.Clock.Valid() || c.field().After == 0
	if err != nil || !m.HasDate() || !hasClock {
		p.fail(c, advice)
		return time.Time{}
	}

	source := sourced{c, m}
	wall := when.Midnight(p.date(source, false)).Add(m.Clock.Time).Truncate(time.Millisecond)
	if m.HasOffset || p.isUTC(source) {
		return wall.Add(-m.Offset)
	}

	zone, err := p.zone()
	if err == nil {
		wall, err = inZone(wall, zone)
	}
	if err != nil {
		p.fail(c, advice+": %v", err).Without = nil
		return time.Time{}
	}
	return wall
}

// inZone returns the moment at which the clocks of a zone show a time that is given as if in UTC. It refuses the
// hours that they skip or show twice.
func inZone(wall time.Time, zone *time.Location) (time.Time, error) {
	var found time.Time
	for _, near := range []time.Time{wall.Add(-when.Day), wall.Add(when.Day)} {
		_, offset := near.In(zone).Zone()
		moment := wall.Add(-time.Duration(offset) * time.Second)
		if _, actual := moment.In(zone).Zone(); actual != offset {
			continue
		}

		if !found.IsZero() && !found.Equal(moment) {
			return found, fmt.Errorf("clocks in %s show this time twice", zone)
		}
		found = moment
	}

	if found.IsZero() {
		return found, fmt.Errorf("clocks in %s skip this time", zone)
	}
	return found, nil
}
