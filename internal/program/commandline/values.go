package commandline

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"dems/internal/program/input"
)

// tolerate wraps the value of flag so that it accepts surrounding quotes and spaces, "yes" and "no", and durations such
// as "2 days". Finish calls it for every flag, so commands declare plain flags.
func tolerate(flag *pflag.Flag) {
	switch plain := flag.Value.(type) {
	case *value, *list:
		return
	case pflag.SliceValue:
		flag.Value = &list{Value: flag.Value, SliceValue: plain}
	default:
		flag.Value = &value{Value: plain, clean: input.Setting}
	}

	// The help omits these defaults only for pflag's own types.
	if flag.DefValue == "[]" || flag.DefValue == "0s" {
		flag.DefValue = ""
	}
}

// KeepQuotes marks a flag whose value is only trimmed, because every visible character counts.
func KeepQuotes(flag *pflag.Flag) {
	flag.Value = &value{Value: flag.Value, clean: input.Trim}
}

// value is the value of a flag that is not a list.
type value struct {
	pflag.Value
	clean func(string) string

	given      string // the text of the last call of Set
	isReplaced bool   // a different text has been dropped
}

// leadingZeros matches a padded number that cannot be octal, as 09. In others a leading zero means octal.
var leadingZeros = regexp.MustCompile(`^0+(\d*[89]\d*)$`)

func (v *value) Set(text string) error {
	text = v.clean(text)
	if input.HasStrayCR(text) {
		return errors.New("it contains a carriage return; save the script or env file with LF line endings")
	}

	if v.given != "" && v.given != text && takesOneValue(v.Value) {
		v.isReplaced = true
	}
	v.given = text

	switch v.Type() {
	case "bool":
		return v.setOr(truth(text), "use true or false")
	case "int", "uint64":
		return v.setNumber(leadingZeros.ReplaceAllString(text, "$1"), "use a whole number, such as 1000")
	case "float64":
		return v.setNumber(text, "use a number, such as 2.5")
	case "duration":
		duration, err := parseDuration(text)
		if err != nil {
			return err
		}
		return v.Value.Set(duration.String())
	}
	return v.Value.Set(text)
}

// setOr sets the value, or returns advice in place of pflag's error.
func (v *value) setOr(text, advice string) error {
	if v.Value.Set(text) != nil {
		return errors.New(advice)
	}
	return nil
}

// setNumber is like setOr, but says if the number is out of range, which pflag's error doesn't tell.
func (v *value) setNumber(text, advice string) error {
	_, err := strconv.ParseInt(text, 0, 64)
	if v.Type() == "float64" {
		_, err = strconv.ParseFloat(text, 64)
	}
	if errors.Is(err, strconv.ErrRange) {
		advice = strconv.ErrRange.Error()
	}
	return v.setOr(text, advice)
}

// truth translates yes, on, no and off into words that strconv.ParseBool accepts.
func truth(word string) string {
	word = strings.ToLower(word)
	switch word {
	case "yes", "on":
		return "true"
	case "no", "off":
		return "false"
	}
	return word
}

// list is the value of a flag that takes IDs or addresses, and may be repeated.
type list struct {
	pflag.Value
	pflag.SliceValue
	given []string
}

func (l *list) Set(text string) error {
	text = input.Unquote(text)
	items := input.List(text)
	// Do not take "," for an empty list, which can mean "all".
	if text != "" && len(items) == 0 {
		return errors.New("the list contains only commas")
	}

	for _, item := range items {
		item = input.Unquote(item)
		if strings.ContainsFunc(item, input.IsSpace) || strings.Contains(item, ";") {
			return fmt.Errorf("%q is more than one item: put a comma between them", item)
		}
		l.given = append(l.given, item)
	}
	return l.Replace(l.given)
}

const day = 24 * time.Hour

var (
	durationPart = regexp.MustCompile(`^(\d*\.?\d+)\pZ*(\pL+)\pZ*`)

	units = map[string]time.Duration{
		"ms": time.Millisecond,
		"s":  time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
		"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
		"d": day, "day": day, "days": day,
		"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	}

	errDuration = errors.New("use a number followed by one of the units ms, s, m (minutes), h, d or w, such as " +
		"2s or 30d")
)

// parseDuration is time.ParseDuration with days, weeks, spaces, capitals and units in words.
func parseDuration(text string) (time.Duration, error) {
	duration, err := time.ParseDuration(text)
	if err == nil {
		return duration, nil
	}

	var total float64
	for more := true; more; more = text != "" {
		part := durationPart.FindStringSubmatch(text)
		if part == nil {
			return 0, errDuration
		}

		number, err := strconv.ParseFloat(part[1], 64)
		unit, known := units[strings.ToLower(part[2])]
		if err != nil || !known || part[2] == "M" { // "M" could mean minutes or months
			return 0, errDuration
		}

		total += number * float64(unit)
		text = text[len(part[0]):]
	}

	if total >= math.MaxInt64 {
		return 0, strconv.ErrRange
	}
	return time.Duration(math.Round(total)), nil
}
