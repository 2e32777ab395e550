package when

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	hoursAndMinutes = regexp.MustCompile(`^(\d{1,3})(?::| ?h ?)([0-5]\d)(?::00)?$`)
	isoDuration     = regexp.MustCompile(`^p(\d+d)?(?:t(\d+h)?(\d+m)?(?:0s)?)?$`)
	amountAndUnit   = regexp.MustCompile(`^(\d{1,5}(?:[.,]\d{1,6})?) ?(\pL+|['’])?\.?(?:,? (?:and |et |und )?)?`)

	errDuration = errors.New("enter a duration, such as 90 min, 1:30 or 2 hours")
)

// Unit returns the unit of time that a word names, or 0.
func Unit(word string) time.Duration {
	switch strings.ToLower(word) {
	case "m", "mn", "min", "mins", "minute", "minutes", "minuten", "minutos", "minuti", "'", "’":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours", "heure", "heures", "std", "stunde", "stunden", "hora", "horas", "ore", "uur":
		return time.Hour
	case "d", "day", "days", "jour", "jours", "tag", "tage", "día", "días", "giorno", "giorni", "dag", "dagen":
		return Day
	}
	return 0
}

// ParseDuration parses 90, 90 min, 1:30, 1h30, 1.5 hours, 2 days or PT1H30M. A number alone is of the given
// unit. Without one it counts minutes, unless it is so small that hours may be meant.
func ParseDuration(text string, unit time.Duration) (time.Duration, error) {
	const fewestMinutes = 5

	text = simplify(text)
	if match := hoursAndMinutes.FindStringSubmatch(text); match != nil {
		text = match[1] + "h" + match[2] + "m"
	} else if match := isoDuration.FindStringSubmatch(text); match != nil {
		text = strings.Join(match[1:], "")
	}

	var total time.Duration
	for first := true; first || text != ""; first = false {
		match := amountAndUnit.FindStringSubmatch(text)
		if match == nil {
			return 0, errDuration
		}
		amount, _ := strconv.ParseFloat(strings.Replace(match[1], ",", ".", 1), 64)
		text = text[len(match[0]):]

		named := Unit(match[2])
		alone := first && text == "" && match[2] == ""
		switch {
		case alone && unit != 0:
			named = unit
		case alone && (amount == 0 || amount >= fewestMinutes):
			named = time.Minute
		case named == 0:
			return 0, errDuration
		}

		total += time.Duration(amount * float64(named))
		if total > 366*Day || total < 0 {
			return 0, errDuration
		}
	}
	return total.Round(time.Minute), nil
}
