package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/field"
	"dems/internal/program/input"
)

// Row is what a row of a table, or a line of NDJSON, asks for.
type Row struct {
	Location
	Index int // among the rows of the file, from 0

	// Command is whole for NDJSON. For a table it has no Patch, and no event ID unless the row names one. A booking
	// or a hold with an OrderID is an item of that order, and one with a Ticket is a line of a guest list.
	//
	// An addEvent with both a capacity and CapacityFollows takes two requests: the number, and then null.
	Command dems.Command
	// Exported says that the row is an item of an order in a file that DEMS has written.
	Exported bool

	// The following fields, up to Contact, are set only for tables. A field is zero if the row does not have it.

	City dems.City
	Slot dems.Slot // that of a short ID, of a cell, or else of the start time
	// SlotNamed says that the slot does not just follow from the start time.
	SlotNamed bool
	// Details have the date of a short ID, too. An end date that the times imply is in LastDay instead.
	Details dems.Details
	LastDay dems.Date
	Zeros   []dems.Parameter // the details whose cells have the number 0, or say no
	Source  IDSource         // of Command.Customer
	Contact Contact          // only from Reading.RowsWithContacts
	// LacksOrder means that the row specifies no order, and Command.OrderID was generated. That happens if the row, or
	// another row of the same guest, has ticket types, which need an order.
	LacksOrder bool

	// Cancelled says that the row is not wanted, or is a hold that has expired. It has no Problems, and has its other values
	// as far as they can be read.
	Cancelled bool
	// IsWithdrawn says that a cell of a table calls the booking or the event off, as "Refunded" and "Draft" do.
	IsWithdrawn bool
	// Reason is why a row of events is withdrawn.
	Reason Reason
	// IsVague says that a cancelled row of events has no ID, and that a cell that identifies its event cannot be read.
	IsVague bool
	// Unchosen says that --only leaves the row out. Cancelled is true of it, too.
	Unchosen bool
	// Problems has one for each cell that cannot be read. With any, the values are incomplete.
	Problems []*Problem
}

// rowParser converts one record to a Row. After a problem it continues with zero values.
type rowParser struct {
	reading *Reading
	options *Options
	*layout
	record *record
	row    *Row
	failed [columnCount]bool
	year   int // of dates without one
}

// newParser returns a parser that overwrites a row.
func (r *Reading) newParser(record *record, row *Row) *rowParser {
	*row = Row{Location: r.file.location(record)}
	return &rowParser{reading: r, options: &r.options, layout: r.layouts[record.Table], record: record, row: row}
}

// parse overwrites a row with what a record asks for.
func (r *Reading) parse(record *record, row *Row, withContact bool) {
	if r.file.Format == NDJSON {
		*row = Row{Location: r.file.location(record)}
		if problem := r.parseLine(record.JSON, row); problem != nil {
			problem.Location, row.Problems = row.Location, []*Problem{problem}
		}
		return
	}

	p := r.newParser(record, row)
	p.row.Command.Op = dems.AddEvent
	if p.hasBookings() {
		p.row.Command.Op = dems.BookEvent
	}

	isHidden := record.Hidden && r.options.hiddenRows == skipHidden
	if problem := cmp.Or(p.checkShift(), p.checkOperation()); problem != nil {
		row.Cancelled, row.Unchosen = isHidden, isHidden
		if !isHidden {
			problem.Location, row.Problems = row.Location, []*Problem{problem}
		}
		return
	}

	unmet := p.unmetChoice()
	row.Unchosen = isHidden || unmet >= 0
	row.IsWithdrawn = !isHidden && p.isWithdrawn(unmet)
	row.Cancelled = row.Unchosen || row.IsWithdrawn

	p.checkFaults()
	if p.hasBookings() {
		p.readBooking()
	} else {
		p.readEvent()
	}
	if withContact && p.hasBookings() {
		p.readContact()
	}
	if row.Cancelled {
		row.Problems = nil
	}
}

// isWithdrawn reports whether a cell calls the row off. unmet is the result of unmetChoice.
func (p *rowParser) isWithdrawn(unmet int) bool {
	if unmet < 0 {
		return p.isCancelled()
	}

	// A row that another column rules out, such as the day, may be meant for another event.
	for index, values := range p.chosen {
		text := p.cellAt(index)
		isStatus := p.meanings[index].column == colStatus || !isBoolean(text)
		if !slices.Contains(values, plainValue(text)) && !(isStatus && judge(valueOf(text)) == unwanted) {
			return false
		}
	}
	return true
}

// Blame returns a problem with value in the row at. name is the meaning of the column, as in --column. The problem
// shows the heading that the file uses for it.
func (r *Reading) Blame(at Location, name, value, cause string) *Problem {
	l := r.layouts[slices.IndexFunc(r.layouts, func(l *layout) bool { return l.sheet == at.Sheet })]
	found, _ := knownHeading(name)

	problem := &Problem{Location: at, Column: l.name(found.column), Value: value, Cause: cause}
	if found.column == colEventID && !l.has(colEventID) {
		problem.Column = l.name(colDate)
	}
	return problem
}

// cell returns a cell as the file has it.
func (p *rowParser) cell(c column) string {
	if p.given[c] != "" {
		return p.given[c]
	}
	return p.cellAt(p.index[c])
}

func (p *rowParser) cellAt(index int) string {
	if index >= 0 && index < len(p.record.Cells) {
		return p.record.Cells[index]
	}
	return ""
}

// text returns the cell of the column c, normalised for parsing. It returns "" if the cell has no value, or has a
// problem.
func (p *rowParser) text(c column) string {
	switch {
	case !p.has(c) || p.failed[c]:
		return ""
	case p.exported:
		return plainDigits(input.Trim(p.cell(c)))
	}
	return valueOf(p.cell(c))
}

// check notes an error, if there is one, as the problem of a column. It returns that problem, so that advice can
// be added. A cell has one problem at most.
func (p *rowParser) check(c column, err error) *Problem {
	if err == nil {
		return nil
	}

	problem := &Problem{Location: p.row.Location, Column: p.name(c), Value: p.cell(c), Cause: cause(err), Kind: kindOf(err)}
	if c == colCapacity || c >= colPerson && c <= colActive { // remarks about a guest end up in these columns
		problem.Value = p.reading.file.mask.sample(problem.Value)
	}
	if p.isUnfit[c] {
		problem.Answers = []Flag{*p.ignoring[c]}
	}
	if (c == colEventID || c == colEventType || c == colCity) && !p.hasBookings() {
		problem.Without = p.ignoring[c]
	}

	if !p.failed[c] {
		p.failed[c] = true
		p.row.Problems = append(p.row.Problems, problem)
	}
	return problem
}

// optionalColumns may be ignored if their values cannot be read. That changes dates or seats, so it is never advised.
var optionalColumns = []column{colCapacity, colStartTime, colEndTime, colEndDate, colDuration, colAllDay, colTicket}

// askAbout adds a problem with the cell at index that any of answers settles.
func (p *rowParser) askAbout(index int, answers []Flag, cause string) *Problem {
	problem := &Problem{Location: p.row.Location, Column: columnLetters(index), Value: p.cellAt(index), Cause: cause, Answers: answers}
	if index != p.index[colTitle] {
		problem.Value = p.reading.file.mask.sample(problem.Value)
	}
	if index < len(p.cells) {
		problem.Column = p.heading(index)
	}
	p.row.Problems = append(p.row.Problems, problem)
	return problem
}

func (p *rowParser) fail(c column, format string, arguments ...any) *Problem {
	problem := p.check(c, fmt.Errorf(format, arguments...))
	problem.Kind = format
	return problem
}

// advise gives a problem the flag that settles it. The column is then no candidate for being left out.
func (p *Problem) advise(fix *Flag) {
	if fix != nil {
		p.Fix = fix
		p.Without, p.Answers = nil, nil
	}
}

// cause returns an error's text without the code that errors of the domain begin with.
func cause(err error) string {
	if refusal, ok := errors.AsType[*dems.Error](err); ok {
		return refusal.Detail
	}
	return err.Error()
}

// checkFaults adds a problem for each cell that is needed but could not be read, such as a formula without a result.
func (p *rowParser) checkFaults() {
	for _, fault := range p.record.Faults {
		if c := slices.Index(p.index[:], fault.Index); c >= 0 {
			p.check(column(c), errors.New(p.reading.file.causes[fault.Cause])).Without = nil
		}
	}
}

// checkShift returns the problem of the whole record, if any. Cells beyond the header are accepted if the user has
// ignored their column. That is advised only if several rows have such cells, and no other sign that a stray separator
// has shifted them.
func (p *rowParser) checkShift() *Problem {
	const fewRows = 2

	problem := p.record.Problem
	if problem == nil || p.record.Beyond == 0 {
		return problem
	}

	remarks := newMapping(columnLetters(p.record.Beyond), colIgnored)
	if slices.Contains(p.options.Columns, remarks) {
		return nil
	}
	if p.overlong > fewRows {
		problem.Kind = "overlong"
		problem.Fix = &Flag{Name: FlagColumn, Value: remarks.String(),
			Why: "treats cells beyond the last heading as comments; check that no stray separator has shifted those rows"}
	}
	return problem
}

// checkOperation rejects a row whose op column differs from the operation of its table. That can happen in a table that
// was converted from NDJSON or from the change feed. A row that says cancelEvent must not book a seat.
func (p *rowParser) checkOperation() *Problem {
	if p.opIndex < 0 || p.opIndex >= len(p.record.Cells) {
		return nil
	}

	text, done := p.record.Cells[p.opIndex], p.row.Command.Op
	if named, known := dems.ParseOp(text); !known || named == done {
		return nil
	}
	return &Problem{Column: p.heading(p.opIndex), Value: text,
		Cause: fmt.Sprintf("every row of this table is %s; write other operations as NDJSON", done)}
}

func (p *rowParser) boolean(c column) bool {
	value, known := parseBoolean(p.text(c))
	if !known && p.text(c) != "" {
		p.fail(c, "enter yes or no")
	}
	return value
}

func (p *rowParser) readBooking() {
	event := p.writtenEvent(p.options.User.City)

	// If a booking has an event ID, its date and city are not read, because they may be those of the order.
	if !event.ID.Valid() && !p.failed[colEventID] {
		p.row.City = cmp.Or(p.city(), p.options.User.City)
		p.row.Details.Title, p.row.Details.Venue = p.prose(colTitle), p.prose(colVenue)
		p.readSchedule(event.ID)
	}
	p.row.Command.Event, p.row.Command.Customer = p.withType(event), p.customer()
	p.readParty()
}

func (p *rowParser) readEvent() {
	named := p.city()
	event := p.writtenEvent(cmp.Or(named, p.options.User.City))
	if event.ID.Valid() && named.Valid() && named != event.ID.City {
		p.fail(colCity, "the event ID has a different city, %s", event.ID.City)
	}
	p.row.City = cmp.Or(event.ID.City, named, p.options.User.City)

	for _, c := range textColumns {
		*p.row.Details.Field(dems.Parameter(c.field().Parameter)).(*string) = p.prose(c)
	}
	p.readSchedule(event.ID)
	p.row.Command.Event, p.row.Command.Capacity = p.withType(event), p.capacity()
	p.readOtherDetails()

	switch p.price() {
	case priced:
		p.row.Details.Paid = true
	case free:
		p.clear(colPaid.field())
	}
	if p.row.IsWithdrawn {
		p.row.Reason = p.reason()
		p.row.IsVague = !event.ID.Valid() && slices.ContainsFunc(identifyingColumns, func(c column) bool { return p.failed[c] })
	}
	if p.row.Cancelled { // the event that it calls off has no marker
		p.row.Details.Title, _ = withoutMarker(p.row.Details.Title)
	}
}

// identifyingColumns tell an event from the others of its day.
var identifyingColumns = []column{colEventID, colEventType, colCity, colDate, colStartTime, colSlot, colZone, colAllDay, colTitle, colVenue}

// prose reads a free-text column, such as the title, and checks its length and characters.
func (p *rowParser) prose(c column) string {
	text := p.cell(c)
	if text == "" || p.failed[c] || !p.exported && isPlaceholder(input.Trim(text)) {
		return ""
	}

	if restored := restoreWindows1252(text); restored != text {
		p.reading.note("the characters U+0080 to U+009F are read as those of Windows-1252")
		text = restored
	}

	err := checkText(text, c.field())
	switch {
	case err == nil:
		return text
	case p.options.Shorten:
		p.reading.note("texts in the column %s are shortened to fit", Excerpt(p.name(c)))
		return fitText(text, c.field())
	}

	problem := p.check(c, err)
	problem.Cause += "; --shorten makes it fit"
	problem.advise(&Flag{Name: FlagShorten, Why: "truncates text that is too long, and replaces forbidden " +
		"characters with spaces"})
	return text
}

func (p *rowParser) capacity() uint32 {
	text := p.text(colCapacity)
	switch {
	case !p.has(colCapacity) && p.text(colPlan) == "":
		return p.options.Capacity
	case text == "":
		return 0
	case strings.EqualFold(text, Following):
		p.row.Command.CapacityFollows = true
		return 0
	}

	if number, follows := strings.CutSuffix(strings.ToLower(text), followingSuffix); follows {
		text, p.row.Command.CapacityFollows = input.Trim(number), true
	}

	capacity, err := parseCount(plainCount(text), 1, dems.MaxCapacity, p.separator == ';')
	if err == nil {
		return capacity
	}

	_, notZero := parseCount(text, 0, 0, p.separator == ';')
	if notZero != nil {
		p.check(colCapacity, err)
	} else if p.options.Capacity == 0 {
		p.fail(colCapacity, "%v; with --capacity, 0 counts as an empty cell", err).advise(&CapacityFlag)
	}
	return capacity
}

// readOtherDetails reads the details other than texts, the schedule and the price. An empty cell stays zero, so it keeps
// the value.
func (p *rowParser) readOtherDetails() {
	for n := range field.Table {
		row, c := &field.Table[n], colDetails+column(n)
		if p.text(c) == "" {
			continue
		}

		parameter := dems.Parameter(row.Parameter)
		switch value := p.row.Details.Field(parameter).(type) {
		case *time.Time:
			*value = p.instant(c)
			window := dems.Details{Opens: p.row.Details.Opens, Closes: p.row.Details.Closes}
			if p.check(c, window.Validate()) != nil {
				*value = time.Time{}
			}
		case *uint32:
			number, err := parseCount(p.text(c), uint32(row.Min), uint32(row.Max), p.separator == ';')
			p.check(c, err)

			if number == 0 {
				p.clear(row)
			} else {
				*value = number
			}
		case *dems.Categories:
			*value = p.categories(c)
		case *dems.PlanID:
			*value = p.planID(c)
		case *dems.PlaceList:
			*value = p.placeList(c, "", p.cell(c))
		case *dems.TicketTypes:
			*value = p.listedTypes(c)
		}
	}
}

// clear records that a cell resets the field row to its default.
func (p *rowParser) clear(row *field.Field) {
	p.row.Zeros = append(p.row.Zeros, dems.Parameter(row.Parameter))
}

func (p *rowParser) city() dems.City {
	text := p.text(colCity)
	city, ok := dems.ParseCity(text)
	if text == "" || ok && p.options.Catalogue.Cities.Has(city) {
		return city
	}

	city, err := p.options.CityNamed(text)
	if err != nil {
		p.check(colCity, err).Kind = strings.Replace(err.Error(), fmt.Sprintf("%q", text), "", 1)
	}
	return city
}
