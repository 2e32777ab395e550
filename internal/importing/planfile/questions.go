package planfile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dems"
	"dems/internal/importing/sheet"
)

// ask checks whether the columns are ambiguous. Each check that needs a decision from the user adds a problem to
// Problems.Headers. ask stops at the first, because the later checks depend on that decision.
func (t *table) ask() {
	for _, question := range []func(){
		t.askAboutShape, t.askForPlaces, t.askAboutCounts, t.askAboutRows, t.askAboutSpaces,
		t.askAboutNames, t.askAboutRepeats, t.askAboutLabels, t.askAboutCategories, t.findThousands,
	} {
		if len(t.Problems.Headers) == 0 && t.texts.Proceed() == nil {
			question()
		}
	}
}

// refuse adds a problem with the column at index. fix may be nil.
func (t *table) refuse(index int, fix *sheet.Flag, cause string) {
	if fix != nil {
		cause += fmt.Sprintf(": give %s", fix)
	}
	t.Problems.Headers = append(t.Problems.Headers, &sheet.Problem{Location: t.texts.Header, Fix: fix,
		Cause: fmt.Sprintf("the column %s (%s) %s", sheet.Excerpt(t.texts.Headings[index]), t.texts.Examples(index), cause)})
}

// guess advises a meaning that only the values of a column suggest.
func (t *table) guess(index int, m meaning, cause string) {
	t.refuse(index, t.flag(index, m, fmt.Sprintf("a guess: reads %s as the %s", t.texts.Examples(index), m)), cause)
}

// distinct counts the different values that the lines have in some columns together.
func (t *table) distinct(columns ...int) int {
	seen := make(map[string]bool)
	var key []byte
	for _, line := range t.lines {
		if t.texts.Proceed() != nil { // the caller of ask reports it
			break
		}

		key = key[:0]
		for _, index := range columns {
			key = append(append(key, line.Cell(index)...), '\n')
		}
		if !seen[string(key)] {
			seen[string(key)] = true
		}
	}
	return len(seen)
}

// changes counts the lines whose value in a column is not that of the line before.
func (t *table) changes(index int) (changes int) {
	for i, line := range t.lines[1:] {
		if line.Cell(index) != t.lines[i].Cell(index) {
			changes++
		}
	}
	return changes
}

// likeAside matches the folded headings of columns that never name a place.
var likeAside = regexp.MustCompile(`pri[cx]|preis|prec|cost|status|note|comment|date|time|avail|booked|sold|colou?r|^y$|posy|ypos`)

// candidates returns the first unread columns that may be part of a place's name. Each costs a pass over the lines.
func (t *table) candidates() []int {
	const most = 16

	indexes := slices.DeleteFunc(t.unread(), func(i int) bool {
		return t.known[i].meaning == position || likeAside.MatchString(sheet.Fold(t.texts.Headings[i]))
	})
	return indexes[:min(len(indexes), most)]
}

const expectedShape = "use one line for each seat, range or row, with the columns section, row and place, such as " +
	"Stalls,A,1-4 | 5-12"

var likeSide = regexp.MustCompile(`left|right|cent(?:re|er)|middle|odd|even$|links|mitte|rechts|gauche|droit`)

// askAboutShape rejects a table that has the places of a row side by side, in several columns.
func (t *table) askAboutShape() {
	stemOf := func(index int) string { return strings.TrimRight(sheet.Fold(t.texts.Headings[index]), "0123456789") }
	read := slices.Concat(t.columns[place], t.columns[count])
	numbered := slices.DeleteFunc(t.candidates(), func(i int) bool { return !t.mostly(i, hasDigit) })
	sides := slices.DeleteFunc(slices.Concat(numbered, read), func(i int) bool { return !likeSide.MatchString(stemOf(i)) })
	if hasOnlySides := len(sides) > 1 && !t.has(place); !hasOnlySides && t.hasLinesOfPlaces() {
		return
	}

	isOpen := !t.has(place) && !t.has(count) && t.likeliest(count) == nil && len(numbered) > 1
	for _, i := range numbered {
		isSide := len(sides) > 1 && slices.Contains(sides, i)
		isNameless := t.texts.Describe(i, "").Heading == ""
		goesOn := func(first int) bool { return stemOf(first) == stemOf(i) || isNameless && i == first+1 }
		if isOpen || isSide || slices.ContainsFunc(read, goesOn) {
			t.refuse(i, nil, "is one of several that may contain seats: "+expectedShape+
				"; if only one does, pass --column 'HEADING=place', and ignore for the others")
			return
		}
	}
}

// hasLinesOfPlaces reports whether the rows of the hall have several lines each. If no column is read as the row, it
// looks for one whose values come in runs, as rows do (A,A,A,B,B,B), and one whose values cycle, as places do
// (1,2,3,1,2,3).
func (t *table) hasLinesOfPlaces() bool {
	if len(t.columns[row]) > 0 {
		return 2*t.distinct(slices.Concat(t.columns[section], t.columns[row])...) <= len(t.lines)
	}

	var hasRuns, hasCycles bool
	for _, i := range slices.Concat(t.candidates(), t.columns[place], t.columns[section]) {
		changes := t.changes(i)
		hasRuns = hasRuns || changes > 0 && 2*changes < len(t.lines)
		hasCycles = hasCycles || 2*changes > len(t.lines) && t.mostly(i, hasDigit) && t.distinct(i) < len(t.lines)
	}
	return hasRuns && hasCycles
}

// askForPlaces looks for the places under an unknown heading. They change from line to line, and unlike keys they repeat.
func (t *table) askForPlaces() {
	if t.has(place) || t.has(count) || t.likeliest(count) != nil {
		return
	}

	best, most := -1, 0
	for _, i := range t.candidates() {
		weight := t.changes(i)
		if t.distinct(i) == len(t.lines) {
			weight /= 2
		}
		if t.mostly(i, hasDigit) && weight >= most {
			best, most = i, weight
		}
	}

	switch {
	case best < 0:
		t.Problems.Headers = append(t.Problems.Headers, &sheet.Problem{Location: t.texts.Header,
			Cause: "no column contains the seats: " + expectedShape + "; or pass --column 'HEADING=place'"})
	case t.seemsToCount(best):
		t.adviseCount(best)
	default:
		t.guess(best, place, "may contain the seats")
	}
}

var (
	likeFirst  = regexp.MustCompile(`first|from|start|min|^von`)
	likePlural = regexp.MustCompile(`s$|^(?:platze|sitze|posti|stoelen)$`)
)

// askAboutCounts asks about a column that seems to count seats, so that a row of 12 seats is not read as the single
// seat 12.
func (t *table) askAboutCounts() {
	if t.has(count) || t.has(lastPlace) && t.has(place) {
		return
	}

	places, counts := t.columns[place], t.likeliest(count)
	if len(places) == 0 || likeFirst.MatchString(sheet.Fold(t.texts.Headings[places[0]])) {
		if counts != nil && t.options.values[place] == "" {
			t.adviseCount(counts[0])
		}
	} else if !t.mapped[places[0]] && t.seemsToCount(places[0]) {
		if counts == nil || likePlural.MatchString(sheet.Fold(t.texts.Headings[places[0]])) {
			counts = places
		}
		t.adviseCount(counts[0])
	}
}

// seemsToCount reports whether a column has only numbers, and the table few lines for each row.
func (t *table) seemsToCount(index int) bool {
	const linesOfARow = 3 // as for a left, a middle and a right block

	hasOne := false
	for _, line := range t.lines {
		text := line.Cell(index)
		if hasDigit(text) && !isNumber(text) && likeList.MatchString(text) {
			return false
		}
		hasOne = hasOne || text == "1"
	}
	if !t.mostly(index, isNumber) || slices.Equal(t.texts.Samples(index), []string{"1"}) {
		return false
	}

	rowCount := t.distinct(slices.Concat(t.columns[section], t.columns[row])...)
	isPlural := likePlural.MatchString(sheet.Fold(t.texts.Headings[index]))
	hasFewLines := len(t.lines) <= linesOfARow*rowCount || !t.has(row)
	return rowCount == len(t.lines) || isPlural && hasFewLines && !hasOne
}

var likeList = regexp.MustCompile(`\d\D+\d`)

func (t *table) adviseCount(index int) {
	why := "numbers each row's seats from 1, from left to right; use place instead if these are seat numbers"
	if t.headedLike(likeFirst, place) >= 0 {
		why = "gives each line that many seats, starting from its first one"
	}
	t.refuse(index, t.flag(index, count, why), "seems to count seats, without saying how they are numbered")
}

// askAboutRows asks about a column that seems to have several rows in a cell, so that A-F is not read as the name of
// one row.
func (t *table) askAboutRows() {
	const why = "creates one row for each value in a range, or rows 1 to N for a number; use row instead if these " +
		"are row names"
	isRange := func(text string) bool { return rowRange.MatchString(text) }

	first, last := t.headedLike(likeFirstRow, ignored), t.headedLike(likeLastRow, ignored)
	switch named, several := t.columns[row], t.likeliest(rows); {
	case last >= 0 && first >= 0 && !t.has(row):
		t.refuse(first, t.flag(first, rows, "begins a range of rows"), "seems to have the first of several rows")
	case last >= 0 && len(t.columns[rows]) == 1:
		t.refuse(last, t.flag(last, rows, "ends a range of rows"), "seems to have the last of several rows")
	case t.has(rows):
	case len(named) > 0 && !t.mapped[named[0]] && slices.ContainsFunc(t.texts.Samples(named[0]), isRange) && t.hasLineForEach(named[0]):
		t.refuse(named[0], t.flag(named[0], rows, why), "seems to have ranges of rows")
	case t.has(row) || several == nil:
	case t.hasLineForEach(several[0]) && !slices.Contains(t.texts.Samples(several[0]), "1"):
		t.refuse(several[0], t.flag(several[0], rows, why), "seems to have several rows in a line")
	default:
		t.guess(several[0], row, "may contain the rows")
	}
}

var (
	rowRange     = regexp.MustCompile(`^(?:[A-Z] ?[-–] ?[A-Z]|\d+ ?[-–] ?\d+)$`)
	likeFirstRow = regexp.MustCompile(`^(?:first|from|start)row$|^row(?:from|start)$`)
	likeLastRow  = regexp.MustCompile(`^(?:last|to|end)row$|^row(?:to|end)$`)
)

// hasLineForEach reports whether the column at index has, on average, at most two lines for each value in a section.
// The lines then do not describe single places.
func (t *table) hasLineForEach(index int) bool {
	return 2*t.distinct(append([]int{index}, t.columns[section]...)...) >= len(t.lines)
}

// isSpace reports whether text can mean that its line is not a seat. The column's other values decide: "aisle" is a gap
// if they include "seat", but a kind of seat if they include "window".
func isSpace(text string) bool {
	return slices.Contains([]string{"aisle", "gap", "space", "empty", "blank", "void", "stairs", "pillar", "noseat"}, sheet.Fold(text))
}

// askAboutSpaces asks about a column that marks some lines as gaps, so that those are not sold as seats.
func (t *table) askAboutSpaces() {
	for i := range t.known {
		samples := t.texts.Samples(i)
		hasSeats := slices.ContainsFunc(samples, func(text string) bool { return strings.EqualFold(text, "seat") })
		hasGaps := slices.ContainsFunc(samples, func(text string) bool { return slices.Contains([]string{"gap", "noseat"}, sheet.Fold(text)) })
		isOfKinds := t.meaningOf(i) == category && hasGaps
		if (hasSeats || isOfKinds) && !t.mapped[i] && slices.ContainsFunc(t.lines, func(line *sheet.TextRow) bool { return isSpace(line.Cell(i)) }) {
			seats := slices.DeleteFunc(slices.Clone(samples), isSpace)
			t.refuse(i, t.texts.ChoiceFlag(i, seats, "treats the other lines as aisles"), "says that some lines are "+
				"not seats")
			return
		}
	}
}

var likeCell = regexp.MustCompile(`col|index`)

// askAboutNames asks which column to use if two number the places differently, such as one with names like CCC-102 and
// one with the columns of a grid.
func (t *table) askAboutNames() {
	places := t.columns[place]
	if len(places) == 0 || t.mapped[places[0]] || t.has(count) || t.has(lastPlace) || !t.mostly(places[0], isNumber) {
		return
	}

	isCell := likeCell.MatchString(sheet.Fold(t.texts.Headings[places[0]]))
	for _, i := range t.candidates() {
		named, differs := 0, false
		for _, line := range t.lines {
			stem, number := splitLabel(line.Cell(i))
			if name := t.cell(line, row); name != "" && strings.HasSuffix(stem, name) {
				named++
			}
			differs = differs || strings.TrimLeft(number, "0") != strings.TrimLeft(t.cell(line, place), "0")
		}

		hasRows := 2*named > len(t.lines) && 2*t.changes(i) >= len(t.lines)
		isKey := t.distinct(i) == len(t.lines) && t.mostly(i, isNumber)
		isRival := isCell && t.known[i].meaning == place && !isKey
		if mayName := hasRows || isRival; mayName && differs {
			t.refuse(i, t.flag(i, place, "puts these names on the tickets; use ignore instead if the seats do not "+
				"have them"),
				"numbers the seats differently from "+sheet.Excerpt(t.texts.Headings[places[0]]))
			return
		}
	}
}

// likeHall matches the folded headings of columns that tell several halls apart, or several performances in one.
var likeHall = regexp.MustCompile(`^planid|hall|venue|theat|screen|room|auditor|stadium|^field|cinema|saal|sal[al]|event|show|version`)

// askAboutRepeats looks for a column that distinguishes places, if too many have the same name for typing errors.
func (t *table) askAboutRepeats() {
	name := slices.Concat(t.columns[section], t.columns[row], t.columns[rows], t.columns[place])
	names := t.distinct(name...)
	repeats := len(t.lines) - names
	if repeats == 0 {
		return
	}

	// A database key distinguishes all lines too, so columns with mostly unique values are skipped. The exception is a
	// table in which each line is a whole row, whose name may well be unique.
	mayBeUnique := t.has(count) && !t.has(row) && !t.has(rows)
	best, most := -1, names
	for _, i := range append(t.candidates(), t.columns[category]...) {
		isLikely := t.known[i].meaning == section || 10*repeats > len(t.lines) && repeats > 1
		if !isLikely || !mayBeUnique && 2*t.distinct(i) > len(t.lines) {
			continue
		}

		told := t.distinct(append([]int{i}, name...)...)
		if told > names && likeHall.MatchString(sheet.Fold(t.texts.Headings[i])) {
			first := []string{t.lines[0].Cell(i)}
			t.refuse(i, t.texts.ChoiceFlag(i, first, "selects one hall; upload each of the others as a separate "+
				"seating plan"), "has several halls")
			return
		}
		if told > most && 10*(told-names) > repeats {
			best, most = i, told
		}
	}

	cause := "distinguishes seats that would otherwise occur twice" + t.firstRepeat()
	switch own := t.columns[section]; {
	case best < 0:
	case t.meaningOf(best) == category && !t.mapped[best]: // it stays the category
		t.guess(best, category, cause)
	case !t.has(row) && !t.has(rows) && t.known[best].meaning == ignored:
		t.guess(best, row, cause)
	case len(own) > 0 && !t.mapped[own[0]]: // a flag for the second alone would replace the first
		t.refuse(own[0], t.flag(own[0], section, "begins the name of a section"), "is only a part of the section, "+
			"or seats occur twice"+t.firstRepeat())
	default:
		t.guess(best, section, cause)
	}
}

// firstRepeat names the first two lines with the same places, as the end of a sentence.
func (t *table) firstRepeat() string {
	seen := make(map[string]*sheet.TextRow)
	for _, line := range t.lines {
		name := t.cell(line, section) + "/" + t.cell(line, row) + "/" + t.cell(line, place)
		if first := seen[name]; first != nil {
			return fmt.Sprintf(", as %s in %s and in %s", sheet.Excerpt(name), first.Location, line.Location)
		}
		seen[name] = line
	}
	return ""
}

// askAboutLabels asks whether labels such as A1, A2 and B1 include their rows, so that they do not become one long row.
func (t *table) askAboutLabels() {
	if t.has(row) || t.has(rows) || len(t.columns[place]) == 0 || t.mapped[t.columns[place][0]] {
		return
	}

	stems := make(map[string]bool)
	for _, line := range t.lines {
		stem, _ := splitLabel(t.cell(line, place))
		if stem == "" || strings.ContainsAny(stem, "/|,") || isNumber(stem) {
			return
		}
		stems[stem] = true
	}
	if index := t.columns[place][0]; len(stems) > 1 && 2*len(stems) <= len(t.lines) {
		fix := t.flag(index, row, "a guess: the text before the last number is the row; use place instead if the "+
			"hall has no rows")
		t.refuse(index, fix, "seems to have the rows, too")
	}
}

func (t *table) askAboutCategories() {
	if columns := t.columns[category]; len(columns) > 0 && !t.mapped[columns[0]] && t.distinct(columns...) > dems.MaxCategories {
		t.refuse(columns[0], t.flag(columns[0], ignored, "does not take the categories from it"),
			fmt.Sprintf("has more than the %d categories that a plan can have", dems.MaxCategories))
	}
}
