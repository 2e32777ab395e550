package when

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
)

// Order says whether 03/04/2031 begins with the day or with the month.
type Order string

// The orders. The empty one leaves the choice to the file.
const (
	DayFirst   Order = "dmy"
	MonthFirst Order = "mdy"
)

// Moment is a date, a time of day, or both.
type Moment struct {
	// The date if the day comes first, and if the month does. A reading that gives no date is zero.
	// Both are the same for a spelling that has only one reading.
	dayFirst, monthFirst dems.Date

	Clock Clock

	HasOffset  bool
	Offset     time.Duration // east of UTC
	MayBeRange bool          // the offset may be an end instead, as in 2031-03-04 22:00-04:00
	Zone       string        // the name in the tz database of a zone such as EST
}

// IsFarFrom reports whether m has a date whose year differs from year by more than one.
func (m Moment) IsFarFrom(year int) bool {
	distance := 2000 + int(cmp.Or(m.dayFirst, m.monthFirst).Year) - year
	return m.HasDate() && (distance < -1 || distance > 1)
}

// HasDate reports whether the moment has a date in either order.
func (m Moment) HasDate() bool { return m.dayFirst.Valid() || m.monthFirst.Valid() }

// MayBe reports whether a date is one of the readings.
func (m Moment) MayBe(date dems.Date) bool { return date == m.dayFirst || date == m.monthFirst }

// DependsOnOrder reports whether the two orders give different results.
func (m Moment) DependsOnOrder() bool { return m.dayFirst != m.monthFirst }

// IsUTC reports whether the time was written with the offset 0.
func (m Moment) IsUTC() bool { return m.HasOffset && m.Offset == 0 }

// Shows returns the order that the date proves, if it proves one.
func (m Moment) Shows() Order {
	switch {
	case m.dayFirst.Valid() == m.monthFirst.Valid():
		return ""
	case m.dayFirst.Valid():
		return DayFirst
	}
	return MonthFirst
}

// Date returns the date in an order. Without an order the two readings must be the same.
func (m Moment) Date(order Order) (dems.Date, error) {
	switch {
	case m.dayFirst == m.monthFirst || order == DayFirst && m.dayFirst.Valid():
		return m.dayFirst, nil
	case order == MonthFirst && m.monthFirst.Valid():
		return m.monthFirst, nil
	case order != "" || m.Shows() != "":
		return dems.Date{}, ErrOtherOrder
	}
	return dems.Date{}, ErrNoOrder
}

// Midnight returns the beginning of a date in UTC.
func Midnight(date dems.Date) time.Time {
	return time.Date(2000+int(date.Year), time.Month(date.Month), int(date.Day), 0, 0, 0, 0, time.UTC)
}

// DateOf returns the date of a time, or the zero Date in another century.
func DateOf(t time.Time) dems.Date {
	if t.Year() < 2000 || t.Year() > 2099 {
		return dems.Date{}
	}
	return dems.Date{Year: uint8(t.Year() - 2000), Month: uint8(t.Month()), Day: uint8(t.Day())}
}

// The errors of dates.
var (
	ErrDate       = errors.New("enter a date, such as 2031-03-04 or 4 March 2031")
	ErrNoYear     = errors.New("the date has no year: add one, or pass --year")
	ErrWeekday    = errors.New("a day of the week is not a date; enter a date, such as 2031-03-04")
	ErrNoSuchDay  = errors.New("there is no such day between 2000 and 2099")
	ErrOtherOrder = errors.New("day and month are in the other order")
	ErrNoOrder    = errors.New("day and month may be in either order")

	errOtherWeekdays = errors.New("these dates are on other days of the week")
)

var (
	// clockAtEnd splits a cell into date, time of day and offset.
	clockAtEnd = regexp.MustCompile(`^(.*?)(?:,? (?:at|à|um|om|ore|alle|a las|@) | [-|] |,? |t|^)` +
		`(\d{1,2}(?::\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[ap]\.? ?m\.?| ?h)?|(?:\.\d\d)? ?[ap]\.?m\.?|` +
		`(?:[.:]\d\d)? ?(?:uhr|uur)| ?[hu] ?(?:\d\d)?)|noon)` +
		` ?(z|utc|gmt|(?:utc|gmt)?[+-]\d{1,2}(?::?\d\d)?)?$`)
	dateTokens = regexp.MustCompile(`\d+(?:st|nd|rd|th|er)?\b|\d+|\pL+|[^ ,./()-]`)
	// unixTime matches the seconds since 1970 from 2001 to 2096.
	unixTime = regexp.MustCompile(`^[1-3]\d{9}$`)
	// twoDays matches "10-12 March", "10/12 March", "March 10-12" and "10-12/3", whose last number is not a year.
	twoDays = regexp.MustCompile(`(?:^| )\d\d?\pL*\.? ?[-/, ] ?\d\d?\pL*\.? \pL+\.?$|\pL\.? \d+\pL* ?[-/] ?\d\d?\pL*$|` +
		`\d\pL*\.? ?- ?\pL+\.?,? \d\d?\pL*\.? \pL+\.?$|^\d\d? ?- ?\d\d?[/.]\d\d?\.?$|^\d\d?/\d\d? ?- ?\d\d?$`)
)

// Parse parses a date, a time of day, or a date with a time and perhaps an offset. The year completes a date
// without one; it may be 0.
func Parse(text string, year int) (m Moment, err error) {
	if date, ok := dems.ParseDate(text); ok {
		return Moment{dayFirst: date, monthFirst: date}, nil
	}

	text = simplify(text)
	if clock, err := parseClock(text); err == nil {
		return Moment{Clock: clock}, nil
	}
	if unixTime.MatchString(text) {
		seconds, _ := strconv.ParseInt(text, 10, 64)
		return Parse(time.Unix(seconds, 0).UTC().Format(time.RFC3339), year)
	}

	if parts := clockAtEnd.FindStringSubmatch(text); parts != nil {
		text, m.HasOffset = parts[1], parts[3] != ""

		m.Clock, err = parseClock(strings.TrimSpace(parts[2]))
		if err == nil {
			m.Offset, err = parseOffset(parts[3])
		}
		if err != nil || text == "" {
			return m, err
		}
	}

	m.dayFirst, m.monthFirst, err = parseDate(text, year)
	return m, err
}

var zoneOffset = regexp.MustCompile(`^\(?(?:utc|gmt|(?:utc|gmt)?([+-]\d{1,2}(?::?\d\d)?))\)?$`)

// ParseZone reads a zone that is written as its offset, such as UTC+02:00.
func ParseZone(text string) (time.Duration, bool) {
	match := zoneOffset.FindStringSubmatch(strings.ReplaceAll(simplify(text), " ", ""))
	if match == nil {
		return 0, false
	}
	offset, err := parseOffset(match[1])
	return offset, err == nil
}

func parseOffset(text string) (time.Duration, error) {
	sign := strings.IndexAny(text, "+-")
	if sign < 0 {
		return 0, nil
	}

	digits := strings.Replace(text[sign+1:], ":", "", 1)
	number, _ := strconv.Atoi(digits)
	if len(digits) <= 2 {
		number *= 100
	}
	if number/100 > 14 || number%100 > 59 {
		return 0, errors.New("there is no such offset from UTC")
	}

	offset := time.Duration(number/100)*time.Hour + time.Duration(number%100)*time.Minute
	if text[sign] == '-' {
		return -offset, nil
	}
	return offset, nil
}

// The names in English, French, German, Spanish, Italian and Dutch. Three letters or more of a name
// stand for it.
var (
	monthNames = strings.Fields(`january february march april may june july august september october november december
		janvier février mars avril mai juin juillet août septembre octobre novembre décembre
		januar februar märz april mai juni juli august september oktober november dezember
		enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre
		gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre
		januari februari maart april mei juni juli augustus september oktober november december`)
	weekdayNames = strings.Fields(`sunday monday tuesday wednesday thursday friday saturday
		dimanche lundi mardi mercredi jeudi vendredi samedi
		sonntag montag dienstag mittwoch donnerstag freitag samstag
		domingo lunes martes miércoles jueves viernes sábado
		domenica lunedì martedì mercoledì giovedì venerdì sabato
		zondag maandag dinsdag woensdag donderdag vrijdag zaterdag`)
	// plainSpelling removes accents, and spells out the abbreviations that do not begin their names.
	plainSpelling = strings.NewReplacer("é", "e", "û", "u", "ä", "a", "á", "a", "ì", "i",
		"mrz", "marz", "mrt", "maart", "weds", "wednesday")
)

// fillers are the words in dates that say nothing. Days of the week in two letters are among them, since those
// differ between the languages.
var fillers = strings.Fields(`of the le de del den am il el 年 月 日 mo tu we th fr sa su di mi do so ma wo vr za zo`)

// lookUp returns the index, modulo cycle, of the names that begin with word. cycle is the number of names in each
// language. It returns -1 if none matches, or if the matches disagree, as juin and juillet do for "jui".
func lookUp(names []string, cycle int, word string) int {
	found := -1
	for i, name := range names {
		if len(word) < 3 || !strings.HasPrefix(plainSpelling.Replace(name), plainSpelling.Replace(word)) {
			continue
		}
		if found >= 0 && found != i%cycle {
			return -1
		}
		found = i % cycle
	}
	return found
}

// dateParts are the words and numbers of a date.
type dateParts struct {
	numbers []string
	month   int // from 1; 0 if it is among the numbers
	weekday int // -1 if none is named
}

// lacksYear reports whether the parts are a day and a month.
func (p dateParts) lacksYear() bool {
	wanted := 2
	if p.month != 0 {
		wanted = 1
	}
	return len(p.numbers) == wanted && !slices.ContainsFunc(p.numbers, func(n string) bool { return len(n) > 2 })
}

func splitDate(text string) (dateParts, bool) {
	parts := dateParts{weekday: -1}
	monthAsWeekday := -1 // the "mar" of "mar. 4 févr." is a Tuesday, which only the second name shows

	for _, token := range dateTokens.FindAllString(text, -1) {
		if token[0] >= '0' && token[0] <= '9' {
			parts.numbers = append(parts.numbers, strings.TrimRight(token, "stndrhe"))
			continue
		}

		month, weekday := lookUp(monthNames, 12, token), lookUp(weekdayNames, 7, token)
		switch {
		case month >= 0 && parts.month == 0:
			parts.month, monthAsWeekday = month+1, weekday
		case month >= 0 && monthAsWeekday >= 0 && parts.weekday < 0:
			parts.month, parts.weekday = month+1, monthAsWeekday
		case weekday >= 0 && parts.weekday < 0:
			parts.weekday = weekday
		case !slices.Contains(fillers, token):
			return parts, false
		}
	}
	return parts, true
}

// parseDate returns the two readings of a simplified date. A year of two digits comes last.
func parseDate(text string, year int) (dayFirst, monthFirst dems.Date, err error) {
	parts, ok := splitDate(text)
	n, month := parts.numbers, strconv.Itoa(parts.month)

	if parts.lacksYear() && year != 0 {
		n = append(n, strconv.Itoa(year))
	}

	switch {
	case !ok || twoDays.MatchString(text):
		err = ErrDate
	case parts.lacksYear() && year == 0:
		err = ErrNoYear
	case parts.month == 0 && len(n) == 0 && parts.weekday >= 0:
		err = ErrWeekday
	case parts.month != 0 && len(n) == 2 && len(n[0]) == 4:
		dayFirst = makeDate(n[0], month, n[1])
		monthFirst = dayFirst
	case parts.month != 0 && len(n) == 2:
		dayFirst = makeDate(n[1], month, n[0])
		monthFirst = dayFirst
	case parts.month == 0 && len(n) == 3 && len(n[0]) == 4:
		dayFirst = makeDate(n[0], n[1], n[2])
		monthFirst = dayFirst
	case parts.month == 0 && len(n) == 3:
		dayFirst, monthFirst = makeDate(n[2], n[1], n[0]), makeDate(n[2], n[0], n[1])
	case len(text) == 8 && len(n) == 1 && n[0] == text && text[4:6] != "20":
		dayFirst = makeDate(text[:4], text[4:6], text[6:])
		monthFirst = dayFirst
	case len(text) == 5 && len(n) == 1 && n[0] == text:
		err = errors.New("this looks like a spreadsheet's internal number for a date; format the column as dates " +
			"and save again")
	default:
		err = ErrDate
	}

	if err == nil && !dayFirst.Valid() && !monthFirst.Valid() {
		err = ErrNoSuchDay
	}
	if err != nil || parts.weekday < 0 {
		return dayFirst, monthFirst, err
	}
	return onWeekday(dayFirst, monthFirst, time.Weekday(parts.weekday))
}

// onWeekday drops the readings that fall on another day of the week.
func onWeekday(dayFirst, monthFirst dems.Date, weekday time.Weekday) (dems.Date, dems.Date, error) {
	for _, date := range []*dems.Date{&dayFirst, &monthFirst} {
		if date.Valid() && Midnight(*date).Weekday() != weekday {
			*date = dems.Date{}
		}
	}

	if !dayFirst.Valid() && !monthFirst.Valid() {
		return dayFirst, monthFirst, fmt.Errorf("that day is not a %s", weekday)
	}
	return dayFirst, monthFirst, nil
}

// makeDate returns the zero Date if there is no such day.
func makeDate(year, month, day string) dems.Date {
	if len(year) == 2 {
		year = "20" + year
	}

	date, _ := dems.ParseDate(year + "-" + month + "-" + day)
	return date
}
