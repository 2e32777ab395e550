package sheet

import (
	"cmp"
	"errors"
	"strconv"
	"time"

	"dems"
	"dems/internal/importing/sheet/when"
)

// point is the start or the end of an event, put together from its cells.
type point struct {
	date    dems.Date
	clock   when.Clock
	inUTC   bool // the time is at offset from UTC, and toVenue must convert it
	offset  time.Duration
	written when.Moment // the cell that has the time, with its zone

	dateColumn, clockColumn column // the columns from which date and clock were read
}

// sourced is a moment with the column that has it.
type sourced struct {
	column column
	when.Moment
}

// readSchedule reads dates, times and slot, and checks that they agree with an ID that the row has.
func (p *rowParser) readSchedule(id dems.EventID) {
	p.year = p.findYear()
	dated, timed := p.span(colDate), p.span(colStartTime)
	endDated, endTimed := p.span(colEndDate), p.span(colEndTime)
	p.checkKinds(dated, timed, endDated, endTimed)

	start := p.start(id, sourced{colDate, dated.Start}, sourced{colStartTime, timed.Start}, endDated.Start.Clock)
	end := p.end(start, sourced{colEndTime, endTimed.Start}, sourced{colStartTime, timed.End},
		sourced{colDate, dated.End}, sourced{colEndDate, endDated.Start})
	slot := cmp.Or(p.slot(), timed.Slot)

	allDay := p.boolean(colAllDay) || timed.AllDay
	if allDay {
		start, end = wholeDays(start, end)
	}
	if allDay && !id.Valid() && p.row.Details.Title == "" { // only a slot can say which event it is
		slot = cmp.Or(slot, dems.Morning)
	}
	if !p.exported {
		p.settleHalves(&start, &end, slot, id)
	}
	p.addDuration(start, &end)
	p.readZones(&start, &end)
	written := start.date
	p.toVenue(&start, &end)
	p.checkWeekday(written, start)

	row := p.row
	row.Slot, row.SlotNamed = cmp.Or(id.Slot, slot, start.clock.Slot()), id.Slot != 0 || slot != 0
	row.Details.Date, row.Details.StartTime = cmp.Or(start.date, id.Date), start.clock.TimeOfDay()
	if !p.hasBookings() {
		p.setEnd(start, end)
	}

	if id.Slot != 0 && slot != 0 && slot != id.Slot {
		source := colSlot
		if p.text(colSlot) == "" {
			source = colStartTime
		}
		p.fail(source, "the event ID has a different slot, %s", id.Slot)
	}
	if id.Date.Valid() && row.Details.Date != id.Date {
		p.fail(start.dateColumn, "the event ID has a different date, %s", id.Date)
	}
	if !id.Valid() {
		p.checkPlaced()
	}
}

// momentText returns a cell with a date or a time. A date may have its month and its year in other columns.
func (p *rowParser) momentText(c column) string {
	text := p.text(c)
	if c != colDate || text == "" {
		return text
	}

	isDayAlone := len(text) <= len("31")
	if month := p.text(colMonth); isDayAlone && month != "" {
		text += "/" + month
		year := p.text(colYear)
		if p.options.Year != 0 {
			year = strconv.Itoa(p.options.Year)
		}
		if isNumber(month) && len(year) == len("2031") && !p.options.TwoYears {
			return year + "-" + month + "-" + p.text(c)
		}
	}

	if year := p.text(colYear); year != "" && p.options.Year == 0 && p.reading.lacksYear(text, c) {
		return text + " " + bareName(year)
	}
	return text
}

// span reads a cell with dates or times of the event.
func (p *rowParser) span(c column) when.Span {
	text := p.momentText(c)
	if text == "" {
		return when.Span{}
	}

	span, err := p.reading.parseSpan(text, c, p.year)
	isEnd := c == colEndTime || c == colEndDate
	isOfDate := c == colDate || c == colEndDate || errors.Is(err, when.ErrNoSuchDay)
	hasDateColumn := p.text(colDate) != ""

	switch clock := span.Start.Clock.Time; {
	case errors.Is(err, when.ErrNoYear) && (isOfDate || !hasDateColumn):
		p.check(c, err).advise(p.reading.yearFlag())
	case err != nil && !isOfDate:
		p.check(c, when.ErrClock)
	case err != nil:
		p.check(c, err)
	case p.year != 0 && span.Start.IsFarFrom(p.year) && !fullYear.MatchString(text): // March 14, 15 is not in 2015
		p.fail(c, "this does not fit the year %d: enter one date, with a four-digit year", p.year)
	case clock == when.Day && !isEnd:
		p.fail(c, "enter 00:00 of the next day")
	default:
		p.dropSeconds(&span.Start.Clock, isEnd)
		p.dropSeconds(&span.End.Clock, true)
		return span
	}
	return when.Span{}
}

// dropSeconds cuts a time to its minute. That is worth no note for an end such as 23:59:59.
func (p *rowParser) dropSeconds(clock *when.Clock, isEnd bool) {
	seconds := clock.Time % time.Minute
	if seconds != 0 && !(isEnd && seconds >= 59*time.Second) {
		p.reading.note("times are read without their seconds")
	}
	clock.Time -= seconds
}

// checkKinds rejects a time in place of a date, and a date in place of a time.
func (p *rowParser) checkKinds(dated, timed, endDated, endTimed when.Span) {
	if p.text(colDate) != "" && !dated.Start.HasDate() {
		p.check(colDate, when.ErrDate)
	}
	if p.text(colEndDate) != "" && !endDated.Start.HasDate() {
		p.check(colEndDate, when.ErrDate)
	}
	if endDated.End != (when.Moment{}) {
		p.fail(colEndDate, "enter one date, such as 2031-03-04")
	}
	if dated.Start.HasDate() && timed.Start.HasDate() && !timed.Start.Clock.Valid() {
		p.check(colStartTime, when.ErrClock)
	}
	if endTimed.Slot != 0 || endTimed.End != (when.Moment{}) {
		p.fail(colEndTime, "enter a time of day, such as 22:00")
	}
}

// start returns the start from the columns date and startTime. If id has a date, that decides the order of day and
// month.
func (p *rowParser) start(id dems.EventID, dated, timed sourced, endClock when.Clock) (start point) {
	start.dateColumn = colDate
	for _, source := range []sourced{dated, timed} {
		if !source.HasDate() {
			continue
		}

		found := id.Date
		if !id.Date.Valid() || !source.MayBe(id.Date) {
			found = p.date(source, id.Date.Valid())
		}
		if start.date.Valid() && found.Valid() && found != start.date && !source.IsUTC() {
			p.fail(source.column, "the column %s has a different date", p.name(colDate))
		}
		start.date, start.dateColumn = found, source.column
	}

	// Applications write a date without a time as midnight. So midnight counts as no time, unless the end has a real
	// time, or the column has other times and this one is in UTC.
	const lastMinute = when.Day - time.Minute
	endsAtHour := endClock.Time != 0 && endClock.Time < lastMinute
	isInstant := p.isUTC(dated) && p.reading.dates.timed[colDate]
	if dated.Clock.Time == 0 && !endsAtHour && !isInstant {
		dated.Clock = when.Clock{}
	}

	if dated.Clock.Time != 0 && timed.Clock.Valid() && dated.Clock.Time != timed.Clock.Time {
		p.fail(colStartTime, "the column %s has a different time", p.name(colDate))
	}
	if !timed.Clock.Valid() {
		timed = dated
	}
	start.clock = timed.Clock
	start.clockColumn = timed.column
	start.inUTC = timed.Clock.Valid() && p.isUTC(timed)
	start.written = timed.Moment
	return start
}

// end combines sources, the cells that may specify the end. They must agree.
func (p *rowParser) end(start point, sources ...sourced) (end point) {
	for _, source := range sources {
		if source.HasDate() {
			found := p.endDate(start.date, source)
			if end.date.Valid() && found.Valid() && found != end.date {
				p.fail(source.column, "the column %s has a different date", p.name(end.dateColumn))
			}
			end.date, end.dateColumn = found, source.column
		}

		// Midnight or 23:59 in the end date column counts as no time, unless the start date column has a time too.
		atEdge := source.Clock.Time == 0 || source.Clock.Time >= when.Day-time.Minute
		startsInDateColumn := start.clock.Valid() && start.clockColumn == colDate
		dateAlone := source.column == colEndDate && atEdge && !startsInDateColumn
		switch {
		case !source.Clock.Valid() || dateAlone:
		case end.clock.Valid() && !atEdge && end.clock.Time%noon != source.Clock.Time%noon && end.inUTC == p.isUTC(source):
			p.fail(source.column, "the column %s has a different end", p.name(end.clockColumn))
		case !end.clock.Valid():
			end.clock = source.Clock
			end.clockColumn = source.column
			end.written = source.Moment
			end.inUTC = p.isUTC(source) || start.inUTC && !source.HasOffset && source.column == start.clockColumn
		}
	}
	return end
}

// endDate reads the last day of an event that begins on first. A date without a year and in an earlier month is in the
// following year.
func (p *rowParser) endDate(first dems.Date, source sourced) dems.Date {
	if first.Valid() && source.MayBe(first) {
		return first
	}

	last := p.date(source, false)
	if last.Valid() && last.Month < first.Month && last.Year == first.Year && p.reading.lacksYear(p.text(source.column), source.column) {
		return when.DateOf(when.Midnight(last).AddDate(1, 0, 0))
	}
	return last
}

// date returns the date of source, with day and month in the file's order. A heading such as "dd/mm/yyyy" does not
// decide that order, because a spreadsheet may have rewritten the dates below it. But a conflict with the heading is
// reported, so that one mistyped date cannot silently decide. anyOrder means that the caller rejects both readings, so
// the user need not choose one.
func (p *rowParser) date(source sourced, anyOrder bool) dems.Date {
	c := source.column
	dates := &p.reading.dates
	given := p.options.DateOrder

	contradicts := given == "" && dates.order != "" && p.hinted[c] != "" && p.hinted[c] != dates.order
	if contradicts && source.DependsOnOrder() {
		p.fail(c, "the heading says %s, but %s has %s: correct that date, or pass --date-order",
			p.hinted[c], dates.shownAt, dates.order).advise(dates.orderFlag(dates.order, p.cell(c), source.Moment))
	}

	order := cmp.Or(given, dates.order)
	if anyOrder || p.exported {
		order = cmp.Or(order, source.Shows())
	}
	if anyOrder {
		order = cmp.Or(order, when.DayFirst)
	}

	date, err := source.Date(order)
	switch {
	case err == nil:
	case errors.Is(err, when.ErrNoOrder):
		dayFirst, _ := source.Date(when.DayFirst)
		monthFirst, _ := source.Date(when.MonthFirst)
		p.fail(c, "this may be %s or %s: pass --date-order dmy or --date-order mdy", spell(dayFirst), spell(monthFirst)).
			advise(dates.orderFlag(p.hinted[c], p.cell(c), source.Moment))
	case given != "":
		p.fail(c, "there is no such day with --date-order %s", given)
	default:
		p.fail(c, "the file mixes the orders of day and month: %s has %s; use the same format for all dates, "+
			"ideally 2031-03-04",
			dates.shownAt, dates.order)
	}
	return date
}

func (p *rowParser) slot() dems.Slot {
	text := p.text(colSlot)
	slot, ok := when.ParseSlot(text)
	if !ok && text != "" {
		p.fail(colSlot, "enter morning, afternoon or evening")
	}
	return slot
}

// wholeDays drops the times of an event that lasts all day. Calendars end one at the midnight after it.
func wholeDays(start, end point) (point, point) {
	if end.clock.Valid() && end.clock.Time == 0 && end.date.Compare(start.date) > 0 {
		end.date = addDays(end.date, -1)
	}

	start.clock, start.inUTC = when.Clock{}, false
	end.clock, end.inUTC = when.Clock{}, false
	return start, end
}

func addDays(date dems.Date, days int) dems.Date {
	return when.DateOf(when.Midnight(date).AddDate(0, 0, days))
}

// settleHalves decides whether times such as 7:30 are AM or PM, from slot and from each other. The slot of id is used
// only for an hour with one digit, because an event with a short ID may start outside its slot.
func (p *rowParser) settleHalves(start, end *point, slot dems.Slot, id dems.EventID) {
	if start.inUTC || end.inUTC {
		return
	}

	if start.clock.Notation == when.OneDigit {
		slot = cmp.Or(slot, id.Slot)
	}
	start.clock = start.clock.In(slot)

	if slot == 0 && (!end.clock.Valid() || end.clock.IsOpen()) && !start.written.HasOffset {
		p.settleStart(start)
	}

	if end.date.Valid() && end.date != cmp.Or(start.date, id.Date) {
		return
	}

	var err error
	start.clock, end.clock, err = when.Settle(start.clock, end.clock)
	p.check(end.clockColumn, err)
}

// addDuration finds the end of an event that has none from its duration.
func (p *rowParser) addDuration(start point, end *point) {
	text := p.text(colDuration)
	if text == "" || end.clock.Valid() {
		return
	}

	length, err := when.ParseDuration(text, p.unit)
	p.check(colDuration, err)

	switch {
	case length == 0:
	case start.clock.Valid() && !end.date.Valid():
		sum := start.clock.Time + length
		*end = point{
			clock: when.Clock{Time: sum % when.Day, Notation: when.FullDay}, inUTC: start.inUTC,
			dateColumn: colDuration, clockColumn: colDuration,
		}
		if start.date.Valid() {
			end.date = addDays(start.date, int(sum/when.Day))
		}
	case start.date.Valid() && !end.date.Valid():
		end.date, end.dateColumn = addDays(start.date, int((length-1)/when.Day)), colDuration
	}
}

// setEnd enters the end into the row. An end date is a detail only where the times do not imply it.
func (p *rowParser) setEnd(start, end point) {
	details := &p.row.Details
	details.EndTime = end.clock.TimeOfDay()
	first, last := details.Date, end.date

	timed := start.clock.Valid() && end.clock.Valid()
	overnight := timed && details.EndTime < details.StartTime
	switch {
	case !last.Valid():
	case last.Compare(first) < 0:
		p.fail(end.dateColumn, "the event ends before it begins, on %s", spell(first))
	case p.exported || !first.Valid():
		details.EndDate = last
	case last == first && overnight && end.clock.Time%when.Day > endOfNight:
		p.fail(end.clockColumn, "the event ends before it begins, at %s", details.StartTime)
	case last == first: // many programmes list the hours after midnight under the previous day
		p.row.LastDay = first
	case timed && end.clock.Time == when.Day:
		// 24:00 is stored as 00:00, which would end the event as its last day begins.
		details.EndDate = cmp.Or(addDays(last, 1), last)
	case overnight && last == addDays(first, 1):
		p.row.LastDay = last
	default:
		details.EndDate = last
	}
}

// checkPlaced rejects a row without an ID that does not say when its event is. A row with a title needs no time if the
// cluster supports custom IDs.
func (p *rowParser) checkPlaced() {
	if p.failed[colEventID] || p.failed[colDate] || p.failed[colStartTime] || p.failed[colSlot] {
		return
	}

	switch row := p.row; {
	case !row.Details.Date.Valid() && p.has(colEventID) && !p.has(colDate) && !p.has(colStartTime):
		p.fail(colEventID, "the cell is empty: enter an event ID, such as TORM100531").Without = nil
	case !row.Details.Date.Valid():
		p.fail(colDate, "the date is missing: enter one, such as 2031-03-04")
	case row.Slot != 0 || row.Details.Title != "":
	case p.has(colSlot):
		p.fail(colSlot, "the cell is empty: enter morning, afternoon or evening")
	default:
		p.fail(colStartTime, "the time is missing: enter one, such as 19:00, or a slot: morning, afternoon or evening")
	}
}
