package sheet

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/internal/input"
)

// clockPattern matches 19:00, 19:00:00.000, 19.00, 19h, 19 h 30, 7pm and 7:00 p.m.
var clockPattern = regexp.MustCompile(
	`^(\d{1,2})(?:(?:[:.]| ?h ?)(\d\d)(?::(\d\d(?:[.,]\d{1,9})?))?)? ?(?:(h|uhr)|([ap])\.? ?m?\.?)?$`)

var errClock = errors.New("write a time of day, as in 19:00 or 7:00 PM")

// simplify returns text in lower case, with single plain spaces and plain hyphens.
func simplify(text string) string {
	text = strings.Join(strings.FieldsFunc(strings.ToLower(text), input.IsSpace), " ")
	return plainHyphens.Replace(text)
}

var plainHyphens = strings.NewReplacer("\u2010", "-", "\u2011", "-", "\u2012", "-", "\u2013", "-", "\u2212", "-")

// parseClock returns the time since midnight, from simplified text. 24:00 is a whole day.
func parseClock(text string) (time.Duration, error) {
	switch text {
	case "noon", "12 noon":
		return 12 * time.Hour, nil
	case "24:00", "24:00:00":
		return 24 * time.Hour, nil
	}

	match := clockPattern.FindStringSubmatch(text)
	if match == nil {
		return 0, errClock
	}
	hour, _ := strconv.Atoi(match[1])
	minute, _ := strconv.Atoi(match[2])
	seconds, _ := time.ParseDuration("0" + strings.Replace(match[3], ",", ".", 1) + "s")
	half := match[5]

	switch {
	case hour > 23 || minute > 59 || seconds >= time.Minute || half != "" && hour > 12 || half == "p" && hour == 0:
		return 0, errClock
	case match[2]+match[4]+half == "": // 7 may be in the morning or in the evening
		return 0, errClock
	case strings.HasPrefix(text, "0."): // 0.25 is how a spreadsheet stores 06:00
		return 0, errClock
	case half == "a":
		hour %= 12
	case half == "p":
		hour = hour%12 + 12
	}
	return time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + seconds, nil
}

// timeOfDay converts the time since midnight. Midnight at the end of the day is 00:00.
func timeOfDay(clock time.Duration) dems.TimeOfDay {
	return dems.NewTimeOfDay(int(clock/time.Hour%24), int(clock/time.Minute%60))
}

// slotAt returns the slot of an event that starts at a time of day.
func slotAt(clock time.Duration) dems.Slot {
	switch {
	case clock < 12*time.Hour:
		return dems.Morning
	case clock < 17*time.Hour:
		return dems.Afternoon
	}
	return dems.Evening
}

// parseSlot parses the name of a slot, or its letter.
func parseSlot(text string) (dems.Slot, bool) {
	text = simplify(text)
	for slot := dems.Morning; slot <= dems.Evening; slot++ {
		if name := slot.String(); text == name || text == name[:1] {
			return slot, true
		}
	}
	return 0, false
}
