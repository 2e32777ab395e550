package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/width"

	"dems"
	"dems/internal/field"
	"dems/internal/input"
)

// Options are what a file need not say itself.
type Options struct {
	// User is who imports. A manager's city is that of rows without one.
	User dems.UserID
	// Cities are those of the cluster.
	Cities dems.Cities
	// CityNamed finds a city by its name.
	CityNamed func(name string) (dems.City, error)
	// Type is that of rows without one; 0: there is no default.
	Type dems.EventType
	// Capacity is that of all events if a table lacks the column, else of new events with an empty cell.
	Capacity uint32
	// DateOrder overrides what the file shows.
	DateOrder DateOrder
}

// rowParser makes a command of one record. It keeps the first problem, and goes on with zero values.
type rowParser struct {
	file    *File
	options *Options
	table
	record  *record
	problem *Problem
}

// parse returns the command that a record asks for.
func (f *File) parse(r *record, options *Options) (command dems.Command, problem *Problem) {
	switch {
	case f.Format == NDJSON:
		command, problem = parseLine(r.JSON, options)
	case r.Problem != nil:
		problem = r.Problem
	default:
		p := rowParser{file: f, options: options, table: f.tables[r.Table], record: r}
		command = p.command()
		problem = p.problem
	}

	if problem != nil {
		problem.Place = f.place(r)
	}
	return command, problem
}

func (p *rowParser) text(c column) string { return p.record.text(c) }

// text returns a cell that is parsed. Keyboards for Japanese and Chinese type digits in full width.
func (r *record) text(c column) string {
	text := input.Trim(r.Cells[c])
	if utf8.RuneCountInString(text) == len(text) {
		return text
	}
	return width.Fold.String(text)
}

// check notes an error, if there is one, as the problem of a column.
func (p *rowParser) check(c column, err error) {
	if err != nil && p.problem == nil {
		p.problem = &Problem{Column: p.name(c), Value: p.record.Cells[c], Cause: cause(err)}
	}
}

func (p *rowParser) fail(c column, format string, arguments ...any) {
	p.check(c, fmt.Errorf(format, arguments...))
}

// cause returns an error's text without the code that errors of the domain begin with.
func cause(err error) string {
	if refusal, ok := errors.AsType[*dems.Error](err); ok {
		return refusal.Detail
	}
	return err.Error()
}

func (p *rowParser) command() dems.Command {
	event := p.writtenEvent()

	if p.hasBookings() {
		// Beside an ID, a date or a city in a list of bookings may be that of the order.
		if !event.ID.Valid() {
			event.ID, _ = p.schedule(event.ID)
		}
		return dems.Command{Op: dems.BookEvent, Event: p.withType(event), Customer: p.customer()}
	}

	var start dems.TimeOfDay
	event.ID, start = p.schedule(event.ID)
	return dems.Command{
		Op: dems.AddEvent, Event: p.withType(event), Capacity: p.capacity(), Patch: p.patch(event.ID.Date, start),
	}
}

// writtenEvent reads the column eventID, which may have a type as well: seminar/TORM100519.
func (p *rowParser) writtenEvent() (event dems.EventKey) {
	text := p.text(colEventID)
	if text == "" {
		return event
	}

	ok := true
	if eventType, id, both := strings.Cut(text, "/"); both {
		event.Type, ok = dems.ParseEventType(eventType)
		text = id
	}
	if ok {
		event.ID, ok = dems.ParseEventID(text)
	}

	switch {
	case !ok && foldName(p.name(colEventID)) == "event" && !strings.ContainsAny(text, "0123456789"):
		p.fail(colEventID, "this is no event ID, as TORM100531 is; if the column has titles, name it title")
	case !ok:
		p.fail(colEventID, "write a city, M, A or E, and a day that exists as ddmmyy, as in TORM100531")
	default:
		p.checkCity(colEventID, event.ID.City)
	}
	return event
}

func (p *rowParser) checkCity(c column, city dems.City) {
	if !p.options.Cities.Has(city) {
		p.fail(c, "there is no city %s; the cluster has %s", city, p.options.Cities)
	}
}

func (p *rowParser) withType(event dems.EventKey) dems.EventKey {
	text := p.text(colEventType)
	written, ok := dems.ParseEventType(text)

	switch {
	case text != "" && !ok:
		p.fail(colEventType, "write conference, seminar or tradeshow")
	case ok && event.Type != 0 && written != event.Type:
		p.fail(colEventType, "the column %s says %s", p.name(colEventID), event.Type)
	}

	event.Type = cmp.Or(event.Type, written, p.options.Type)
	if event.Type == 0 {
		p.fail(colEventType, "the type is missing: write conference, seminar or tradeshow, or give --type")
	}
	return event
}

func (p *rowParser) customer() dems.UserID {
	customer, ok := dems.ParseUserID(p.text(colCustomer))
	if !ok || !customer.IsCustomer() {
		p.fail(colCustomer, "write a customer ID: a city, C and four digits, as in MTLC0001")
	}

	p.checkCity(colCustomer, customer.City)
	return customer
}

func (p *rowParser) capacity() uint32 {
	text := p.text(colCapacity)
	switch {
	case !p.has(colCapacity):
		return p.options.Capacity
	case text == "":
		return 0
	}

	capacity, err := parseCount(text, 1, dems.MaxCapacity, p.decimalComma)
	p.check(colCapacity, err)
	return capacity
}

// patch reads the details of an event whose start is read. An empty cell is no part of it, so it keeps
// the value.
func (p *rowParser) patch(date dems.Date, start dems.TimeOfDay) *dems.Patch {
	details := dems.Details{StartTime: start}
	var numbers []dems.Parameter // 0 is a value, too

	for n := range field.Table {
		row, c := &field.Table[n], colDetails+column(n)
		if c == colStartTime || p.record.Cells[c] == "" {
			continue
		}

		parameter := dems.Parameter(row.Parameter)
		switch value := details.Field(parameter).(type) {
		case *string:
			*value = p.record.Cells[c]
		case *dems.TimeOfDay:
			*value = p.timeOfEvent(c, date)
		case *time.Time:
			*value = p.instant(c)
		case *uint32:
			if p.text(c) != "" {
				*value, numbers = p.number(c, row.Max), append(numbers, parameter)
			}
		}
		p.check(c, details.Validate()) // the fields before it have passed, or are the problem already
	}
	return dems.NewPatch(details, numbers...)
}

// number reads a detail that is a whole number.
func (p *rowParser) number(c column, most int) uint32 {
	number, err := parseCount(p.text(c), 0, uint32(most), p.decimalComma)
	p.check(c, err)
	return number
}

// instant reads a detail with date, time and offset.
func (p *rowParser) instant(c column) time.Time {
	text := p.text(c)
	if text == "" {
		return time.Time{}
	}
	if exact, err := time.Parse(time.RFC3339, text); err == nil && !exact.IsZero() {
		return exact.Truncate(time.Millisecond)
	}

	m, err := p.file.moments.parse(text)
	if err != nil || !m.hasDate() || !m.hasOffset {
		p.fail(c, "write date, time and offset from UTC, as in 2031-05-10T09:00:00-04:00")
		return time.Time{}
	}
	return day(p.date(c, m)).Add(m.clock - m.offset).Truncate(time.Millisecond)
}
