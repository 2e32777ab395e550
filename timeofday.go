package dems

import "time"

// TimeOfDay is a time at an event's venue, to the minute. The zero TimeOfDay is no time; midnight is 1.
type TimeOfDay uint16

// lastTimeOfDay is 23:59.
const lastTimeOfDay TimeOfDay = 24 * 60

// NewTimeOfDay returns the time with an hour from 0 to 23 and a minute from 0 to 59.
func NewTimeOfDay(hour, minute int) TimeOfDay { return TimeOfDay(hour*60 + minute + 1) }

// ParseTimeOfDay parses HH:MM. The hour may have one digit.
func ParseTimeOfDay(text string) (TimeOfDay, bool) {
	parsed, err := time.Parse("15:04", canonical(text))
	if err != nil {
		return 0, false
	}
	return NewTimeOfDay(parsed.Hour(), parsed.Minute()), true
}

// Clock returns the hour and the minute of a time that is not zero.
func (t TimeOfDay) Clock() (hour, minute int) { return int(t-1) / 60, int(t-1) % 60 }

// String returns HH:MM, or "" for no time.
func (t TimeOfDay) String() string {
	if t == 0 {
		return ""
	}

	hour, minute := t.Clock()
	text := append(appendDigits(nil, uint(hour), 2), ':')
	return string(appendDigits(text, uint(minute), 2))
}

// MarshalText returns the text of String.
func (t TimeOfDay) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (t *TimeOfDay) UnmarshalText(text []byte) error {
	return unmarshal(t, text, ParseTimeOfDay, newError(MalformedRequest, "A time is written as in 19:30."))
}
