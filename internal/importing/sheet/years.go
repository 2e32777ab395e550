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

// season tracks the months of the dates without a year, from row to row, to find out whether they cross New Year. In
// September, November, February, for example, the far step back to February suggests that they do. There is one season
// for each order of day and month.
type season struct {
	// months says which months occur, from index 1.
	months      [13]bool
	first, last int // months, in the order of the rows
	// These count the steps from one row to the next: to an earlier or a later month by up to half a year, and by more.
	back, forth, farBack, farForth int

	turn     int // the number of the row after the last far step back
	turnStep int // the length of that step across New Year: 3 from November to February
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

// shortestPause is the fewest months without a date that can separate two seasons.
const shortestPause = 2

// turnsOnce reports whether the dates are sorted, and cross New Year once, at the row s.turn. Dates that would then
// span more than a year could also be two lists for the same year, so they qualify only if the step across New Year is
// short.
func (s *season) turnsOnce() bool {
	return s.farBack == 1 && s.back+s.farForth == 0 && (s.last <= s.first || s.turnStep <= shortestPause)
}

// begins returns the first month of the season if the dates seem to cross New Year, or else 0. For unsorted dates, that
// is the month after the longest gap. sure means that the user has passed --two-years.
func (s *season) begins(sure bool) int {
	if s.turnsOnce() {
		return s.first
	}

	month, longest := s.first, 0
	for candidate := 1; candidate <= 12; candidate++ {
		// Count the empty months directly before candidate, wrapping around from January to December.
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
	const years = 28 // the calendar repeats after that, so some year fits any weekday in text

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

// season returns the season for the file's order of day and month, and the index of that order in orders. The season is
// empty if the order is unknown and makes a difference.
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

		if !r.fitsYear(p.yearless(text, c), year+1) && !p.options.TwoYears { // its weekday rules out the next year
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

// windowYear returns the year for the column c, opens or closes, if its date has none: --year or the following year,
// whichever is nearer to the event. fits is false if sales would open after the event in both, or close long after it.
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
			year = candidate
			fits = true
			least = distance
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
	const yearsAround = 6 // a date falls on every weekday within this many years of now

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
	r.dates.hasYearFlag = true
	if 2*fitting(best) < len(r.dates.yearless) {
		return nil
	}

	r.dates.yearFlag = &Flag{Name: FlagYear, Value: strconv.Itoa(best), Why: "a guess: the year of the dates that have none; check it"}
	return r.dates.yearFlag
}

// likeWorks matches the headings of a table about films or music, whose year column may be the year of release.
var likeWorks = regexp.MustCompile(`film|movie|director|regie|realisat|album|composer|release`)

// checkYearColumns ignores a year column that does not seem to belong to the dates, such as a film's year of release.
// In a column that does, the year changes only by one, and the month then moves the other way, as from December to
// January.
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
