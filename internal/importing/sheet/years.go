package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"dems/internal/importing/sheet/when"
)

// season is the course of the dates without a year, in one order of day and month.
type season struct {
	months      [13]bool
	first, last int // months, in the order of the rows
	// Steps from one row to the next: to an earlier month, to a later one, and those of more than half a year.
	back, forth, farBack, farForth int

	turn     int // the number of the row after the last far step back
	turnStep int // in months
}

const halfYear = 6 // months

func (s *season) observe(month, row int) {
	switch step := month - s.last; {
	case month == 0:
		return
	case s.last == 0:
		s.first = month
	case step < -halfYear:
		s.farBack++
		s.turn, s.turnStep = row, 12+step
	case step < 0:
		s.back++
	case step > halfYear:
		s.farForth++
	case step > 0:
		s.forth++
	}
	s.months[month], s.last = true, month
}

// shortestPause is the number of months without a date that parts two seasons.
const shortestPause = 2

// turnsOnce reports whether the dates are sorted, and run into a second year at the turn. If they span more than a
// year, they may as well be two lists for one, so they must not pause there.
func (s *season) turnsOnce() bool {
	return s.farBack == 1 && s.back+s.farForth == 0 && (s.last <= s.first || s.turnStep <= shortestPause)
}

// begins returns the month with which the dates begin if they seem to run into a second year, and else 0. Unless they
// are sorted, it is the one after their longest pause. With sure, the user has said that they do.
func (s *season) begins(sure bool) int {
	if s.turnsOnce() {
		return s.first
	}

	month, longest := s.first, 0
	for candidate := 1; candidate <= 12; candidate++ {
		pause := 0
		for s.months[candidate] && !s.months[(candidate+22-pause)%12+1] {
			pause++
		}
		if pause > longest {
			month, longest = candidate, pause
		}
	}

	newestFirst := s.farForth == 1 && s.forth == 0 && s.back > 0
	if (sure || (s.farBack > 0 || newestFirst) && longest >= shortestPause) && slices.Contains(s.months[:month], true) {
		return month
	}
	return 0
}

// monthsOf returns the month in which a cell without a year begins, with the day first and with the month first.
func (r *Reading) monthsOf(text string, c column) (months [2]int) {
	const years = 28 // after which the days of the week repeat

	for i := range years {
		span, err := r.parseSpan(text, c, cmp.Or(r.options.Year, 2000)+i)
		if err != nil {
			continue
		}

		for o, order := range orders {
			date, _ := span.Start.Date(order)
			months[o] = int(date.Month)
		}
		break
	}
	return months
}

// season returns the course of the dates in the file's order, and the position of that among the orders. While the
// order is open and matters, it is empty.
func (r *Reading) season() (*season, int) {
	o := slices.Index(orders[:], cmp.Or(r.options.DateOrder, r.dates.order))
	if o < 0 && r.dates.seasons[0] != r.dates.seasons[1] {
		return new(season), 0
	}
	return &r.dates.seasons[max(o, 0)], max(o, 0)
}

// isInSecondYear reports whether a row's date without a year comes after the New Year that the file seems to have.
func (r *Reading) isInSecondYear(date yearless) bool {
	s, o := r.season()
	if s.turnsOnce() && len(r.layouts) == 1 {
		return date.row >= s.turn
	}

	begins := s.begins(r.options.TwoYears)
	return begins != 0 && r.monthsOf(date.text, date.column)[o] < begins
}

// yearless is a cell whose date has no year.
type yearless struct {
	text   string
	column column
	row    int
	days   when.Weekdays // that another column names
}

func (p *rowParser) yearless(text string, c column) yearless {
	date := yearless{text: text, column: c, row: p.record.Number}
	if c == colDate || c == colStartTime {
		date.days = p.weekdays()
	}
	return date
}

// fitsYear reports whether a date exists in a year, on the day of the week that its row names.
func (r *Reading) fitsYear(date yearless, year int) bool {
	span, err := r.parseSpan(date.text, date.column, year)
	start, order := span.Start.On(date.days), cmp.Or(r.options.DateOrder, r.dates.order)
	if err == nil && order != "" && date.days != 0 {
		_, err = start.Date(order)
	}
	return err == nil && start.HasDate()
}

// findYear returns the year of the row's dates that have none, or 0.
func (p *rowParser) findYear() int {
	year, r := p.options.Year, p.reading
	if year == 0 || p.given[colYear] != "" {
		return year
	}

	for _, c := range []column{colDate, colStartTime} {
		text := p.momentText(c)
		if !r.lacksYear(text, c) || !r.isInSecondYear(p.yearless(text, c)) {
			continue
		}

		if !r.fitsYear(p.yearless(text, c), year+1) && !p.options.TwoYears { // its day of the week says so
			return year
		}
		if !p.options.TwoYears {
			s, _ := r.season()
			p.fail(c, "the dates seem to run into the next year: pass --two-years, or --set year=%d if they are "+
				"all in the same year", year).
				advise(&Flag{Name: FlagTwoYears, Why: fmt.Sprintf("a guess: the dates begin in %s %d, and "+
					"continue into %d",
					time.Month(s.begins(false)), year, year+1)})
		}
		return year + 1
	}
	return year
}

// windowYear returns the year for an opens or a closes that has none: that of the option or the next, whichever is
// nearer to the event. It reports false if sales would open after the event in both, or close long after it.
func (p *rowParser) windowYear(c column) (year int, fits bool) {
	const latestClose = 31 * when.Day // after the last day

	year = p.options.Year
	text, details := p.text(c), &p.row.Details
	if year == 0 {
		return year, true
	}
	if _, err := when.Parse(text, 0); !errors.Is(err, when.ErrNoYear) {
		return year, true
	}
	if !details.Date.Valid() {
		return year, !p.options.TwoYears
	}

	first, last := when.Midnight(details.Date), when.Midnight(cmp.Or(details.EndDate, p.row.LastDay, details.Date))
	near, latest := first, last
	if closes := c.field().After != 0; closes {
		near, latest = last, last.Add(latestClose)
	}

	candidates := []int{year}
	if p.options.TwoYears || first.Year() == p.year {
		candidates = append(candidates, year+1)
	}

	var least time.Duration
	for _, candidate := range candidates {
		m, err := when.Parse(text, candidate)
		date, _ := m.Date(cmp.Or(p.options.DateOrder, p.reading.dates.order, m.Shows(), when.DayFirst))
		if err != nil || !date.Valid() {
			continue
		}

		day := when.Midnight(date)
		if distance := day.Sub(near).Abs(); !day.After(latest) && (!fits || distance < least) {
			year, fits, least = candidate, true, distance
		}
	}
	return year, fits
}

func (r *Reading) lacksYear(text string, c column) bool {
	if text == "" {
		return false
	}

	_, err := r.parseSpan(text, c, 0)
	return errors.Is(err, when.ErrNoYear)
}

var fullYear = regexp.MustCompile(`20\d\d`)

// yearFlag returns the advice for dates without a year: the likeliest year that fits their days of the week.
// It returns nil if none fits half of them.
func (r *Reading) yearFlag() *Flag {
	const yearsAround = 6 // each day of the week comes up among them

	if r.dates.hasYearFlag {
		return r.dates.yearFlag
	}

	named, _ := strconv.Atoi(fullYear.FindString(filepath.Base(r.file.name)))
	now := max(r.options.Today.Year(), 2000)
	years := []int{cmp.Or(named, r.dates.year, now), now}
	for distance := 1; distance <= yearsAround; distance++ {
		years = append(years, now+distance, now-distance)
	}

	fitting := func(year int) (count int) {
		for _, date := range r.dates.yearless {
			in := year
			if r.isInSecondYear(date) {
				in++
			}
			if r.fitsYear(date, in) {
				count++
			}
		}
		return count
	}
	best := slices.MaxFunc(years, func(a, b int) int { return fitting(a) - fitting(b) })
	if r.dates.hasYearFlag = true; 2*fitting(best) < len(r.dates.yearless) {
		return nil
	}

	r.dates.yearFlag = &Flag{Name: FlagYear, Value: strconv.Itoa(best), Why: "a guess: the year of the dates that have none; check it"}
	return r.dates.yearFlag
}

// likeWorks matches the headings of a table about works, which have years of their own.
var likeWorks = regexp.MustCompile(`film|movie|director|regie|realisat|album|composer|release`)

// checkYearColumns leaves out a column year that does not run with the dates, since it is that of a film or the like.
func (r *Reading) checkYearColumns() error {
	const oldest = 10 // years before today

	isInDoubt := func(l *layout) bool {
		return l.index[colYear] >= 0 && !l.has(colMonth) && l.meanings[l.index[colYear]].standing != mapped
	}
	if !slices.ContainsFunc(r.layouts, isInDoubt) {
		return nil
	}

	var lastYear int
	var lastMonths [2]int
	row := new(Row)
	for record, err := range r.file.all() {
		if err != nil {
			return err
		}

		p := r.newParser(record, row)
		year, _ := strconv.Atoi(bareName(p.text(colYear)))
		if !isInDoubt(p.layout) || year == 0 || !r.lacksYear(p.text(colDate), colDate) {
			continue
		}

		months := r.monthsOf(p.text(colDate), colDate)
		turns := func(o int) bool { return months[o] != 0 && (year-lastYear)*(lastMonths[o]-months[o]) > 0 }
		follows := lastYear == 0 || year == lastYear || max(year-lastYear, lastYear-year) == 1 && (turns(0) || turns(1))
		isOfWorks := lastYear == 0 && slices.ContainsFunc(p.folded, likeWorks.MatchString)
		if !follows || isOfWorks || year < r.options.Today.Year()-oldest {
			r.note("the column %s does not seem to contain the years of the dates; if it does, pass %s",
				Excerpt(p.name(colYear)), p.flag(p.index[colYear], colYear, ""))
			p.index[colYear] = -1
		}
		lastYear, lastMonths = year, months
	}
	return nil
}
