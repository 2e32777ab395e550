package planfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dems/internal/importing/sheet"
)

// findContradiction checks the hall against the rest of its table, such as unread columns and totals, and looks for
// labels that seem to be meant as ranges. Only the user knows what is right, so no flag is advised.
func (b *builder) findContradiction() *sheet.Problem {
	for _, r := range b.rows {
		if at, cause := findFalseLabel(r.labels()); at >= 0 && !b.isLabelledAlike(r.seats[at].label) {
			return b.blame(r.seats[at].line, place, cause)
		}
		if hasRanges := len(b.places) > len(b.lines); hasRanges && len(r.seats) == 1 && dayNumber.MatchString(r.seats[0].label) {
			return b.blame(r.seats[0].line, place, errMadeDate.Error())
		}
	}

	sizes := b.countPlaces()
	for _, index := range b.unread() {
		if b.texts.Proceed() != nil { // the caller reports it
			return nil
		}
		if problem := cmp.Or(b.checkCount(index, sizes), b.checkRemarks(index, sizes)); problem != nil {
			return problem
		}
	}
	return b.checkTotals(sizes)
}

// isLabelledAlike reports whether label only looks like a range, as B2-1 does. That is assumed if the table has a line
// for each place, and too many lines per row for them to be ranges.
func (b *builder) isLabelledAlike(label string) bool {
	const linesOfARow = 3
	return len(b.places) <= len(b.lines) && len(b.places) > linesOfARow*len(b.rows) && likeRange.MatchString(label)
}

func (t *table) contradict(line *sheet.TextRow, index int, cause string) *sheet.Problem {
	return &sheet.Problem{Location: line.Location, Column: t.texts.Headings[index], Value: line.Cell(index),
		Cause: fmt.Sprintf("%s; if the column means something else, pass %s", cause, t.flag(index, ignored, ""))}
}

// scopes are the parts of the hall whose places a number in a line may count. The constants below are its indexes.
var scopes = [...]string{"the line", "its row", "its section", "its category", "the hall", "the table up to here"}

const (
	ofLine = iota
	ofRow
	ofSection
	ofCategory
	ofHall
	soFar
)

// sizes has the places in each scope, for the lines that have any.
type sizes map[*sheet.TextRow][len(scopes)]int

func (b *builder) countPlaces() sizes {
	sections, categories := make(map[string]int), make(map[string]int)
	for _, r := range b.rows {
		sections[r.section] += len(r.seats)
		for _, s := range r.seats {
			categories[s.category]++
		}
	}

	all := make(sizes)
	for _, r := range b.rows {
		for _, s := range r.seats {
			all[s.line] = [len(scopes)]int{
				ofLine: all[s.line][ofLine] + 1, ofRow: len(r.seats), ofSection: sections[r.section],
				ofCategory: categories[s.category], ofHall: len(b.places),
			}
		}
	}

	sum := 0
	for _, line := range b.lines {
		if size, found := all[line]; found {
			sum += size[ofLine]
			size[soFar] = sum
			all[line] = size
		}
	}
	return all
}

// checkCount rejects the unread column at index if it counts places, but no single scope explains all its numbers. A
// column counts places if its heading says so, or if at least two thirds of its numbers equal the places of their
// lines.
func (b *builder) checkCount(index int, sizes sizes) *sheet.Problem {
	name, m := sheet.Fold(b.texts.Headings[index]), b.known[index].meaning
	hasRanges := len(sizes) < len(b.places)
	isPlural := m == place && likePlural.MatchString(name)
	isCount := m == count || isPlural || likeCount.MatchString(name)
	mayCount := hasRanges && !likeAside.MatchString(name)
	if !isCount && !mayCount {
		return nil
	}

	var numbers int
	var fitting [len(scopes)]int
	var firstWrong [len(scopes)]*sheet.TextRow
	for _, line := range b.lines {
		number, valid := parseCount(strings.TrimSuffix(line.Cell(index), " seats"))
		size, found := sizes[line]
		if !valid || !found {
			continue
		}

		numbers++
		// The range 1-9 with the count 5 probably means every other number. The count is wrong for the range as it was
		// read, but it shows that the column counts places.
		isEveryOther := size[ofLine] > 2 && size[ofLine] == 2*number-1
		for scope := range scopes {
			if size[scope] != number {
				firstWrong[scope] = cmp.Or(firstWrong[scope], line)
			}
			if size[scope] == number || scope == ofLine && isEveryOther {
				fitting[scope]++
			}
		}
	}

	scope := slices.Index(fitting[:], slices.Max(fitting[:]))
	isCount = isCount || fitting[ofLine] > 1 && 3*fitting[ofLine] >= 2*numbers
	// If lines were left out, a number may include their places, so a difference proves nothing.
	lacksLines := b.Problems.Rows > 0 || len(b.lines) < b.end
	isOfOthers := lacksLines && (scope != ofLine || !hasRanges)
	if !isCount || isOfOthers || slices.Contains(firstWrong[:], nil) {
		return nil
	}

	line := firstWrong[scope]
	return b.contradict(line, index, fmt.Sprintf("%s has %s: correct one of the two; %s",
		scopes[scope], counted(sizes[line][scope], "seat"), everyOtherAdvice))
}

const everyOtherAdvice = "for every other number, write 1,3,5 or 1-5 odd"

// These match folded headings.
var (
	likeCount   = regexp.MustCompile(`^(?:row|section|block)(?:total|capacity|seats|size|length)$|^(?:nb|nbde|anzahl|of)(?:places|platze|sitze|seats)$`)
	likeStep    = regexp.MustCompile(`^(?:seat|number(?:ing)?)?(?:step|stepsize|incr?|increment|interval|by|pas|schritt(?:weite)?)$`)
	likeAisle   = regexp.MustCompile(`(?:aisles?|gangway|gaps?|break|stairs)(?:after|before|at|between)|^(?:is)?(?:aisles?|gangway)(?:seats?)?$`)
	likeMissing = regexp.MustCompile(`missing|skip|exclu|except|omit|removed`)
	likePresent = regexp.MustCompile(`^(?:isseat|hasseat|(?:seat)?exists)$`)
	likeBlock   = regexp.MustCompile(`^(?:side|block)$`)
	likeFurther = regexp.MustCompile(`wheelchair|rollstuhl|pmr|^(?:ada|w/?c|accessible|disabled|companions?|standing|extras?|additional)$|` +
		`(?:seats|.seating|places|spaces|chairs|stools|platze|sitze)(?:\(.*)?$`)
)

// These match cells.
var (
	parityWord = regexp.MustCompile(`(?i)^(?:only )?(?:(odd|impair|ungerade)|even|pair|gerade)s?(?: numbers| seats)?(?: only)?$`)
	dayNumber  = regexp.MustCompile(`^(?:3[6-9]|4\d)\d{3}$`) // a spreadsheet's number for a day of these decades
	noWord     = regexp.MustCompile(`(?i)^(?:n|no|false|0)$`)
	yesWord    = regexp.MustCompile(`(?i)^(?:y|yes|true|x|1)$`)
	letterList = regexp.MustCompile(`^[A-Z]{1,2}(?: ?[-–,;] ?[A-Z]{1,2})+$`)
	anyWord    = regexp.MustCompile(`[\pL\d/]+`)
	plainRange = regexp.MustCompile(`^(\pL?\d+) ?[-–] ?(\pL?\d+)$`)
)

// checkRemarks compares each place with what the column at index says about numbering, aisles, and missing or
// additional places.
func (b *builder) checkRemarks(index int, sizes sizes) *sheet.Problem {
	check := b.checkFor(index, sizes)
	if check == nil {
		return nil
	}

	const longest = 200 // bytes; a longer cell is prose, and would be read again for each place of its line
	for _, r := range b.rows {
		for at, s := range r.seats {
			if text := s.line.Cell(index); text != "" && len(text) <= longest {
				if cause := check(r, at, text); cause != "" {
					return b.contradict(s.line, index, cause)
				}
			}
		}
	}
	return nil
}

// checkFor returns a function that says how a column's cell contradicts a seat, or "". It is nil for most columns.
func (b *builder) checkFor(index int, sizes sizes) func(r *hallRow, at int, text string) string {
	names := func(text string, s seat) bool {
		if sizes[s.line][ofLine] == 1 {
			return yesWord.MatchString(text)
		}
		return slices.Contains(anyDigits.FindAllString(text, -1), s.label) || slices.Contains(anyWord.FindAllString(text, -1), s.label)
	}
	when := func(contradicts bool, cause string) string {
		if contradicts {
			return cause
		}
		return ""
	}

	switch name := sheet.Fold(b.texts.Headings[index]); {
	case slices.ContainsFunc(b.texts.Samples(index), parityWord.MatchString):
		return func(r *hallRow, at int, text string) string {
			word := parityWord.FindStringSubmatch(text)
			_, number := numbered(r.seats[at].label)
			return when(word != nil && number >= 0 && (word[1] != "") != (number%2 == 1),
				"the line has the seat "+r.seats[at].label+": "+everyOtherAdvice)
		}
	case likeStep.MatchString(name):
		return func(r *hallRow, at int, text string) string {
			step, _ := parseCount(strings.TrimPrefix(text, "-"))
			isInRange := at > 1 && r.seats[at-2].line == r.seats[at].line && stepBetween(r.seats[at-2].label, r.seats[at-1].label) == 1
			return when(step > 1 && isInRange && stepBetween(r.seats[at-1].label, r.seats[at].label) == 1,
				"the line has every number: "+everyOtherAdvice)
		}
	case likeAisle.MatchString(name):
		return func(r *hallRow, at int, text string) string {
			return when(r.isJoined(at) && r.isJoined(at+1) && names(text, r.seats[at]),
				"the seat "+r.seats[at].label+" would not be next to an aisle: put | between the seats, such as "+
					"1-4 | 5-8")
		}
	case likeMissing.MatchString(name):
		return func(r *hallRow, at int, text string) string {
			return when(names(text, r.seats[at]), "the seat "+r.seats[at].label+" would be sold: omit it, for example 1-4 | 6-8")
		}
	case likePresent.MatchString(name):
		return func(r *hallRow, at int, text string) string {
			return when(noWord.MatchString(text), "the seat "+r.seats[at].label+" would be sold: remove the line")
		}
	case likeBlock.MatchString(name):
		return func(r *hallRow, at int, text string) string {
			return when(r.isJoined(at) && cmp.Or(r.seats[at-1].line.Cell(index), text) != text,
				"the row would continue from another block without an aisle: put | before this line's seats")
		}
	case likeFurther.MatchString(name) && b.known[index].meaning == ignored && !likeCount.MatchString(name) && !likeAside.MatchString(name):
		return func(r *hallRow, at int, text string) string {
			line := r.seats[at].line
			isFirst := at == 0 || r.seats[at-1].line != line
			return when(isFirst && b.mayAddPlaces(r, sizes[line], text),
				"these seats would be missing, unless they are among the others: put them on a separate line, "+
					"with labels such as W1-W2")
		}
	case b.mostly(index, plainRange.MatchString) && !likeAside.MatchString(name) && len(sizes) < len(b.places):
		return func(r *hallRow, _ int, text string) string {
			ends := plainRange.FindStringSubmatch(text)
			lacks := func(label string) bool { return b.places[placeName{r, label}] == nil }
			return when(ends != nil && lacks(ends[1]) && lacks(ends[2]), "these seats would be missing: "+expectedShape)
		}
	}
	return nil
}

// mayAddPlaces reports whether a cell has a count that is not that of a scope, or names a place that its row lacks.
func (b *builder) mayAddPlaces(r *hallRow, size [len(scopes)]int, text string) bool {
	if number, err := strconv.Atoi(text); err == nil {
		return number > 0 && !slices.Contains(size[:], number)
	}

	list, _ := plainPlaces(text)
	words := anyWord.FindAllString(cmp.Or(list, text), -1)
	isList := hasDigit(text) || letterList.MatchString(text)
	return isList && slices.ContainsFunc(words, func(label string) bool { return b.places[placeName{r, label}] == nil })
}

// checkTotals rejects a line of totals whose number is neither the places since the previous total, nor all places.
func (b *builder) checkTotals(sizes sizes) *sheet.Problem {
	sum := 0
	for _, line := range b.lines {
		sum += sizes[line][ofLine]
		if sizes[line][ofLine] > 0 {
			continue
		}
		if !b.isTotal(line) || len(b.lines) < b.end { // places were left out on purpose
			return nil
		}

		total, valid := parseCount(cmp.Or(b.cell(line, count), b.cell(line, place)))
		if valid && total != sum && total != len(b.places) && !b.has(rows) {
			return &sheet.Problem{Location: line.Location,
				Cause: fmt.Sprintf("the total is %d, but the lines above it have %s", total, counted(sum, "seat"))}
		}
		sum = 0
	}
	return nil
}
