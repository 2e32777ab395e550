package sheet

import (
	"regexp"
	"slices"
	"strconv"
)

// masker keeps phone numbers, email addresses and birthdays out of messages that may end up in a log. The zero value hides nothing.
type masker struct {
	thisYear int // a date in a later year is no birthday
}

var (
	// longNumber matches six or more digits with the marks that phone numbers have. Those of an ID follow a letter,
	// and are fewer than nine.
	longNumber = regexp.MustCompile(`(?:^|[^\pL\d])(?:\d[\p{Zs}\p{Pd}.()/]{0,3}){6}|(?:\d[\p{Zs}.()]{0,2}){9}`)
	anyYear    = regexp.MustCompile(`\b(?:19|20)\d\d\b`)
)

// sample returns a value of a column as it may be shown. Headings are no guide to what is personal, so it goes by the value.
func (m masker) sample(value string) string {
	if m.thisYear == 0 {
		return value
	}

	years := anyYear.FindAllString(value, -1)
	mayBeOfBirth := slices.ContainsFunc(years, func(year string) bool { return year <= strconv.Itoa(m.thisYear) })
	isDated := isDate(value)
	if mayBeOfBirth || likeAddress.MatchString(value) || isDated && years == nil || !isDated && longNumber.MatchString(value) {
		return Initials(value)
	}
	return value
}

func (m masker) hides(value string) bool { return m.sample(value) != value }

// problem masks the value of p, which is about a whole row. That value can be from any column, or span several.
func (m masker) problem(p *Problem) {
	if m.thisYear != 0 && p != nil && !p.IsTotals() {
		p.Value = Initials(p.Value)
	}
}
