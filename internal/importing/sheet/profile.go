package sheet

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dems"
	"dems/internal/importing/sheet/when"
	"dems/internal/program/input"
)

// profile is what the cells of a column are like. It decides between columns that have the same meaning, and
// shows what a column with an unknown heading may be.
type profile struct {
	filled   int      // cells with a value
	samples  []string // the first different values
	counts   []int    // how often each sample occurs; counting stops at maxSamples samples
	repeats  bool     // one of the samples came again
	numbered int      // samples that equal their position, from 1, as row numbers do
	mask     masker
}

const (
	maxSamples     = 32
	maxSampleBytes = 256
)

func (p *profile) add(text string) {
	if text == "" || isPlaceholder(input.Trim(text)) {
		return
	}

	p.filled++
	if len(p.samples) == maxSamples {
		return
	}

	sample := plainDigits(input.Trim(text[:min(len(text), maxSampleBytes)]))
	if at := slices.Index(p.samples, sample); at >= 0 {
		p.repeats = true
		p.counts[at]++
		return
	}

	p.samples, p.counts = append(p.samples, strings.Clone(sample)), append(p.counts, 1)
	if sample == strconv.Itoa(p.filled) {
		p.numbered++
	}
}

// mostly reports whether at least half of the samples pass test. It is false for a column without values.
func (p *profile) mostly(test func(string) bool) bool {
	passed := 0
	for _, sample := range p.samples {
		if test(sample) {
			passed++
		}
	}
	return passed > 0 && 2*passed >= len(p.samples)
}

// only reports whether the column has values, and all its samples pass test.
func (p *profile) only(test func(string) bool) bool {
	return len(p.samples) > 0 && !slices.ContainsFunc(p.samples, func(sample string) bool { return !test(sample) })
}

// fits reports whether the values are plausible for the column c.
func (p *profile) fits(c column) bool {
	switch c {
	case colDate, colEndDate:
		return p.mostly(isDate)
	case colStartTime, colEndTime: // beside times there may be dates alone, of events that last all day
		return p.mostly(func(text string) bool { return isTime(text) || isDate(text) })
	case colCategories: // calendars have keywords under this heading
		return slices.ContainsFunc(p.samples, likeQuota.MatchString)
	case colCapacity, colSeats:
		return p.mostly(isCount)
	case colTicket, colYear:
		return p.mostly(isNumber)
	case colPlan:
		return p.mostly(isPlanID)
	case colBlocked:
		return p.mostly(writtenPlace.MatchString) && !p.mostly(isDate)
	case colPerson: // only a flag gives it
		return false
	case colAllDay, colActive:
		return p.mostly(isBoolean)
	case colDuration:
		return p.mostly(hasDigit)
	}
	return p.filled > 0
}

// examples lists the first values.
func (p *profile) examples() string {
	if p.hasAddresses() {
		return personalValues
	}

	var quoted []string
	for _, sample := range p.samples[:min(len(p.samples), 2)] {
		quoted = append(quoted, Excerpt(p.mask.sample(sample)))
	}

	if len(quoted) == 0 {
		return "empty"
	}
	return strings.Join(quoted, ", ")
}

// personalValues replaces the values of a column in messages, because those end up in logs.
const personalValues = "names or email addresses"

func (p *profile) hasAddresses() bool { return slices.ContainsFunc(p.samples, likeAddress.MatchString) }

// countValues lists the values of a column with their counts. Of one with many values it lists the first.
func (l *layout) countValues(index int) string {
	const listed = 12

	p := &l.profiles[index]
	namesOthers := likeOtherPerson.MatchString(l.folded[index]) && likeAnyName.MatchString(l.folded[index])
	if p.hasAddresses() || (namesOthers || slices.Contains(l.personal, index)) && !l.mayCountPeople(index) {
		return personalValues
	}
	if len(p.samples) > listed {
		return p.examples() + " and more"
	}

	var values []string
	for i, sample := range p.samples {
		values = append(values, fmt.Sprintf("%s (%d)", Excerpt(p.mask.sample(sample)), p.counts[i]))
	}
	if p.filled < l.rows {
		values = append(values, fmt.Sprintf("empty (%d)", l.rows-p.filled))
	}
	return strings.Join(values, ", ")
}

func isDate(text string) bool {
	span, err := when.ParseSpan(text, 0)
	lacksYear := errors.Is(err, when.ErrNoYear) && !isNumber(text)
	return lacksYear || err == nil && span.Start.HasDate() || dayAndMonth.MatchString(text)
}

// dayAndMonth matches 04.03., which without its last point would be a time.
var dayAndMonth = regexp.MustCompile(`^\d\d?\.\d\d?\.$`)

func isTime(text string) bool {
	const anyYear = 2000

	span, err := when.ParseSpan(text, anyYear)
	return err == nil && (span.Start.Clock.Valid() || span.AllDay)
}

func isNumber(text string) bool {
	number, _ := parseWhole(text, true)
	return number >= 0
}

func hasDigit(text string) bool { return strings.ContainsFunc(text, unicode.IsDigit) }

func isBoolean(text string) bool {
	_, known := parseBoolean(text)
	return known
}

// isPhrase reports whether a value may be a title or a venue.
func isPhrase(text string) bool {
	isLink := strings.Contains(text, "://") || fileOrAddress.MatchString(text)
	hasOtherMeaning := isLink || isDate(text) || isTime(text) || isBoolean(text)
	return strings.ContainsFunc(text, unicode.IsLetter) && !hasOtherMeaning
}

var fileOrAddress = regexp.MustCompile(`^\S+\.[A-Za-z]{2,4}$`)

// isWrittenEventID reports whether a value is an event ID with its city, or an attempt at a short one.
func isWrittenEventID(text string) bool {
	text = text[strings.LastIndexByte(text, '/')+1:]
	_, valid := dems.ParseEventID(text)
	return valid || likeShortEventID.MatchString(text)
}

// isCode reports whether text looks more like a key than like a name.
func isCode(text string) bool {
	return isWrittenEventID(text) || !strings.Contains(text, " ") && strings.ContainsFunc(text, unicode.IsDigit)
}

func isCustomerID(text string) bool {
	id, valid := dems.ParseUserID(text)
	return valid && id.IsCustomer()
}
