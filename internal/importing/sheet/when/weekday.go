package when

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"dems"
)

// Weekdays is the set of days that a word may name: "di" is a Sunday in French, and a Tuesday in German. The empty
// set stands for no word, and allows any date.
type Weekdays uint8

// weekdaysByStart has the beginnings of all names, from two letters on.
var weekdaysByStart = func() map[string]Weekdays {
	all := make(map[string]Weekdays)
	for i, name := range weekdayNames {
		for name = plainSpelling.Replace(name); len(name) >= 2; name = name[:len(name)-1] {
			all[name] |= 1 << (i % 7)
		}
	}
	return all
}()

// ParseWeekdays reads the name of a day of the week, or its beginning.
func ParseWeekdays(text string) Weekdays {
	return weekdaysByStart[plainSpelling.Replace(strings.TrimRight(simplify(text), ".,"))]
}

// Allow reports whether a date is on one of the days.
func (w Weekdays) Allow(date dems.Date) bool {
	return w == 0 || date.Valid() && w&(1<<Midnight(date).Weekday()) != 0
}

// On returns the moment without the readings of its date that fall on other days.
func (m Moment) On(days Weekdays) Moment {
	for _, date := range []*dems.Date{&m.dayFirst, &m.monthFirst} {
		if !days.Allow(*date) {
			*date = dems.Date{}
		}
	}
	return m
}

var leadingWord = regexp.MustCompile(`^(\pL+)[., ]+`)

// cutWeekday splits the day of the week from the beginning of a simplified date, with the fillers around it.
func cutWeekday(text string) (days Weekdays, rest string) {
	for {
		match := leadingWord.FindStringSubmatch(text)
		switch {
		case match != nil && days == 0 && ParseWeekdays(match[1]) != 0:
			days = ParseWeekdays(match[1])
		case match == nil || !slices.Contains(fillers, match[1]):
			return days, text
		}
		text = text[len(match[0]):]
	}
}

// parseNamedEnds is parseEnds for ends that begin with their days of the week, as in "Friday 1 to Monday 4 August".
func parseNamedEnds(left, right string, year int) (Span, error) {
	first, left := cutWeekday(left)
	last, right := cutWeekday(right)
	if first|last == 0 {
		return Span{}, ErrDate
	}

	span, err := parseEnds(strings.TrimSuffix(left, ","), right, year)
	if err != nil {
		return span, err
	}
	return onWeekdays(span, first, last)
}

// twoWords matches what may be two days of the week, before or after their dates.
var twoWords = func() *regexp.Regexp {
	words := `\(?(\pL+)\.?(?:` + between.String() + `| ?[&+] ?)(\pL+)\.?\)?`
	return regexp.MustCompile(`^` + words + `[,:]? |,? ` + words + `$`)
}()

// parseBesideWeekdays reads a range such as "Fri-Mon 1-4 August". It rejects one that is longer than a week, because
// "Mon-Fri 4-15 August" skips the weekend, and so is not one range.
func parseBesideWeekdays(text string, year int) (Span, error) {
	match := twoWords.FindStringSubmatch(text)
	if match == nil {
		return Span{}, ErrDate
	}
	first, last := ParseWeekdays(match[1]+match[3]), ParseWeekdays(match[2]+match[4])
	if first == 0 || last == 0 {
		return Span{}, ErrDate
	}

	span, err := parseRange(strings.Replace(text, match[0], "", 1), year)
	if err == nil {
		span, err = onWeekdays(span, first, last)
	}
	day := func(m Moment) time.Time { return Midnight(cmp.Or(m.dayFirst, m.monthFirst)) }
	if err == nil && day(span.End).Sub(day(span.Start)) > 7*Day {
		return Span{}, ErrDate
	}
	return span, err
}

// onWeekdays returns a range of dates without the readings that begin or end on other days.
func onWeekdays(span Span, first, last Weekdays) (Span, error) {
	if !span.Start.HasDate() || !span.End.HasDate() {
		return Span{}, ErrDate
	}

	span.Start = span.Start.On(first)
	span.End = span.End.On(last)
	if !span.Start.HasDate() || !span.End.HasDate() {
		return Span{}, errOtherWeekdays
	}
	return span, nil
}
