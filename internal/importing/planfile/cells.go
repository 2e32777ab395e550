package planfile

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"dems"
	"dems/internal/seating"
)

func hasDigit(text string) bool { return strings.ContainsFunc(text, unicode.IsDigit) }

func parseNumber(text string) (float64, bool) {
	number, err := strconv.ParseFloat(strings.Replace(width.Fold.String(text), ",", ".", 1), 64)
	return number, err == nil && !math.IsNaN(number) && !math.IsInf(number, 0)
}

// isNumber reports whether a text is one number. With a comma it may be a list of two.
func isNumber(text string) bool {
	_, valid := parseNumber(text)
	return valid && !strings.Contains(text, ",")
}

// withoutExponent returns 12 for 1.2E+01, as programs write it.
func withoutExponent(text string) string {
	if strings.Contains(text, "E+") || strings.Contains(text, "e+") {
		if number, valid := parseNumber(text); valid {
			return strconv.FormatFloat(number, 'f', -1, 64)
		}
	}
	return text
}

// parseCount parses a whole number from 1 to dems.MaxPlaces.
func parseCount(text string) (int, bool) {
	number, err := strconv.Atoi(withoutExponent(width.Fold.String(text)))
	return number, err == nil && number >= 1 && number <= dems.MaxPlaces
}

var lastNumber = regexp.MustCompile(`^(.*?)[-_ .:]*((\d+)\D*)$`)

// splitLabel splits a label such as A7 or "Box 2-7b" before its last number.
func splitLabel(label string) (stem, rest string) {
	if match := lastNumber.FindStringSubmatch(label); match != nil {
		return match[1], match[2]
	}
	return "", label
}

// numberIn returns the last number in a label.
func numberIn(label string) (float64, bool) {
	if match := lastNumber.FindStringSubmatch(label); match != nil {
		return parseNumber(match[3])
	}
	return 0, false
}

// These match what people type into a cell of places, and what spreadsheets turn it into: mangled matches a range that
// has become a date, such as 1-Dec.
var (
	typedRange  = regexp.MustCompile(`(?i)(\d|\b[a-z]\b) ?(?:to|thru|through|bis|à|al|t/m|\.{2,3}|[~〜—−‑‐…]) ?(\d|\b[a-z]\b)`)
	typedComma  = regexp.MustCompile(`(?i)(\d|\b[a-z]\b) ?(?:[;&、]|and) ?`)
	spacedList  = regexp.MustCompile(`^\d+(?:-\d+)?(?: (?:\d+(?:-\d+)?|\|))+$|^[A-Z](?: [A-Z|]){2,}$`)
	everyOther  = regexp.MustCompile(`(?i)\b(\d{1,3}) ?[-–] ?(\d{1,3}) ?\(?(odd|even)s?(?: only)?\)?`)
	mangled     = regexp.MustCompile(`(?i)^(?:\d\d?[-. ]+` + months + `|` + months + `[- ]\d\d?$|\d{4}-\d\d-\d\d|\d\d?\.\d\d?\.$|\d\d?[-/.]\d\d[-/.]\d\d(?:\d\d)?$)`)
	errorValue  = regexp.MustCompile(`^#(?:N/A|[A-Z/0]+[!?])$`)
	partlyRange = regexp.MustCompile(`(?:^| )\d+ ?[-–] ?\d+(?:$|[ (])`)
)

const months = `(?:jan|feb|m[aä]r|apr|ma[yi]|jun|jul|aug|sep|o[ck]t|nov|de[cz])`

var errMadeDate = errors.New("a spreadsheet seems to have converted a range to a date; format the column as text " +
	"and type it again")

// plainPlaces rewrites a list of places as people type it, such as "1 to 8; 10" or "1-9 odd", for a plan.
func plainPlaces(text string) (string, error) {
	if _, err := strconv.Atoi(text); err == nil {
		return text, nil
	}
	if narrow := width.Fold.String(text); !strings.ContainsFunc(narrow, unicode.IsLetter) {
		text = narrow
	}
	if mangled.MatchString(text) {
		return "", errMadeDate
	}

	hasDots := strings.Contains(text, "..") || strings.Contains(text, "…")
	text = typedComma.ReplaceAllString(typedRange.ReplaceAllString(text, "$1"+typedDash+"$2"), "$1,")
	if isSeries(text, hasDots) {
		return "", errSeries
	}

	text = strings.ReplaceAll(text, typedDash, "-")
	if spacedList.MatchString(text) {
		text = strings.ReplaceAll(text, " ", ",")
	}
	return everyOther.ReplaceAllStringFunc(text, listEveryOther), nil
}

// typedDash stands for the words or dots of a range while a list is read. No label has it.
const typedDash = "\x00"

var (
	errSeries   = errors.New("this could mean every number or only some: list all seats, or write 1-15 or 1-15 odd")
	seriesStart = regexp.MustCompile(`(?:^|[,| ])(\w+)[, ]+(\w+)` + typedDash)
	looseDots   = regexp.MustCompile(`(?i)(?:\.\.|…) ?(?:,|$)|,.*(?:\.\.|…)|, ?[-–.][-–. ]*,|\b(?:etc|usw)\b`)
)

// isSeries reports whether list leaves it to the reader to continue a pattern, as 1,3,5...15 does.
func isSeries(list string, hasDots bool) bool {
	for _, match := range seriesStart.FindAllStringSubmatch(list, -1) {
		step := stepBetween(match[1], match[2])
		if isWider := hasDots && step > 2; step == 2 || isWider {
			return true
		}
	}
	return looseDots.MatchString(list)
}

// listEveryOther expands a match of everyOther: "1-5 odd" becomes "1,3,5".
func listEveryOther(text string) string {
	match := everyOther.FindStringSubmatch(text)
	all, _ := seating.Labels(seating.Line{Places: match[1] + "-" + match[2]}) // three digits are within its limits

	var labels []string
	for _, label := range all {
		if isOdd := label[len(label)-1]%2 == 1; isOdd == strings.EqualFold(match[3], "odd") {
			labels = append(labels, label)
		}
	}
	return strings.Join(labels, ",")
}

// fitPart makes a text fit into the name of a place. It keeps both ends, since names often differ only in the last word.
func fitPart(text string) string {
	const half = seating.MaxPartCharacters / 2

	isBreak := func(r rune) bool {
		return strings.ContainsRune("/|, ", r) || unicode.IsControl(r) || unicode.In(r, unicode.Zl, unicode.Zp)
	}
	runes := []rune(strings.TrimSpace(strings.Join(strings.FieldsFunc(text, isBreak), " ")))
	if len(runes) > seating.MaxPartCharacters {
		return string(runes[:half]) + "…" + string(runes[len(runes)-half+1:])
	}
	return string(runes)
}
