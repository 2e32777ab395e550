package when

import (
	"cmp"
	"errors"
	"regexp"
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

	// remarks matches the words around a time that do not change it. A zone with a name is that of the venue.
	remarks = regexp.MustCompile(`^(?:from|at|starts?(?: at)?:?|ab|um|von|vom|de|du|dès|à partir de|à|van|vanaf|om|` +
		`dalle|dal|alle|ore|desde|a las) |` +
		` ?\((?:doors?|einlass|portes)[^)]*\)$|` +
		` ?(?:(?:-|to|till?|until) ?(?:late|close|open end)|-|onwards?|-?ish|start|sharp)\.?$|` +
		` \(?(?:[ecmp][sd]?t|bst|ces?t|mes?z|ae[sd]t|tb[acd])\)?$`)

	// afterDoors matches "7:30pm for 8pm" and "doors 7pm, show 8pm". Its group is the start.
	afterDoors = regexp.MustCompile(`^(?:[\d:.]+ ?(?:[ap]m)? for|` +
		`(?:doors?|einlass)\b.*\b(?:starts?|show|music|beginn)(?: at|:)?) (.+)$`)

	// between matches what may stand between a start and an end.
	between = regexp.MustCompile(` ?[-~/→] ?| (?:to|till?|until|through|bis|à|au|a|al|alle|hasta|tot|t/m) |` +
		`[.,]? end(?:s| time):? `)

	// looseRange matches the end of "10:00-12:00", which is no offset from UTC as that of "T10:00-05:00" is.
	looseRange = regexp.MustCompile(`(?:^| )\d{1,2}(?::\d\d| ?h ?\d*|(?:[:.]\d\d)? ?[ap]m) ?-\d{1,2}(?::\d\d)?$`)

	bareNumber    = regexp.MustCompile(`^(\d{1,2})(?:st|nd|rd|th|er|\.)?$`)
	leadingNumber = regexp.MustCompile(`^\d{1,2}`)
	monthAndDay   = regexp.MustCompile(`^(\pL+\.? )\d{1,2}\pL*$`)
)

// maxSpanBytes is more than any range has. It bounds the search for the middle of one.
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

	text = strings.TrimSuffix(remarks.ReplaceAllString(text, ""), ".")
	if match := afterDoors.FindStringSubmatch(text); match != nil {
		return parseAfterDoors(text, match[1], year)
	}

	whole, err := Parse(text, year)
	if err == nil && !looseRange.MatchString(text) {
		return Span{Start: whole}, nil
	}

	span, rangeErr := parseRange(text, year)
	switch {
	case rangeErr == nil && (err != nil || !hasOffset(span)):
		return span, nil
	case errors.Is(err, ErrNoSuchDay) && !isRangeInSomeYear(text):
		return Span{Start: whole}, err // the "02-30" of 2031-02-30 is not the end of a range
	case err != nil && errors.Is(rangeErr, ErrNoYear):
		return Span{}, rangeErr
	}
	return Span{Start: whole}, err
}

// isRangeInSomeYear reports whether a text is a range once its dates have a year.
func isRangeInSomeYear(text string) bool {
	const leapYear = 2032

	_, err := parseRange(text, leapYear)
	return err == nil
}

// parseAfterDoors reads the start of an event whose doors open earlier. In "7pm for 7:30" it is in the evening.
func parseAfterDoors(text, start string, year int) (Span, error) {
	span, err := ParseSpan(start, year)
	if clock := &span.Start.Clock; clock.isOpen() && clock.Time < halfDay && strings.Contains(text, "pm") {
		*clock = Clock{clock.Time + halfDay, Marked}
	}
	return span, err
}

// hasOffset reports whether the end of a range such as "2031-03-04 19:00-05:00" is rather an offset.
func hasOffset(span Span) bool {
	const endOfNight = 3 * time.Hour

	start, end := span.Start.Clock, span.End.Clock
	return span.Start.HasDate() && end.Notation == Padded && end.Time > endOfNight && end.Time <= start.Time
}

// parseRange tries each place at which the text may be divided.
func parseRange(text string, year int) (Span, error) {
	failure := ErrDate
	for _, at := range between.FindAllStringIndex(text, -1) {
		left, middle, right := text[:at[0]], text[at[0]:at[1]], text[at[1]:]

		span, err := parseEnds(left, right, year)
		bothDated := span.Start.HasDate() && span.End.HasDate()
		if middle == "/" && !(bothDated && len(left) >= len(time.DateOnly)) {
			continue // only ISO 8601 writes a range so; 14:00/19:00 are two shows
		}

		if err == nil {
			return span, nil
		}
		if errors.Is(err, ErrNoYear) && middle != "/" {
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

	if number := bareNumber.FindStringSubmatch(left); number != nil {
		left = number[1] + ":00"
		if end.HasDate() {
			left = leadingNumber.ReplaceAllString(right, number[1])
		}
		if end.HasDate() && !isNamedOrDotted(right) {
			return Span{}, ErrDate // 1-2-3-2031 is no range
		}
	}

	if end.HasDate() {
		year = 2000 + int(cmp.Or(end.dayFirst, end.monthFirst).Year)
	}
	start, err := Parse(left, year)
	if err == nil && isAfter(start, end) && !strings.Contains(left, strconv.Itoa(year)) {
		start, err = Parse(left, year-1) // 30 December - 2 January 2032
	}

	switch {
	case err != nil:
		return Span{}, err
	case start.Clock.Valid() && !start.HasDate() && end.HasDate(): // 19:00 - 4 March 2031
		return Span{}, ErrDate
	case !start.Clock.Valid() && !end.HasDate(): // 4 March 2031 - 19.30
		start.Clock, end = end.Clock, Moment{}
	}
	return Span{Start: start, End: end}, nil
}

// isNamedOrDotted reports whether a date begins with its day and has no hyphens.
func isNamedOrDotted(date string) bool {
	return leadingNumber.MatchString(date) && !strings.ContainsAny(date, "-/")
}

// isAfter reports whether one date is in a later month than another, in either order.
func isAfter(a, b Moment) bool {
	certain := a.HasDate() && b.HasDate() && !a.DependsOnOrder() && !b.DependsOnOrder()
	return certain && a.dayFirst.MonthNumber() > b.dayFirst.MonthNumber()
}
