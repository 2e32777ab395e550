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
)

// The spellings of whole numbers. The first group has the digits.
var (
	plainNumber  = regexp.MustCompile(`^\+?(\d+)(?:[.,]0{1,2}|[.,]0{4,}|\.)?$`)
	groupedComma = regexp.MustCompile(`^\+?([1-9]\d{0,2}(?:,\d{3})+)(?:\.0+)?$`)
	groupedSpace = regexp.MustCompile(`^\+?([1-9]\d{0,2}(?:[\p{Zs}'’]\d{3})+)(?:[.,]0+)?$`)
	groupedDots  = regexp.MustCompile(`^\+?([1-9]\d{0,2}(?:\.\d{3})+)(?:,0+)?$`)
	scientific   = regexp.MustCompile(`^\+?\d(?:[.,]\d+)?[eE]\+?\d{1,2}$`)
)

// Following is how a cell or a flag specifies an automatic capacity, which follows the seating plan and the categories.
const Following = "auto"

// followingSuffix marks an automatic capacity of an event with neither a seating plan nor categories, as in "100
// (auto)".
const followingSuffix = "(" + Following + ")"

// SpellCapacity formats a capacity for a cell. follows means that it is automatic. seats must then be 0, unless the
// event has neither a seating plan nor categories.
func SpellCapacity(seats uint32, follows bool) string {
	switch {
	case follows && seats == 0:
		return Following
	case follows:
		return fmt.Sprint(seats, " ", followingSuffix)
	case seats == 0:
		return ""
	}
	return strconv.FormatUint(uint64(seats), 10)
}

// ParseCapacity parses a number of seats as a cell may have it.
func ParseCapacity(text string) (uint32, error) { return parseCount(text, 1, dems.MaxCapacity, false) }

var (
	countWithUnit = regexp.MustCompile(`(?i)^(.+?)\p{Zs}*(?:p|pers|personnes?|personne\(s\)|persons?|people|ppl|pax|pl|` +
		`places?|seats?|tickets?|billets?)\.?$`)
	numberWords = [...][]string{
		strings.Fields("zero one two three four five six seven eight nine ten"),
		strings.Fields("zéro un deux trois quatre cinq six sept huit neuf dix"),
		{"aucun", "une"},
	}
)

// plainCount returns "3" for "3 pers." and for "three". It returns any other text as it is.
func plainCount(text string) string {
	if !hasLetter(text) {
		return text
	}

	count := text
	if match := countWithUnit.FindStringSubmatch(text); match != nil {
		count = match[1]
	}
	for _, words := range numberWords {
		if number := slices.Index(words, strings.ToLower(count)); number >= 0 {
			return strconv.Itoa(number)
		}
	}
	if hasLetter(count) {
		return text
	}
	return count
}

// isCount reports whether text is a number of people or seats.
func isCount(text string) bool { return isNumber(plainCount(text)) }

// parseCount parses a whole number from least to most. 1.200 is read only where the comma is the
// decimal sign: elsewhere 1.000 may be one or a thousand.
func parseCount(text string, least, most uint32, decimalComma bool) (uint32, error) {
	number, err := parseWhole(text, decimalComma)
	if err != nil {
		return 0, err
	}

	if number < float64(least) || number > float64(most) || number != float64(uint32(number)) {
		return 0, fmt.Errorf("enter a whole number from %d to %d", least, most)
	}
	return uint32(number), nil
}

// parseWhole returns -1 for text that is not a whole number.
func parseWhole(text string, decimalComma bool) (float64, error) {
	if number, err := strconv.ParseUint(text, 10, 32); err == nil {
		return float64(number), nil
	}
	if scientific.MatchString(text) {
		return strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64)
	}

	for _, spelling := range []*regexp.Regexp{plainNumber, groupedComma, groupedSpace, groupedDots} {
		match := spelling.FindStringSubmatch(text)
		if match == nil {
			continue
		}
		if spelling == groupedDots && !decimalComma && strings.Count(text, ".")+strings.Count(text, ",") == 1 {
			return 0, errors.New("the point could be a thousands separator or a decimal point; enter the whole " +
				"number without it")
		}

		digits := strings.Join(strings.FieldsFunc(match[1], func(r rune) bool { return !unicode.IsDigit(r) }), "")
		number, _ := strconv.ParseFloat(digits, 64) // too many digits give infinity
		return number, nil
	}
	return -1, nil
}
