package planfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/seating"
)

// entry is what one line of a table says.
type entry struct {
	section  string
	rows     []string
	labels   []string // with seating.Aisle between some
	category string   // as the file spells it
	stem     string   // see seat
	rank     uint32
	position point
}

// readLine returns the entry of a line, or its first problem.
func (t *table) readLine(line *sheet.TextRow) (e entry, problem *sheet.Problem) {
	if problem := cmp.Or(line.Problem, t.checkCells(line)); problem != nil {
		return e, problem
	}

	if t.isTotal(line) {
		return e, &sheet.Problem{Location: line.Location, Cause: "this is a row of totals: remove it, or pass --skip-invalid"}
	}

	for _, m := range []meaning{section, row, place, category} {
		if slices.Contains(dittoMarks, strings.ToLower(t.cell(line, m))) {
			return e, t.blame(line, m, "this would be read as a separate name: repeat the value of the cell above it")
		}
	}

	name, places := t.splitNames(line)
	e.section, e.rows = name.section, []string{name.row}

	if problem := cmp.Or(t.checkPart(line, section, &e.section), t.checkPart(line, row, &e.rows[0]), t.readNumbers(line, &e)); problem != nil {
		return e, problem
	}

	e.labels, problem = t.readLabels(line, places)
	if problem != nil {
		return e, problem
	}

	e.category = cmp.Or(t.cell(line, category), t.options.category)
	if e.category == "" && t.has(category) {
		problem = t.blame(line, category, "either all lines must have a category or none: add one, or pass --category")
		problem.Answers = []sheet.Flag{categoryFlag}
		if t.mayGuessCategory {
			problem.Fix = &categoryFlag
		}
	}
	return e, cmp.Or(problem, t.readRows(line, &e))
}

// splitNames returns the row and the seats of line. The cell with the seats may include the row, as in A7 or Stalls/A/7.
func (t *table) splitNames(line *sheet.TextRow) (name rowName, places string) {
	name = rowName{t.cell(line, section), t.cell(line, row)}
	places = t.cell(line, place)
	switch {
	case t.isAlso(row):
		name.row, places = splitLabel(places)
	case !t.has(section) && !t.has(row) && strings.Contains(places, "/"):
		parts := strings.SplitN(seating.CanonicalName(places), "/", 3)
		return rowName{parts[0], parts[1]}, parts[2]
	}
	return name, places
}

var dittoMarks = []string{`"`, "''", "“", "”", "〃", "ditto", "dito", "idem"}

var categoryFlag = sheet.Flag{Name: FlagCategory, Value: "standard", Why: "the category of lines without one; choose the name"}

var totalName = regexp.MustCompile(`(?i)(?:^| |sub-?)totals?:?$`)

func (t *table) isTotal(line *sheet.TextRow) bool {
	return line.Problem.IsTotals() || totalName.MatchString(t.cell(line, section)) || totalName.MatchString(t.cell(line, row))
}

// checkCells rejects a line with a cell that is read and that its spreadsheet could not compute.
func (t *table) checkCells(line *sheet.TextRow) *sheet.Problem {
	for m := range ignored {
		for _, index := range t.columns[m] {
			// Unlike a label, a position may lose its 16th digit, or be a formula's 0.
			isPosition := m == position && isCoordinate(line.Cell(index))
			if cause := line.Faults[index]; cause != "" && !isPosition {
				return t.blame(line, m, cause)
			}
			if errorValue.MatchString(line.Cell(index)) {
				return t.blame(line, m, "the formula in this cell has an error")
			}
		}
	}
	return nil
}

// checkPart rejects a section or a row that cannot be part of a name, unless it may make it fit.
func (t *table) checkPart(line *sheet.TextRow, m meaning, part *string) *sheet.Problem {
	switch {
	case *part == "" || seating.ValidName("//"+*part):
		return nil
	case t.options.shared.Shorten:
		*part = fitPart(*part)
		return nil
	}

	problem := t.blame(line, m, fmt.Sprintf("a %s has at most %d characters, without / | , and control characters; --shorten makes it fit",
		m, seating.MaxPartCharacters))
	problem.Fix = &sheet.Flag{Name: sheet.FlagShorten, Why: "shortens names to fit, such as " + sheet.Excerpt(fitPart(*part))}
	return problem
}

var wrongCount = fmt.Sprintf("enter a whole number from 1 to %d", dems.MaxPlaces)

const wrongX = "enter a number that increases from left to right"

func (t *table) readNumbers(line *sheet.TextRow, e *entry) *sheet.Problem {
	if text := t.cell(line, rank); text != "" && text != "0" {
		number, valid := parseCount(text)
		if !valid {
			return t.blame(line, rank, wrongCount)
		}
		e.rank = uint32(number)
	}

	if t.isDownNumeric && !isCoordinate(line.Cell(t.down)) {
		return &sheet.Problem{Location: line.Location, Column: t.texts.Headings[t.down], Value: line.Cell(t.down),
			Cause: "enter a number that increases downwards"}
	}

	valid := true
	if t.isAlso(position) {
		e.position.X, valid = numberIn(t.cell(line, position))
	} else if across := t.columns[position]; len(across) > 0 {
		e.position, valid = t.pointIn(line, across[0])
	}
	if !valid {
		return t.blame(line, position, wrongX)
	}
	return nil
}

// readRows sets e.rows for a line that describes several rows. A number N means the rows 1 to N, unless the column also
// has ranges: then it is the name of one row.
func (t *table) readRows(line *sheet.TextRow, e *entry) *sheet.Problem {
	if !t.has(rows) {
		return nil
	}

	text, columns := t.cell(line, rows), t.columns[rows]
	hasRanges := len(columns) > 0 && slices.ContainsFunc(t.texts.Samples(columns[0]), rowRange.MatchString)
	if len(columns) > 1 { // the first row and the last
		text, hasRanges = strings.Join(slices.Compact(strings.Fields(text)), "-"), true
	}

	text, err := plainPlaces(text)
	if _, counts := parseCount(text); counts && !hasRanges {
		text = "1-" + text
	}
	if err == nil {
		e.rows, err = t.labelsOf(text)
	}
	if err != nil || slices.ContainsFunc(e.rows, func(name string) bool { return strings.ContainsAny(name, "|-–") }) {
		return t.blame(line, rows, "enter the number of rows, or a range such as A-F")
	}
	return nil
}

// labelsOf expands list into labels, and adds the cost to t.work. An invalid list is charged too, because long ranges
// may have been expanded before the error.
func (t *table) labelsOf(list string) ([]string, error) {
	labels, err := seating.Labels(seating.Line{Places: list})
	t.work += len(labels)
	if err != nil && strings.ContainsAny(list, "-–") {
		t.work += maxWork / maxBrokenRanges
	}
	return labels, err
}

func isSpaceLabel(label string) bool { return !hasDigit(label) && isSpace(label) }

// readLabels returns the labels of a line, given its cell of places.
func (t *table) readLabels(line *sheet.TextRow, text string) ([]string, *sheet.Problem) {
	last := t.cell(line, lastPlace)
	if t.has(count) {
		text = cmp.Or(text, "1")
		first, err := strconv.Atoi(text)
		number, valid := parseCount(t.cell(line, count))
		if !valid {
			return nil, t.blame(line, count, wrongCount)
		}
		if err != nil {
			return nil, t.blame(line, place, "when the line has a count, enter the number of the first seat")
		}
		if stated, err := strconv.Atoi(last); err != nil {
			last = strconv.Itoa(first + number - 1)
		} else if length := max(stated-first, first-stated) + 1; length != number {
			return nil, t.blame(line, count, fmt.Sprintf("%d to %d are %s: %s", first, stated, counted(length, "seat"), everyOtherAdvice))
		}
	}
	if strings.Trim(text, "-–—?") == "" {
		return nil, t.blame(line, place, "the line has no seat: add one, or remove the line; a section name "+
			"belongs in its own column, next to its seats")
	}

	isRange := last != "" && last != text
	if isRange {
		text += "-" + last
	}
	text, err := plainPlaces(text)
	var labels []string
	if err == nil {
		labels, err = t.labelsOf(text)
	}

	switch {
	case err != nil:
		problem := t.blame(line, place, err.Error())
		problem.Kind = "places"
		return nil, problem
	case slices.ContainsFunc(labels, isSpaceLabel):
		return nil, t.blame(line, place, "this would be sold as a seat: put | before the next seat instead")
	case isRange && len(labels) == 1:
		return nil, t.blame(line, lastPlace, "the first and last seats do not form a range, such as 1 and 16, or "+
			"W1 and W4")
	case strings.ContainsAny(text, " (") && slices.ContainsFunc(labels, partlyRange.MatchString):
		return nil, t.blame(line, place, "enter a range without other words, such as 1-8")
	}
	return labels, nil
}
