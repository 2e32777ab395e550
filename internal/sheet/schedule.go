package sheet

import (
	"cmp"
	"errors"
	"time"

	"dems"
)

// schedule reads date, slot, start time and city. It returns the ID that they give, or the written ID
// if they agree with it, and the start time.
func (p *rowParser) schedule(written dems.EventID) (dems.EventID, dems.TimeOfDay) {
	slot, startIsSlot := parseSlot(p.text(colStartTime))

	var start moment
	if !startIsSlot {
		start = p.atVenue(colStartTime)
		if start.hasDate() && p.text(colDate) != "" && !start.hasClock {
			p.check(colStartTime, errClock)
		}
	}
	dated := p.atVenue(colDate)
	if dated.hasClock && !dated.hasDate() {
		p.check(colDate, errDate)
	}

	id := dems.EventID{City: p.city(), Slot: cmp.Or(p.slot(), slot), Date: p.day(written.Date, dated, start)}
	clock, timed := p.startClock(dated, start)

	if written.Valid() {
		p.checkAgreement(written, id)
		id = written
	} else {
		if timed {
			id.Slot = cmp.Or(id.Slot, slotAt(clock))
		}
		id.City = cmp.Or(id.City, p.options.User.City)
		p.checkComplete(id)
	}

	if !timed {
		return id, 0
	}
	return id, timeOfDay(clock)
}

// atVenue reads a cell with the date or the time at the venue. An offset other than 0 is the venue's.
func (p *rowParser) atVenue(c column) moment {
	text := p.text(c)
	if text == "" {
		return moment{}
	}

	m, err := p.file.moments.parse(text)
	switch {
	case err != nil && c != colDate && !errors.Is(err, errNoSuchDay):
		p.check(c, errClock)
	case err != nil:
		p.check(c, err)
	case m.clock%time.Minute != 0:
		p.fail(c, "write hours and minutes, without seconds")
	case m.clock == 24*time.Hour && c != colEndTime:
		p.fail(c, "write 00:00 of the next day")
	case m.hasOffset && m.offset == 0 && (m.clock != 0 || c != colDate): // programs write UTC wherever the venue is
		p.fail(c, "this is UTC; write the time at the venue, without an offset")
	}
	return m
}

// startClock returns the start time. Midnight after a date is how programs write a date alone.
func (p *rowParser) startClock(dated, start moment) (clock time.Duration, timed bool) {
	if dated.clock != 0 && start.hasClock && dated.clock != start.clock {
		p.fail(colStartTime, "the column %s has another time", p.name(colDate))
	}
	if start.hasClock {
		return start.clock, true
	}
	return dated.clock, dated.clock != 0
}

// day returns the date that the columns date and startTime give. An ID settles the order of its row.
func (p *rowParser) day(written dems.Date, dated, start moment) (date dems.Date) {
	for _, source := range []struct {
		column column
		moment
	}{{colDate, dated}, {colStartTime, start}} {
		if !source.hasDate() {
			continue
		}

		found := written
		if !written.Valid() {
			found = p.date(source.column, source.moment)
		} else if written != source.dayFirst && written != source.monthFirst {
			p.fail(source.column, "the event ID has another date, %s", written)
		}

		if date.Valid() && found != date {
			p.fail(source.column, "the column %s has another date", p.name(colDate))
		}
		date = found
	}
	return date
}

// date returns the date of a cell in the order of the file. A heading does not settle the order, since
// a spreadsheet may rewrite the dates below it. But one mistyped date must not overrule it silently.
func (p *rowParser) date(c column, m moment) dems.Date {
	shown, hinted := p.file.orderShown, p.hinted[c]
	if p.options.DateOrder == "" && shown != "" && hinted != "" && hinted != shown && m.dayFirst != m.monthFirst {
		p.fail(c, "the heading says %s, but %s has %s: correct that date, or give --date-order",
			hinted, p.file.orderShownAt, shown)
	}

	date, err := m.date(cmp.Or(p.options.DateOrder, shown))

	switch {
	case !errors.Is(err, errDateOrder):
		p.check(c, err)
	case p.options.DateOrder != "":
		p.fail(c, "there is no such day with --date-order %s", p.options.DateOrder)
	default:
		p.fail(c, "the file mixes the orders of day and month: %s has %s; write all dates alike, best as 2031-03-04",
			p.file.orderShownAt, p.file.orderShown)
	}
	return date
}

func (p *rowParser) slot() dems.Slot {
	text := p.text(colSlot)
	slot, ok := parseSlot(text)
	if !ok && text != "" {
		p.fail(colSlot, "write morning, afternoon or evening")
	}
	return slot
}

func (p *rowParser) city() dems.City {
	text := p.text(colCity)
	city, ok := dems.ParseCity(text)
	if text == "" || ok && p.options.Cities.Has(city) {
		return city
	}

	city, err := p.options.CityNamed(text)
	p.check(colCity, err)
	return city
}

// checkAgreement refuses a row whose columns contradict its ID. The start time may be in any slot.
func (p *rowParser) checkAgreement(written, given dems.EventID) {
	if given.City.Valid() && given.City != written.City {
		p.fail(colCity, "the event ID has another city, %s", written.City)
	}

	source := colSlot
	if p.text(colSlot) == "" {
		source = colStartTime
	}
	if given.Slot != 0 && given.Slot != written.Slot {
		p.fail(source, "the event ID has another slot, %s", written.Slot)
	}
}

func (p *rowParser) checkComplete(id dems.EventID) {
	switch {
	case !id.Date.Valid() && p.has(colEventID):
		p.fail(colEventID, "the cell is empty: write an event ID, as in TORM100531")
	case !id.Date.Valid():
		p.fail(colDate, "the date is missing: write one, as in 2031-03-04")
	case id.Slot == 0 && p.has(colSlot):
		p.fail(colSlot, "the cell is empty: write morning, afternoon or evening")
	case id.Slot == 0:
		p.fail(colStartTime, "the time is missing: write one, as in 19:00, or a slot: morning, afternoon or evening")
	}
}

// timeOfEvent reads a time of an event on a date, other than its start.
func (p *rowParser) timeOfEvent(c column, date dems.Date) dems.TimeOfDay {
	end := p.atVenue(c)
	if !end.hasClock {
		if end.hasDate() {
			p.check(c, errClock)
		}
		return 0
	}

	near := func(other dems.Date) bool {
		return other == date || other.Valid() && day(other).Equal(day(date).AddDate(0, 0, 1))
	}
	if end.hasDate() && !near(end.dayFirst) && !near(end.monthFirst) {
		p.fail(c, "an event ends on its day or in the night after it")
	}
	return timeOfDay(end.clock)
}
