package when

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/program/input"
)

// Day is the length of a day on the clock.
const Day = 24 * time.Hour

const halfDay = Day / 2

// Clock is a time of day as it was written. The zero Clock is no time.
type Clock struct {
	Time     time.Duration // since midnight; 24:00 is a whole Day
	Notation Notation
}

// Notation is how a time was written, which determines whether AM and PM can be told apart.
type Notation uint8

// The notations.
const (
	FullDay   Notation = iota + 1 // 19:30, 0:30, 9h
	Marked                        // 7:30 PM, noon
	Padded                        // 07:30
	TwoDigits                     // 10:30 to 12:59
	OneDigit                      // 7:30
)

// Valid reports whether there is a time.
func (c Clock) Valid() bool { return c.Notation != 0 }

// IsOpen reports whether the time may be in either half of the day.
func (c Clock) IsOpen() bool { return c.Notation >= Padded }

// ShowsFullDay reports whether the time is written in a way that only the 24-hour clock uses.
func (c Clock) ShowsFullDay() bool { return c.Notation == FullDay || c.Notation == Padded }

// TimeOfDay converts the time. Midnight at the end of the day is 00:00.
func (c Clock) TimeOfDay() dems.TimeOfDay {
	if !c.Valid() {
		return 0
	}
	return dems.NewTimeOfDay(int(c.Time/time.Hour%24), int(c.Time/time.Minute%60))
}

// Slot returns the slot of an event that starts at this time.
func (c Clock) Slot() dems.Slot {
	switch {
	case !c.Valid():
		return 0
	case c.Time < 12*time.Hour:
		return dems.Morning
	case c.Time < 17*time.Hour:
		return dems.Afternoon
	}
	return dems.Evening
}

// In returns a start time as it is meant in a slot: 7:30 in the evening is 19:30, but 1:00 is in the night.
func (c Clock) In(slot dems.Slot) Clock {
	hour := c.Time / time.Hour
	inAfternoon := slot == dems.Afternoon && hour <= 6
	inEvening := slot == dems.Evening && hour >= 4 && hour <= 11

	if c.IsOpen() && (inAfternoon || inEvening) {
		return Clock{c.Time + halfDay, Marked}
	}
	return c
}

// ErrHalfOfDay is the error of an end that may be in the same evening or on the next morning.
var ErrHalfOfDay = errors.New("this may be in the evening or on the next morning: write it as 21:30 or as 09:30")

// Settle decides whether start and end are AM or PM by comparing them. In "7:30 - 9 PM" and in "7:30 PM - 9:30" both
// are in the evening, and "11:00 - 1:00" lasts two hours.
func Settle(start, end Clock) (Clock, Clock, error) {
	if !start.Valid() || !end.Valid() {
		return start, end, nil
	}

	// next is the first time after start at which a 12-hour clock shows end. The -1 and +1 make a remainder of zero a
	// whole period: equal times are 12 hours apart, and midnight is 24:00.
	next := start.Time + (end.Time-start.Time+2*Day-1)%halfDay + 1
	later := Clock{(next-1)%Day + 1, Marked}
	unpadded := start.IsOpen() && start.Notation != Padded

	switch {
	case start.Notation == Marked && end.IsOpen():
		return start, later, nil
	case unpadded && end.Notation == Marked && start.Time < halfDay && start.Time+halfDay < end.Time:
		return Clock{start.Time + halfDay, Marked}, end, nil
	case end.Notation != OneDigit || end.Time >= start.Time || later.Time == end.Time || next-start.Time == halfDay:
		return start, end, nil
	case start.IsOpen():
		return start, later, nil
	}
	return start, end, ErrHalfOfDay
}

// clockPattern matches 19:00, 19:00:00.000, 19.00, 19h, 19 h 30, 19u30, 7pm and 7:00 p.m.
var clockPattern = regexp.MustCompile(`^(\d{1,2})(?:(?:[:.]| ?([hu]) ?)(\d\d)(?::(\d\d(?:[.,]\d{1,9})?))?)? ?` +
	`(?:(h|hs|hrs?|heures?|horas|uhr|u|uur)\.?|([ap])\.? ?m?\.?)?$`)

// ErrClock is the error of a cell that is not a time of day.
var ErrClock = errors.New("enter a time of day, such as 19:00 or 7:00 PM, or a range, such as 2pm - 4pm")

// simplify returns text in lower case, with single plain spaces and plain hyphens.
func simplify(text string) string {
	text = strings.Join(strings.FieldsFunc(strings.ToLower(text), input.IsSpace), " ")
	return plainHyphens.Replace(text)
}

var plainHyphens = strings.NewReplacer(
	"\u2010", "-", "\u2011", "-", "\u2012", "-", "\u2013", "-", "\u2014", "-", "\u2212", "-")

// parseClock reads simplified text.
func parseClock(text string) (Clock, error) {
	switch text {
	case "noon", "12 noon", "12noon", "midday", "midi":
		return Clock{halfDay, Marked}, nil
	case "24:00", "24:00:00", "24h", "24h00", "midnight", "12 midnight", "minuit":
		return Clock{Day, FullDay}, nil
	}

	match := clockPattern.FindStringSubmatch(text)
	if match == nil {
		return Clock{}, ErrClock
	}
	hour, _ := strconv.Atoi(match[1])
	minute, _ := strconv.Atoi(match[3])
	seconds, _ := time.ParseDuration("0" + strings.Replace(match[4], ",", ".", 1) + "s")
	unit, half := match[2]+match[5], match[6]

	notation := Marked
	switch {
	case hour > 23 || minute > 59 || seconds >= time.Minute:
		return Clock{}, ErrClock
	case half == "a" && hour > 12, half == "p" && hour == 0:
		return Clock{}, ErrClock
	case match[3]+unit+half == "": // 7 may be in the morning or in the evening
		return Clock{}, ErrClock
	case strings.HasPrefix(text, "0."): // 0.25 is how a spreadsheet stores 06:00
		return Clock{}, ErrClock
	case half == "a":
		hour %= 12
	case half == "p":
		hour = hour%12 + 12
	case unit != "" || hour == 0 || hour > 12:
		notation = FullDay
	case hour >= 10:
		notation = TwoDigits
	case text[0] == '0':
		notation = Padded
	default:
		notation = OneDigit
	}
	return Clock{time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + seconds, notation}, nil
}

// ParseSlot parses the name of a slot, or its letter.
func ParseSlot(text string) (dems.Slot, bool) {
	switch simplify(text) {
	case "morning", "m", "matin", "vormittag", "mañana", "mattina", "ochtend":
		return dems.Morning, true
	case "afternoon", "a", "après-midi", "nachmittag", "pomeriggio", "middag":
		return dems.Afternoon, true
	case "evening", "e", "soir", "soirée", "abend", "noche", "sera", "avond":
		return dems.Evening, true
	}
	return 0, false
}
