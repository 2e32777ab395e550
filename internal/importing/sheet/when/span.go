package when

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems"
)

// Span is what a cell says about the time of an event. Any part may be missing.
type Span struct {
	Start, End Moment
	Slot       dems.Slot // "Afternoon"
	AllDay     bool
}

var (
	allDay = regexp.MustCompile(`^(?:all[ -]?day|full day|any ?time|(?:toute la )?journée|ganztägig|ganztags|` +
		`todo el día|tutto il giorno|(?:de )?hele dag)$`)

	// remarks matches the words around a time that do not change it.
	remarks = regexp.MustCompile(`^(?:from|at|starts?(?: at)?:?|ab|um|von|vom|de|du|dès|à partir de|à|van|vanaf|om|` +
		`dalle|dal|alle|ore|desde|a las) |` +
		` ?\((?:doors?|einlass|portes)[^)]*\)$|` +
		` ?(?:(?:-|to|till?|until) ?(?:late|close|open end)|-|onwards?|-?ish|start|sharp)\.?$|` +
		` \(?tb[acd]\)?$`)

	// zoneAtEnd matches the usual names of zones. Each group is one of the zones.
	zoneAtEnd = regexp.MustCompile(` \(?(?:(e[sd]?t)|(c[sd]?t)|(m[sd]?t)|(p[sd]?t)|(bst)|(ces?t|mes?z)|(ae[sd]t))\)?$`)
	zones     = []string{"America/New_York", "America/Chicago", "America/Denver", "America/Los_Angeles", "Europe/London",
		"Europe/Paris", "Australia/Sydney"}

	// afterDoors matches "7:30pm for 8pm" and "doors 7pm, show 8pm". Its group is the start.
	afterDoors = regexp.MustCompile(`^(?:[\d:.]+ ?(?:[ap]m)? for|` +
		`(?:doors?|einlass)\b.*\b(?:starts?|show|music|beginn)(?: at|:)?) (.+)$`)

	// amOrPM matches "7pm" and "10:30 a.m.". Its groups are the hour, and the a or the p.
	amOrPM = regexp.MustCompile(`(\d\d??)(?:[:.]?\d\d)* ?([ap])\.?m`)

	// between matches what may stand between a start and an end.
	between = regexp.MustCompile(` ?[-~/→] ?| (?:to|till?|until|through|bis|à|au|a|al|alle|hasta|tot|t/m) |` +
		`[.,]? end(?:s| time):? `)

	// looseRange matches the end of "10:00-12:00", which is not an offset from UTC as that of "T10:00-05:00" is.
	looseRange = regexp.MustCompile(`(?:^| )\d{1,2}(?::\d\d| ?h ?\d*|(?:[:.]\d\d)? ?[ap]m) ?-\d{1,2}(?::\d\d)?$`)

	// bareEnd matches the end of "10:00-1130".
	bareEnd = regexp.MustCompile(`(?:^| )\d{1,2}:\d\d-\d{4}$`)

	bareNumber    = regexp.MustCompile(`^(\d{1,2})(?:st|nd|rd|th|er|\.)?$`)
	isoDate       = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
	leadingNumber = regexp.MustCompile(`^\d{1,2}`)
	monthAndDay   = regexp.MustCompile(`^(\pL+\.? )\d{1,2}\pL*$`)
)

// maxSpanBytes is longer than any real range. It limits the work of parseRange, which tries every separator.
const maxSpanBytes = 200

// ParseSpan parses a moment, a range of two, a slot or "all day". The year completes dates without one.
func ParseSpan(text string, year int) (Span, error) {
	if len(text) > maxSpanBytes {
		return Span{}, ErrDate
	}

	text = simplify(text)
	if slot, ok := ParseSlot(text); ok {
		return Span{Slot: slot}, nil
	}
	if allDay.MatchString(text) {
		return Span{AllDay: true}, nil
	}

	if match := zoneAtEnd.FindStringSubmatch(text); match != nil {
		span, err := ParseSpan(strings.TrimSuffix(text, match[0]), year)
		span.Start.Zone = zones[slices.IndexFunc(match[1:], func(name string) bool { return name != "" })]
		return span, err
	}

	text = strings.TrimSuffix(remarks.ReplaceAllString(text, ""), ".")
	if match := afterDoors.FindStringSubmatch(text); match != nil {
		return parseAfterDoors(strings.TrimSuffix(text, match[1]), match[1], year)
	}

	whole, err := Parse(text, year)
	whole.MayBeRange = whole.HasOffset && bareEnd.MatchString(text)
	if err == nil && !looseRange.MatchString(text) {
		return Span{Start: whole}, nil
	}

	span, rangeErr := parseRange(text, year)
	switch {
	case rangeErr == nil && (err != nil || !hasOffset(span) || !isoDate.MatchString(text)):
		return span, nil
	case rangeErr == nil:
		whole.MayBeRange = true
	case errors.Is(err, ErrNoSuchDay) && !isRangeInSomeYear(text):
		return Span{Start: whole}, err // the "02-30" of 2031-02-30 is not the end of a range
	case err != nil && isAboutRange(rangeErr):
		return Span{}, rangeErr
	}
	return Span{Start: whole}, err
}

// isAboutRange reports whether an error is that of a text which has the form of a range.
func isAboutRange(err error) bool {
	return errors.Is(err, ErrNoYear) || errors.Is(err, errOtherWeekdays)
}

// isRangeInSomeYear reports whether a text is a range once its dates have a year.
func isRangeInSomeYear(text string) bool {
	const leapYear = 2032

	_, err := parseRange(text, leapYear)
	return err == nil || errors.Is(err, errOtherWeekdays)
}

// parseAfterDoors reads the start of an event whose doors open earlier. In "7pm for 7:30" it is in the evening, and
// in "doors 11pm, show 1:00" it is after midnight.
//
// Only the opening time counts: the "pm" of an end, as in "doors 10am, start 11:00-1pm", is left to Settle.
func parseAfterDoors(doors, start string, year int) (Span, error) {
	span, err := ParseSpan(start, year)
	opening := amOrPM.FindStringSubmatch(doors)
	if opening == nil || opening[2] != "p" || !span.Start.Clock.IsOpen() {
		return span, err
	}

	hour, _ := strconv.Atoi(opening[1]) // amOrPM has matched digits
	opens := halfDay + time.Duration(hour%12)*time.Hour
	starts := halfDay + span.Start.Clock.Time%halfDay

	// A start that is only a little earlier stays in the evening, as in "doors 6-8pm, show 7:30".
	if isAfterMidnight := opens-starts > 3*time.Hour; isAfterMidnight {
		starts -= halfDay
	}
	span.Start.Clock = Clock{starts, Marked}
	return span, err
}

// hasOffset reports whether the end of a range such as "2031-03-04 19:00-05:00" is more likely an offset from UTC.
func hasOffset(span Span) bool {
	const endOfNight = 3 * time.Hour

	start, end := span.Start.Clock, span.End.Clock
	return span.Start.HasDate() && end.Notation == Padded && end.Time > endOfNight && end.Time <= start.Time
}

// parseRange tries each place at which the text may be divided.
func parseRange(text string, year int) (Span, error) {
	if span, err := parseBesideWeekdays(text, year); !errors.Is(err, ErrDate) {
		return span, err
	}

	failure := ErrDate
	for _, at := range between.FindAllStringIndex(text, -1) {
		left := text[:at[0]]
		middle := text[at[0]:at[1]]
		right := text[at[1]:]

		span, err := parseEnds(left, right, year)
		if err != nil {
			if named, namedErr := parseNamedEnds(left, right, year); !errors.Is(namedErr, ErrDate) {
				span, err = named, namedErr
			}
		}
		bothDated := span.Start.HasDate() && span.End.HasDate()
		if middle == "/" && !(bothDated && len(left) >= len(time.DateOnly)) {
			continue // only ISO 8601 writes a range with a slash; 14:00/19:00 are two shows
		}

		if err == nil {
			return span, nil
		}
		if isAboutRange(err) && middle != "/" {
			failure = err
		}
	}
	return Span{}, failure
}

// parseEnds reads the two sides of a range. One may leave out what the other has: "4 - 6 March", "7 - 9pm".
func parseEnds(left, right string, year int) (Span, error) {
	if month := monthAndDay.FindStringSubmatch(left); month != nil && leadingNumber.MatchString(right) {
		if end, err := Parse(month[1]+right, year); errors.Is(err, ErrNoYear) || err == nil && !end.Clock.Valid() {
			right = month[1] + right
		}
	}
	if _, err := parseClock(left); err == nil && bareNumber.MatchString(right) {
		right += ":00"
	}

	end, err := Parse(right, year)
	if err != nil {
		return Span{}, err
	}

	number := bareNumber.FindStringSubmatch(left)
	isBare, hasDate := number != nil, end.HasDate()
	if isBare {
		left = number[1] + ":00"
		if end.HasDate() {
			left = leadingNumber.ReplaceAllString(right, number[1])
		}
		if end.HasDate() && !beginsWithDay(right) {
			return Span{}, ErrDate // 1-2-3-2031 is not a range
		}
	}

	if end.HasDate() {
		year = 2000 + int(cmp.Or(end.dayFirst, end.monthFirst).Year)
	}
	start, err := Parse(left, year)
	if err == nil && isAfter(start, end) && !strings.Contains(left, strconv.Itoa(year)) {
		start, err = Parse(left, year-1) // 30 December - 2 January 2032
	}

	if isBare && end.DependsOnOrder() { // 10-12/11/2031 has two days of one month
		start.monthFirst, end.monthFirst = start.dayFirst, end.dayFirst
	}

	switch {
	case err != nil:
		return Span{}, err
	case isBare && hasDate && !(start.dayFirst.Valid() && end.dayFirst.Valid()):
		return Span{}, ErrDate
	case start.Clock.Valid() && !start.HasDate() && end.HasDate(): // 19:00 - 4 March 2031
		return Span{}, ErrDate
	case end.HasDate() && end.Clock.Valid() && (!start.Clock.Valid() || isBare): // in 4-6 March 19:00 it may be the start
		return Span{}, ErrDate
	case !start.Clock.Valid() && !end.HasDate(): // 4 March 2031 - 19.30
		start.Clock, end = end.Clock, Moment{}
	}
	return Span{Start: start, End: end}, nil
}

// beginsWithDay reports whether a date begins with a number and has no hyphens.
func beginsWithDay(date string) bool {
	return leadingNumber.MatchString(date) && !strings.Contains(date, "-")
}

// isAfter reports whether a is in a later month than b. It is false if either depends on the order of day and month.
func isAfter(a, b Moment) bool {
	certain := a.HasDate() && b.HasDate() && !a.DependsOnOrder() && !b.DependsOnOrder()
	return certain && a.dayFirst.MonthNumber() > b.dayFirst.MonthNumber()
}
