package commandline

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"dems"
	"dems/internal/program/input"
)

var (
	// dateAndClock splits a moment into its date and the rest.
	dateAndClock = regexp.MustCompile(`^(\d{4}\D\d\d?\D\d\d?)(?:[T_, ]+(.+))?$`)

	errMoment = errors.New("specify a date with the year first (such as 2026-01-31 or 2026-01-31 18:00), an RFC " +
		"3339 time, or an age such as 90d")
)

// ParseMoment reads a point in time as people write it: a date with or without a time of day and a zone, an age such as
// "90d" or "2 weeks ago", or one of now, today and yesterday. A date without a zone is in now.Location().
func ParseMoment(text string, now time.Time) (time.Time, error) {
	text = strings.Join(strings.FieldsFunc(input.Unquote(text), input.IsSpace), " ")
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	switch strings.ToLower(text) {
	case "now":
		return now, nil
	case "today":
		return today, nil
	case "yesterday":
		return today.AddDate(0, 0, -1), nil
	}

	if parts := dateAndClock.FindStringSubmatch(strings.ToUpper(text)); parts != nil {
		return parseDateAndClock(parts[1], parts[2], now.Location())
	}

	text = strings.TrimSuffix(strings.TrimPrefix(text, "-"), " ago")
	age, err := parseDuration(text)
	if err != nil || age < 0 || text == "0" || text[0] == '+' {
		return time.Time{}, errMoment
	}
	return now.Add(-age), nil
}

func parseDateAndClock(date, clock string, zone *time.Location) (time.Time, error) {
	day, ok := dems.ParseDate(date)
	if !ok {
		return time.Time{}, errors.New("there is no such day from 2000 to 2099; the order is year, month, day")
	}

	clock = strings.NewReplacer(" ", "", "UTC", "Z", "GMT", "Z").Replace(clock)
	if clock == "" || clock == "Z" {
		clock = "0:00" + clock
	}
	for _, layout := range []string{"15:04:05", "15:04", "3:04:05PM", "3:04PM", "3PM"} {
		for _, offset := range []string{"", "Z07:00", "Z0700", "Z07"} {
			moment, err := time.ParseInLocation(time.DateOnly+" "+layout+offset, day.String()+" "+clock, zone)
			if err == nil {
				return moment, nil
			}
		}
	}
	return time.Time{}, errMoment
}
