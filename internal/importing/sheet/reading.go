package sheet

import (
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/internal/importing/sheet/when"
)

// Reading is a file as it is interpreted with one set of options. It is not safe for concurrent use.
type Reading struct {
	// Notes name what is left out or assumed, each once. A pass over the rows may add some.
	Notes []string
	// Problems are those of headers. With one of them, no row can be trusted.
	Problems []*Problem
	// Suggestions would read columns that have unknown headings and seem to matter.
	Suggestions []Flag
	// IDFlag would tell events apart by the file's own column of keys. It may be nil.
	IDFlag *Flag
	// DateFlag would give events with IDs the dates that they lack. It may be nil.
	DateFlag *Flag
	// CategoryFlag would read the kinds of tickets in a guest list as categories. It may be nil.
	CategoryFlag *Flag
	// LacksCategory says that a table of bookings has no category, neither in a column nor from --set.
	LacksCategory bool
	// EventFlag would replace the one event ID of a guest list, which may be that of another program. It may be nil.
	EventFlag *Flag
	// PlaceQuestions become problems of the header if a booked event turns out to have a seating plan.
	PlaceQuestions []*Problem
	// TypeColumns would read the ticket types of a guest list. They apply if a booked event lists types.
	TypeColumns Mappings
	// NewTypes are those that Options.AddTypes has made known, in the order in which to add them.
	NewTypes []dems.NamedType

	file      *File
	options   Options
	catalogue dems.Catalogue // with the new types
	layouts   []*layout      // of the file's tables

	spans  map[spanKey]parsedSpan // a cache, because a table repeats the same few dates and times
	types  map[string]dems.EventKey
	zones  map[string]*time.Location
	dates  dateSurvey
	clocks clockSurvey

	typedGuests map[guestKey]bool // see findTypedGuests
}

type spanKey struct {
	text string
	year int
}

type parsedSpan struct {
	when.Span
	err error
}

// maxRemembered limits the entries in each cache of parsed cells. It is more than the days of a century.
const maxRemembered = 1 << 16

// Read gives the columns their meanings, and looks at what only the whole file shows. The error is about the
// options or the temporary copy.
func (f *File) Read(options Options) (*Reading, error) {
	if err := f.CheckColumns(&options); err != nil {
		return nil, err
	}

	r := &Reading{
		file: f, options: options, catalogue: options.Catalogue, spans: make(map[spanKey]parsedSpan),
		types: make(map[string]dems.EventKey), zones: make(map[string]*time.Location),
	}
	for _, t := range f.tables {
		l := newLayout(t, &options)
		l.checkComplete(&options)
		r.Notes = append(r.Notes, l.notes...)
		if len(l.problems) == 0 {
			r.noteIgnored(l)
			r.suggestTypesAsTitles(l)
			r.PlaceQuestions = append(r.PlaceQuestions, l.placeQuestions()...)
			if mapping, found := l.typeMapping(); found {
				r.TypeColumns = append(r.TypeColumns, mapping)
			}
		}
		r.layouts, r.Problems = append(r.layouts, l), append(r.Problems, l.problems...)
	}
	r.askAboutSheets()
	if err := r.checkYearColumns(); err != nil {
		return nil, err
	}
	if err := r.survey(); err != nil {
		return nil, err
	}
	if err := r.findTypedGuests(); err != nil {
		return nil, err
	}

	// These come last, because the rows can be read regardless.
	for _, l := range r.layouts {
		r.Problems = append(r.Problems, l.questions...)
	}
	return r, nil
}

func (r *Reading) note(format string, arguments ...any) { addNote(&r.Notes, format, arguments...) }

// HasEvents reports whether the file has a table of events.
func (r *Reading) HasEvents() bool {
	return slices.ContainsFunc(r.layouts, func(l *layout) bool { return !l.hasBookings() })
}

// HasBookings reports whether the file has a table of bookings.
func (r *Reading) HasBookings() bool { return slices.ContainsFunc(r.layouts, (*layout).hasBookings) }

// Rows returns the rows in their order. Each pass gives the same. The next row overwrites a Row, but not
// what its fields refer to.
func (r *Reading) Rows() iter.Seq2[*Row, error] { return r.rows(false) }

// RowsWithContacts is like Rows, but also reads names and addresses. Those have problems only with Options.Contacts.
func (r *Reading) RowsWithContacts() iter.Seq2[*Row, error] { return r.rows(r.HasContacts()) }

func (r *Reading) rows(withContacts bool) iter.Seq2[*Row, error] {
	return func(yield func(*Row, error) bool) {
		row, index := new(Row), 0
		for record, err := range r.file.all() {
			if err != nil {
				yield(nil, err)
				return
			}

			r.parse(record, row, withContacts)
			row.Index = index
			index++
			if !yield(row, nil) {
				return
			}
		}
	}
}

// survey finds the order of day and month, and the types to add.
func (r *Reading) survey() error {
	hasMoments := func(l *layout) bool { return slices.ContainsFunc(momentColumns, l.has) && !l.exported }
	if !r.options.AddTypes && r.file.Format != NDJSON && !slices.ContainsFunc(r.layouts, hasMoments) {
		return nil
	}

	labels, seen := make(map[string]string), make(map[string]bool)
	see := func(text string) {
		if !r.options.AddTypes || seen[text] || len(seen) >= maxRemembered {
			return
		}

		seen[text] = true
		if name := typeName(text); name != "" && labels[name] == "" {
			labels[name] = text
		}
	}
	see(r.options.Type)

	row := new(Row)
	for record, err := range r.file.all() {
		if err != nil {
			return err
		}
		if r.file.Format == NDJSON {
			see(r.surveyLine(record.JSON))
			continue
		}

		p := r.newParser(record, row)
		if record.Problem != nil || p.unmetChoice() >= 0 {
			continue
		}

		p.surveyDates()
		if !p.hasBookings() {
			written, _ := p.splitEvent()
			see(written)
			see(p.text(colEventType))
		}
	}

	r.addTypes(labels, len(r.layouts) == 0 || r.layouts[0].exported)
	return nil
}

// surveyLine returns the type of the event that a line of NDJSON adds. A type that the line itself adds is known
// from then on.
func (r *Reading) surveyLine(text string) (eventType string) {
	request, _, _ := decodeLine(text) // the pass over the rows reports it
	op, _ := dems.ParseOp(request.Op)
	name := ""
	if op == dems.AddType {
		name = typeName(request.EventType)
	}
	if _, known := r.catalogue.ParseType(name); name != "" && !known && len(r.catalogue.Types) <= dems.MaxTypes {
		r.catalogue.Types = append(slices.Clip(r.catalogue.Types), dems.NamedType{Name: name})
		r.options.Catalogue = r.catalogue
	}

	if op != dems.AddEvent {
		return ""
	}
	return request.EventType
}

// dateSurvey is what all dates of a file show together.
type dateSurvey struct {
	order   when.Order // that a date proves
	shownAt Location   // the first such date
	year    int        // of the first date that has one

	timed    [columnCount]bool // the column has a time other than midnight
	yearless []yearless        // the first dates without a year
	seasons  [2]season         // of the start dates without a year, indexed like orders

	// The earliest and the latest date, when read with the day first and with the month first.
	first, last [2]dems.Date

	onWeekdays [2]int // counts the dates that fit their column of weekdays only in one order

	yearFlag    *Flag // nil if no year fits
	hasYearFlag bool  // yearFlag has been computed
}

var orders = [2]when.Order{when.DayFirst, when.MonthFirst}

func (p *rowParser) surveyDates() {
	s := &p.reading.dates
	for _, c := range momentColumns {
		text := p.momentText(c)
		if text == "" {
			continue
		}

		isStart := c == colDate || c == colStartTime
		if p.reading.lacksYear(text, c) {
			if len(s.yearless) < maxSamples && !slices.ContainsFunc(s.yearless, func(y yearless) bool { return y.text == text }) {
				s.yearless = append(s.yearless, p.yearless(text, c))
			}
			for o, month := range p.reading.monthsOf(text, c) {
				if isStart {
					s.seasons[o].observe(month, p.record.Number)
				}
			}
		}

		span, err := p.reading.parseSpan(text, c, p.options.Year)
		if err != nil {
			continue
		}
		s.timed[c] = s.timed[c] || span.Start.Clock.Time != 0
		s.observe(span.Start, p.row.Location)
		s.observe(span.End, p.row.Location)
		if o := slices.Index(orders[:], span.Start.On(p.weekdays()).Shows()); isStart && o >= 0 {
			s.onWeekdays[o]++
		}

		clocks := &p.reading.clocks
		if isStart || c == colEndTime {
			clocks.fullDay = clocks.fullDay || span.Start.Clock.ShowsFullDay() || span.End.Clock.ShowsFullDay()
		}
		if isStart && span.Start.Clock.Valid() {
			clocks.observeStart(span.Start.Clock, p.text(colDate))
		}
	}
}

func (s *dateSurvey) observe(m when.Moment, at Location) {
	if s.order == "" && m.Shows() != "" {
		s.order, s.shownAt = m.Shows(), at
	}

	for i, order := range orders {
		date, err := m.Date(order)
		if err != nil || !date.Valid() {
			continue
		}

		s.year = cmp.Or(s.year, 2000+int(date.Year))
		if !s.first[i].Valid() || date.Compare(s.first[i]) < 0 {
			s.first[i] = date
		}
		if date.Compare(s.last[i]) > 0 {
			s.last[i] = date
		}
	}
}

// orderFlag returns the --date-order to advise for m, an ambiguous date that is written as text. It prefers the order
// that fits the weekday column, then hinted, and then the one in which the file's dates lie closer together.
func (s *dateSurvey) orderFlag(hinted when.Order, text string, m when.Moment) *Flag {
	length := func(i int) time.Duration { return when.Midnight(s.last[i]).Sub(when.Midnight(s.first[i])) }

	if lead := s.onWeekdays[0] - s.onWeekdays[1]; lead > 0 {
		hinted = when.DayFirst
	} else if lead < 0 {
		hinted = when.MonthFirst
	}

	order, other := when.DayFirst, when.MonthFirst
	if hinted == when.MonthFirst || hinted == "" && length(1) < length(0) {
		order, other = other, order
	}

	date, _ := m.Date(order)
	return &Flag{Name: FlagDateOrder, Value: string(order),
		Why: fmt.Sprintf("a guess: it reads %s as %s; if that is wrong, use %s", Excerpt(text), spell(date), other)}
}

func spell(date dems.Date) string { return when.Midnight(date).Format("2 January 2006") }

// parseSpan reads a cell of a column with dates or times.
func (r *Reading) parseSpan(text string, c column, year int) (when.Span, error) {
	if (c == colDate || c == colEndDate) && len(text) <= len("31.12.") && shortDate.MatchString(text) { // elsewhere 04.03 is a time
		text = strings.Replace(text, ".", "/", 1)
	}

	if (c == colStartTime || c == colEndTime) && len(text) == len("1930") && fourDigits.MatchString(text) { // elsewhere 1930 is a year
		text = text[:2] + "h" + text[2:]
	}

	parsed, seen := r.spans[spanKey{text, year}]
	if !seen {
		parsed.Span, parsed.err = when.ParseSpan(text, year)
		if len(r.spans) < maxRemembered {
			r.spans[spanKey{text, year}] = parsed
		}
	}
	return parsed.Span, parsed.err
}

var (
	shortDate  = regexp.MustCompile(`^\d\d?\.\d\d?\.?$`)
	fourDigits = regexp.MustCompile(`^\d{4}$`)
)
