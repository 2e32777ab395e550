package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems/internal/importing/sheet/when"
	"dems/internal/program/zone"
)

// isUTC reports whether a time is in UTC, by its offset, its heading or the row's zone.
func (p *rowParser) isUTC(source sourced) bool {
	if p.options.Zones == keepZones && slices.Contains([]column{colDate, colStartTime, colEndDate, colEndTime}, source.column) {
		return false
	}
	if source.HasOffset {
		return source.IsUTC()
	}

	return namesUTC(p.text(colZone)) || p.inUTC[source.column]
}

var (
	// utcName matches UTC without spaces. "(UTC+00:00) London" is not UTC in summer.
	utcName = regexp.MustCompile(`(?i)^\(?(?:(?:etc/)?(?:utc|gmt)(?:[+±−-]?[0:]+)?|[+±-][0:]+|0|00:00|z|zulu)?\)?` +
		`(?:\(?(?:coordinateduniversaltime|greenwichmeantime|utc)\)?){0,2}$`)
	zoneRegion = regexp.MustCompile(`^(Eastern|Central|Mountain|Pacific)(?: Standard| Daylight)?(?: Time)?(?: \(US & Canada)?$`)
)

// regionOffsets has the winter offsets of the regions in zoneRegion.
var regionOffsets = map[string]time.Duration{
	"Eastern": -5 * time.Hour, "Central": -6 * time.Hour, "Mountain": -7 * time.Hour, "Pacific": -8 * time.Hour,
}

func namesUTC(zone string) bool {
	return zone != "" && utcName.MatchString(strings.ReplaceAll(zone, " ", ""))
}

// zone returns the time zone of the row's city.
func (p *rowParser) zone() (*time.Location, error) {
	city := p.row.City
	name := p.options.Catalogue.Zone(city)
	if name == "" {
		return nil, fmt.Errorf("%s has no time zone; set one with demsctl city add --zone", city)
	}

	zone := p.reading.zoneNamed(name)
	if zone == nil {
		return nil, fmt.Errorf("this version of DEMS does not know the time zone of %s, %s", city, name)
	}
	return zone, nil
}

// zoneNamed returns a zone of the tz database or one such as UTC+02:00, or nil.
func (r *Reading) zoneNamed(name string) *time.Location {
	const mostZones = 1000

	location, seen := r.zones[name]
	if !seen && len(r.zones) < mostZones {
		location, _ = zone.Load(name)
		if offset, valid := when.ParseZone(name); valid {
			location = time.FixedZone(name, int(offset/time.Second))
		}
		r.zones[name] = location
	}
	return location
}

// readZones handles times with a time zone other than the city's. That may be the zone of the venue, or of viewers
// elsewhere, so the user is asked for --zones.
func (p *rowParser) readZones(start, end *point) {
	written, name := start.written, cmp.Or(start.written.Zone, end.written.Zone, p.text(colZone))
	isLeftToVenue := start.inUTC && p.options.Zones != convertZones
	if name == "" && !written.HasOffset && !start.inUTC || isLeftToVenue || !start.clock.Valid() || !start.date.Valid() ||
		p.options.Zones == keepZones {
		return
	}

	from, known := p.withOffset(*start, name)
	until, hasOwn := p.endWithOffset(from, *end, name)
	city, err := p.zone()
	fitsCity := func(at point) bool { return err == nil && at.offset == at.offsetIn(city) }
	if start.inUTC && !hasOwn || known && fitsCity(from) && (!hasOwn || fitsCity(until)) {
		return
	}

	switch {
	case p.options.Zones == convertZones && known:
		*start, *end = from, until
	case p.options.Zones == convertZones:
		p.fail(colZone, "enter a time zone name, such as America/Toronto")
	case written.MayBeRange && err == nil:
		const cause = "this could be a range or an offset from UTC: write a range with spaces, such as 22:00 - 04:00"
		p.fail(start.clockColumn, cause)
	case err == nil && (written.HasOffset || written.Zone != "" || end.written.Zone != "" || !isNameOf(city, name, *start)):
		p.fail(start.clockColumn, "this is not the time zone of %s: pass --zones keep or --zones convert", p.row.City).
			advise(&Flag{Name: FlagZones, Value: keepZones,
				Why: "a guess: takes the times as they are written; use convert instead if they are not local " +
					"times at the venue"})
	}
}

// isNameOf reports whether name, such as "(UTC-05:00) Eastern Time" or "Eastern Standard Time", is that of zone in January
// or July of at's year. Either will do, because applications write the winter offset all year.
func isNameOf(zone *time.Location, name string, at point) bool {
	name, _, _ = strings.Cut(name, ")")
	offset, valid := when.ParseZone(name)
	if region := zoneRegion.FindStringSubmatch(name); region != nil {
		offset, valid = regionOffsets[region[1]], true
	}
	return valid && slices.ContainsFunc([]uint8{1, 7}, func(month uint8) bool {
		at.date.Month = month
		return at.offsetIn(zone) == offset
	})
}

// offsetIn returns the offset from UTC that a zone has when its clocks show the point.
func (at point) offsetIn(zone *time.Location) time.Duration {
	wall := when.Midnight(at.date).Add(at.clock.Time)
	_, seconds := time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), 0, 0, zone).Zone()
	return time.Duration(seconds) * time.Second
}

// withOffset sets the offset of at from its cell, or else from the zone zoneName, and marks it for conversion by
// toVenue. It reports false if neither is known.
func (p *rowParser) withOffset(at point, zoneName string) (point, bool) {
	switch zone := p.reading.zoneNamed(zoneName); {
	case at.inUTC:
	case at.written.HasOffset:
		at.offset = at.written.Offset
	case zoneName != "" && zone != nil:
		at.offset = at.offsetIn(zone)
	default:
		return at, false
	}

	at.inUTC = true
	return at, true
}

// endWithOffset is like withOffset, for end. Its offset can differ from that of start, because clocks may change during
// an event. It reports whether it has found a separate offset for end. An end without one, or one that comes from a
// duration, gets the offset of start.
func (p *rowParser) endWithOffset(start, end point, zoneName string) (point, bool) {
	if !end.clock.Valid() || end.inUTC {
		return end, false
	}
	if zone := p.reading.zoneNamed(zoneName); end.clockColumn == colDuration || zone == nil || start.offsetIn(zone) != start.offset {
		zoneName = ""
	}
	zoneName = cmp.Or(end.written.Zone, zoneName)

	end.offset = start.offset
	if !end.date.Valid() {
		end.date, end.dateColumn = start.date, end.clockColumn
		if sameDay, _ := p.withOffset(end, zoneName); sameDay.clock.Time-sameDay.offset < start.clock.Time-start.offset {
			end.date = addDays(start.date, 1)
		}
	}

	end, hasOwn := p.withOffset(end, zoneName)
	end.inUTC = true
	return end, hasOwn
}

// toVenue converts times in UTC to those in the row's city. Programs write UTC wherever the venue is.
func (p *rowParser) toVenue(start, end *point) {
	if end.inUTC && !end.date.Valid() && start.date.Valid() {
		end.date, end.dateColumn = start.date, end.clockColumn
		if end.clock.Time < start.clock.Time-start.offset {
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
			p.fail(at.clockColumn, "this is UTC; enter the local time at the "+
				"venue, without an offset: %v", err)
			return
		}

		local := when.Midnight(at.date).Add(at.clock.Time - at.offset).In(zone)
		sinceMidnight := time.Duration(local.Hour())*time.Hour + time.Duration(local.Minute())*time.Minute
		at.date, at.clock = when.DateOf(local), when.Clock{Time: sinceMidnight, Notation: when.FullDay}
		if p.options.Zones != convertZones {
			p.reading.note("times in UTC are converted to %s", zone)
		}
	}
}

// instant reads a detail with date and time. Without an offset it is in the zone of the row's city.
func (p *rowParser) instant(c column) time.Time {
	const advice = "enter the date, time and offset from UTC, such as 2031-05-10T09:00:00-04:00"

	text := p.text(c)
	if exact, err := time.Parse(time.RFC3339, text); err == nil && !exact.IsZero() {
		return exact.Truncate(time.Millisecond)
	}

	year, fits := p.windowYear(c)
	m, err := when.Parse(text, year)
	if errors.Is(err, when.ErrNoYear) {
		p.check(c, err).advise(p.reading.yearFlag())
		return time.Time{}
	}

	// opens may be a date alone, which means the start of that day. closes, the field with After set, needs a time,
	// because a date alone could mean either end of the day.
	hasClock := m.Clock.Valid() || c.field().After == 0
	if err != nil || !m.HasDate() || !hasClock {
		p.fail(c, advice)
		return time.Time{}
	}

	source := sourced{c, m}
	wall := when.Midnight(p.date(source, false)).Add(m.Clock.Time).Truncate(time.Millisecond)
	if !fits && !p.failed[c] {
		p.fail(c, "the year cannot be worked out from the date of the event: "+
			"include it, such as 2031-05-10 09:00")
	}
	if p.failed[c] {
		return time.Time{}
	}
	if m.HasOffset || p.isUTC(source) {
		return wall.Add(-m.Offset)
	}

	zone, err := p.zone()
	if err == nil {
		wall, err = inZone(wall, zone)
	}
	if err != nil {
		p.fail(c, advice+": %v", err)
		return time.Time{}
	}
	return wall
}

// inZone returns the moment at which the clocks in zone show wall, a local time that is stored as if it were UTC. It
// rejects a time that is skipped or repeated when the clocks change.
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
