package planfile

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/width"

	"dems/internal/importing/sheet"
)

// These match numbers with separators between their thousands.
var (
	mayBeGrouped    = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}[.,]\d{3}$`) // or it has three decimals
	groupedByCommas = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(?:,\d{2,3})*,\d{3}(?:\.\d*)?$`)
	groupedByPoints = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(?:\.\d{3})+(?:,\d*)?$`)
	groupedBySpaces = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}(?:[\p{Zs}'’]\d{3})+(?:[.,]\d*)?$`)
	groupSpace      = regexp.MustCompile(`[\p{Zs}'’]`)
)

// otherMinus matches the negative numbers of typography and of accounting: −5, (5) and 5-.
var otherMinus = regexp.MustCompile(`^(?:[−–](.+)|\((.+)\)|(.+)-)$`)

// coordinate is an x or a y, as a spreadsheet of any country has saved it.
type coordinate struct {
	number      float64
	decimalSign string // "" if the text does not show it
	isAmbiguous bool   // as in 1,250; number then treats the separator as a decimal sign
}

func parseCoordinate(text string) (c coordinate, valid bool) {
	if whole, err := strconv.Atoi(text); err == nil {
		return coordinate{number: float64(whole)}, true
	}

	text = otherMinus.ReplaceAllString(width.Fold.String(text), "-$1$2$3")
	switch {
	case mayBeGrouped.MatchString(text):
		c.isAmbiguous = true
	case groupedByCommas.MatchString(text):
		text, c.decimalSign = strings.ReplaceAll(text, ",", ""), "."
	case groupedByPoints.MatchString(text):
		text, c.decimalSign = strings.ReplaceAll(text, ".", ""), ","
	case groupedBySpaces.MatchString(text):
		text = groupSpace.ReplaceAllString(text, "")
	}
	if at := strings.IndexAny(text, ".,"); at >= 0 {
		c.decimalSign = text[at : at+1]
	}

	c.number, valid = parseNumber(text)
	return c, valid
}

func isCoordinate(text string) bool {
	_, valid := parseCoordinate(text)
	return valid
}

// coordinateOf parses text, using the thousands separators that findThousands has found.
func (t *table) coordinateOf(text string) (float64, bool) {
	c, valid := parseCoordinate(text)
	if c.isAmbiguous && strings.Contains(t.thousands, c.decimalSign) {
		return math.Round(1000 * c.number), valid
	}
	return c.number, valid
}

// pointIn reads the position of a line, given the column of its x.
func (t *table) pointIn(line *sheet.TextRow, across int) (at point, valid bool) {
	at.X, valid = t.coordinateOf(line.Cell(across))
	if valid && t.isDownNumeric {
		at.Y, valid = t.coordinateOf(line.Cell(t.down))
	}
	return at, valid
}

// setAxes takes down as the column of y. It may be -1.
func (t *table) setAxes(across, down int) {
	t.columns[position], t.down = []int{across}, down
	t.isDownNumeric = down >= 0 && slices.ContainsFunc(t.texts.Samples(down), isCoordinate)
}

// columnDown returns the column that has the y for the x in the column across, or -1. It skips columns that a flag
// maps.
func (t *table) columnDown(across int) int {
	for i := range t.texts.Headings {
		if !t.mapped[i] && t.areXAndY(across, i) {
			return i
		}
	}
	return -1
}

// areXAndY reports whether the heading of down is that of across, with a y for one x.
func (t *table) areXAndY(across, down int) bool {
	ofAcross, ofDown := sheet.Fold(t.texts.Headings[across]), sheet.Fold(t.texts.Headings[down])
	for at, letter := range ofAcross {
		if letter == 'x' && ofAcross[:at]+"y"+ofAcross[at+1:] == ofDown {
			return true
		}
	}
	return false
}

// findThousands decides from all positions whether a value such as 1,250 means 1250 or 1.25, and sets t.thousands. It
// rejects the table if that remains ambiguous.
func (t *table) findThousands() {
	if len(t.columns[position]) != 1 || t.isAlso(position) {
		return
	}
	columns := slices.Clone(t.columns[position])
	if t.isDownNumeric {
		columns = append(columns, t.down)
	}

	isDecimal := make(map[string]bool)
	var question *sheet.Problem
	var ambiguous []float64
	largestWhole, isMixed := 0.0, false
	for _, index := range columns {
		hasAmbiguous, hasWhole := false, false
		for _, line := range t.lines {
			switch c, valid := parseCoordinate(line.Cell(index)); {
			case !valid:
			case c.isAmbiguous:
				hasAmbiguous, ambiguous = true, append(ambiguous, math.Abs(c.number))
				if question == nil {
					question = t.contradict(line, index, fmt.Sprintf("this may be %.0f or %g: save the positions without "+
						"separators for thousands, or with four decimals", 1000*c.number, c.number))
				}
			case c.decimalSign != "":
				isDecimal[c.decimalSign] = true
			case c.number != 0:
				hasWhole, largestWhole = true, max(largestWhole, math.Abs(c.number))
			}
		}
		isMixed = isMixed || hasAmbiguous && hasWhole
	}

	switch {
	case ambiguous == nil:
	case isDecimal["."] && isDecimal[","]:
		t.Problems.Headers = append(t.Problems.Headers, question)
	case isDecimal["."]:
		t.thousands = ","
	case isDecimal[","]:
		t.thousands = "."
	case largestWhole >= 100*slices.Min(ambiguous): // next to 975, for example, 1,025 must mean 1025
		t.thousands = ".,"
	case !isMixed && largestWhole <= 10*slices.Max(ambiguous): // thousands would only stretch the hall
	default:
		t.Problems.Headers = append(t.Problems.Headers, question)
	}
}
