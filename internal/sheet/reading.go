package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/sheet/when"
)

// Reading is a file as some options make it read. It is not safe for concurrent use.
type Reading struct {
	// Notes name what is left out or assumed, each once. A pass over the rows may add some.
	Notes []string
	// Problems are those of headers. With one of them, no row can be trusted.
	Problems []*Problem
	// Suggestions would read columns that have unknown headings and seem to matter.
	Suggestions []Flag
	// IDFlag would tell events apart by the file's own column of keys. It may be nil.
	IDFlag *Flag
	// NewTypes are those that Options.AddTypes has made known, in the order in which to add them.
	NewTypes []dems.NamedType

	file      *File
	options   Options
	catalogue dems.Catalogue // with the new types
	layouts   []*layout      // of the file's tables

	spans    map[string]parsedSpan // a table has the same few dates and times over and over
	types    map[string]dems.EventKey
	zones    map[dems.City]*time.Location
	statuses int // unknown ones that were noted
	dates    dateSurvey
}

type parsedSpan struct {
	when.Span
	err error
}

// maxRemembered bounds the cells whose readings are kept. It is more than the days of a century.
const maxRemembered = 1 << 16

// Read gives the columns their meanings, and looks at what only the whole file shows. The error is about the
// options or the temporary copy.
func (f *File) Read(options Options) (*Reading, error) {
	if err := f.CheckMappings(options.Columns); err != nil {
		return nil, err
	}

	r := &Reading{
		file: f, options: options, catalogue: options.Catalogue, spans: make(map[string]parsedSpan),
		types: make(map[string]dems.EventKey), zones: make(map[dems.City]*time.Location),
	}
	for _, t := range f.tables {
		l := newLayout(t, &options)
		l.checkComplete()
		if len(l.problems) == 0 {
			r.noteIgnored(l)
		}
		r.layouts, r.Problems = append(r.layouts, l), append(r.Problems, l.problems...)
	}
	return r, r.survey()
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
func (r *Reading) Rows() iter.Seq2[*Row, error] {
	return func(yield func(*Row, error) bool) {
		row, index := new(Row), 0
		for record, err := range r.file.all() {
			if err != nil {
				yield(nil, err)
				return
			}

			r.parse(record, row)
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
	addsTypes := r.options.AddTypes && r.options.HasCatalogue()
	if !addsTypes && r.file.Format != NDJSON && !slices.ContainsFunc(r.layouts, hasMoments) {
		return nil
	}

	labels, seen := make(map[string]string), make(map[string]bool)
	see := func(text string) {
		if !addsTypes || seen[text] || len(seen) >= maxRemembered {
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
	shownAt Place      // the first such date
	year    int        // of the first date that has one

	timed    [columnCount]bool // the column has a time other than midnight
	yearless []string          // the first dates without a year

	// The earliest and the latest of the dates that depend on the order, with the day first and with the month first.
	first, last [2]dems.Date

	yearFlag *Flag // once it was asked for
}

var orders = [2]when.Order{when.DayFirst, when.MonthFirst}

func (p *rowParser) surveyDates() {
	s := &p.reading.dates
	for _, c := range momentColumns {
		text := p.momentText(c)
		if text == "" {
			continue
		}

		span, err := p.reading.parseSpan(text, c)
		if errors.Is(err, when.ErrNoYear) && len(s.yearless) < maxSamples && !slices.Contains(s.yearless, text) {
			s.yearless = append(s.yearless, text)
		}
		if err == nil {
			s.timed[c] = s.timed[c] || span.Start.Clock.Time != 0
			s.observe(span.Start, p.row.Place)
			s.observe(span.End, p.row.Place)
		}
	}
}

func (s *dateSurvey) observe(m when.Moment, at Place) {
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

// orderFlag returns the advice for dates that have two readings: the order of the heading, or else the one in
// which the dates lie closer together.
func (s *dateSurvey) orderFlag(hinted when.Order, text string, m when.Moment) *Flag {
	length := func(i int) time.Duration { return when.Midnight(s.last[i]).Sub(when.Midnight(s.first[i])) }

	order, other := when.DayFirst, when.MonthFirst
	if hinted == when.MonthFirst || hinted == "" && length(1) < length(0) {
		order, other = other, order
	}

	date, _ := m.Date(order)
	return &Flag{FlagDateOrder, string(order),
		fmt.Sprintf("a guess: it reads %s as %s; if that is wrong, write %s", Excerpt(text), spell(date), other)}
}

func spell(date dems.Date) string { return when.Midnight(date).Format("2 January 2006") }

var yearInName = regexp.MustCompile(`20\d\d`)

// yearFlag returns the advice for dates without a year: the likeliest year that fits their days of the week.
func (r *Reading) yearFlag() *Flag {
	const yearsAround = 6 // each day of the week comes up among them

	if r.dates.yearFlag != nil {
		return r.dates.yearFlag
	}

	named, _ := strconv.Atoi(yearInName.FindString(filepath.Base(r.file.name)))
	now := max(r.options.Today.Year(), 2000)
	years := []int{cmp.Or(named, r.dates.year, now), now}
	for distance := 1; distance <= yearsAround; distance++ {
		years = append(years, now+distance, now-distance)
	}

	fitting := func(year int) (count int) {
		for _, text := range r.dates.yearless {
			if _, err := when.ParseSpan(text, year); err == nil {
				count++
			}
		}
		return count
	}
	best := slices.MaxFunc(years, func(a, b int) int { return fitting(a) - fitting(b) })

	r.dates.yearFlag = &Flag{FlagYear, strconv.Itoa(best), "a guess: the year of the dates that have none; check it"}
	return r.dates.yearFlag
}

// parseSpan reads a cell of a column with dates or times.
func (r *Reading) parseSpan(text string, c column) (when.Span, error) {
	if (c == colDate || c == colEndDate) && shortDate.MatchString(text) { // elsewhere 04.03 is a time
		text = strings.Replace(text, ".", "/", 1)
	}

	if (c == colStartTime || c == colEndTime) && fourDigits.MatchString(text) { // elsewhere 1930 is a year
		text = text[:2] + "h" + text[2:]
	}

	parsed, seen := r.spans[text]
	if !seen {
		parsed.Span, parsed.err = when.ParseSpan(text, r.options.Year)
		if len(r.spans) < maxRemembered {
			r.spans[text] = parsed
		}
	}
	return parsed.Span, parsed.err
}

var (
	shortDate  = regexp.MustCompile(`^\d\d?\.\d\d?\.?$`)
	fourDigits = regexp.MustCompile(`^\d{4}$`)
)
