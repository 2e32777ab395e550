package planfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"dems"
	"dems/internal/importing/sheet"
	"dems/internal/seating"
)

// maxWork limits how many labels and aisles the lines expand to, including lines that are skipped. A list with an
// invalid range is charged a fixed share of it, so that at most maxBrokenRanges such lists are read.
const maxWork, maxBrokenRanges = 4 * dems.MaxPlaces, 100

var errTooManyPlaces = fmt.Errorf("the file has too many seats: a seating plan can have at most %d", dems.MaxPlaces)

// builder gathers the places of a table's lines in rows.
type builder struct {
	*table
	rows   []*hallRow // in the order of their first lines
	byName map[rowName]*hallRow
	last   *hallRow
	places map[placeName]*sheet.TextRow

	hasRepeated bool // the last place had occurred before

	interleaved map[string]bool     // sections in which lines return to an earlier row
	categories  map[string]string   // their names in the plan, by those in the file in lower case
	taken       map[string]bool     // the values of categories
	spellings   map[spelling]string // see firstSpelling
}

type rowName struct{ section, row string }

func (n rowName) String() string { return n.section + "/" + n.row }

type placeName struct {
	row   *hallRow
	label string
}

type hallRow struct {
	rowName
	seats []seat
	aisle bool // before the next seat

	statesAisles bool // a line has a |
}

// isJoined reports whether r.seats[at] exists and has a neighbour on its left, with no aisle between them.
func (r *hallRow) isJoined(at int) bool { return at > 0 && at < len(r.seats) && !r.seats[at].aisle }

func (r *hallRow) labels() []string {
	labels := make([]string, len(r.seats))
	for i, s := range r.seats {
		labels[i] = s.label
	}
	return labels
}

type seat struct {
	label, category string
	stem            string // of a label that may be part of a range such as A1-A9
	rank            uint32
	position        point
	aisle           bool // on its left
	line            *sheet.TextRow
	listed          int // how many seats of its row the file has before it
}

func newBuilder(t *table) *builder {
	return &builder{
		table: t, byName: make(map[rowName]*hallRow), places: make(map[placeName]*sheet.TextRow),
		interleaved: make(map[string]bool), categories: make(map[string]string), taken: make(map[string]bool),
		spellings: make(map[spelling]string),
	}
}

// build sets b.Plan.Rows, unless lines have problems that may not be skipped.
func (b *builder) build() error {
	for i := range b.texts.Rows[:b.end] {
		if err := cmp.Or(b.addLine(&b.texts.Rows[i]), b.texts.Proceed()); err != nil {
			return err
		}
	}
	b.noteEmptyNames()
	if b.isSpoiled() {
		return nil
	}

	b.arrange()
	if len(b.Problems.Headers) > 0 {
		return nil
	}
	if b.options.front != "" && !b.hasPoints() {
		return fmt.Errorf("--%s needs the x and y of each seat, which you can select with --column x=position; "+
			"otherwise omit it", FlagFront)
	}
	if problem := b.findContradiction(); problem != nil {
		b.Problems.Headers = append(b.Problems.Headers, problem)
		return nil
	}

	b.writeRows()
	if b.Plan.Rows != nil && b.isDownNumeric {
		b.drawTable()
	}
	return b.texts.Proceed()
}

// isSpoiled reports whether lines have problems that may not be skipped.
func (b *builder) isSpoiled() bool { return b.Problems.Rows > 0 && !b.options.shared.SkipInvalid }

func (b *builder) writeRows() {
	for _, r := range b.rows {
		if problem := b.checkRanks(r); problem != nil {
			b.Problems.Headers, b.Plan.Rows = append(b.Problems.Headers, problem), nil
			break
		}
		b.Plan.Rows = r.appendLines(b.Plan.Rows)
	}
}

func (b *builder) addLine(line *sheet.TextRow) error {
	if unmet := b.unmet(line); unmet >= 0 {
		if isSpace(line.Cell(unmet)) {
			b.leaveSpace(line)
		}
		if b.work > maxWork { // leaveSpace expands ranges of rows
			return errTooManyPlaces
		}
		return nil
	}

	e, problem := b.readLine(line)
	if problem != nil {
		b.leaveSpace(line)
	}
	b.work += max(len(e.rows)-1, 0) * len(e.labels)
	switch {
	case b.work > maxWork && problem != nil:
		return fmt.Errorf("too much of the table cannot be read, such as %w", problem)
	case b.work > maxWork:
		return errTooManyPlaces
	case problem != nil:
		b.Problems.Add(problem)
		b.losesPlaces = b.losesPlaces || !b.isTotal(line)
		return nil
	}

	e.section, e.category = b.firstSpelling(section, e.section), b.categoryName(b.firstSpelling(category, e.category))
	for _, name := range e.rows {
		if isNumber(name) { // only numbers are merged, because a and A may be different rows
			name = b.firstSpelling(row, name)
		}
		problem = cmp.Or(problem, b.addPlaces(b.rowNamed(rowName{e.section, name}), &e, line))
	}
	if problem != nil {
		b.Problems.Add(problem)
	}

	switch {
	case len(b.places) > dems.MaxPlaces:
		return errTooManyPlaces
	case len(b.categories) > dems.MaxCategories:
		return b.blame(line, category, fmt.Sprintf("a plan has at most %d categories", dems.MaxCategories))
	}
	return nil
}

// leaveSpace keeps the places on both sides of a line that is left out from becoming neighbours.
func (b *builder) leaveSpace(line *sheet.TextRow) {
	name, _ := b.splitNames(line)
	if cmp.Or(b.checkPart(line, section, &name.section), b.checkPart(line, row, &name.row)) != nil {
		return // no row has an invalid name
	}
	e := entry{rows: []string{name.row}}
	if b.readRows(line, &e) != nil {
		return
	}

	// Don't call firstSpelling, because a line that is left out must not decide how a name is spelled.
	name.section = cmp.Or(b.spellings[spellingOf(section, name.section)], name.section)
	for _, text := range e.rows {
		if isNumber(text) {
			text = cmp.Or(b.spellings[spellingOf(row, text)], text)
		}
		if r := b.byName[rowName{name.section, text}]; r != nil {
			r.aisle = true
		}
	}
}

func (b *builder) rowNamed(name rowName) *hallRow {
	r := b.byName[name]
	if r == nil {
		r = &hallRow{rowName: name}
		b.byName[name], b.rows = r, append(b.rows, r)
	} else if r != b.last && len(r.seats) == 1 {
		// The file has left this row after one seat and now returns to it, so it seems to go column by column.
		b.interleaved[name.section] = true
	}
	b.last = r
	return r
}

// addPlaces adds the places of e to r, except those that r already has. It returns a problem for the first duplicate.
func (b *builder) addPlaces(r *hallRow, e *entry, line *sheet.TextRow) (problem *sheet.Problem) {
	for _, label := range e.labels {
		first := b.places[placeName{r, label}]
		switch {
		case label == seating.Aisle:
			r.aisle, r.statesAisles = true, true
		case first == nil:
			b.places[placeName{r, label}] = line
			r.seats = append(r.seats, seat{label, e.category, e.stem, e.rank, e.position, r.aisle, line, len(r.seats)})
			r.aisle, b.hasRepeated = false, false
		default:
			// A single duplicate is a typing error. Several in succession are another row with the same name, which
			// skipping them would lose.
			b.losesPlaces, b.hasRepeated = b.losesPlaces || b.hasRepeated, true
			r.aisle = r.aisle || r.seats[len(r.seats)-1].label != label // it may be a seat with a wrong label
			if problem == nil {
				problem = &sheet.Problem{Location: line.Location, Kind: "twice",
					Cause: fmt.Sprintf("the seat %s/%s/%s occurs twice, in %s and in %s",
						r.section, r.row, label, first.Location, line.Location)}
			}
		}
	}
	return problem
}

type spelling struct {
	of     meaning
	folded string
}

func spellingOf(of meaning, name string) spelling {
	return spelling{of, strings.TrimSuffix(strings.ToLower(norm.NFKC.String(name)), ".")}
}

// firstSpelling returns a name as the file first spelled it, so that Stalls and STALLS are one section.
func (b *builder) firstSpelling(of meaning, name string) string {
	key := spellingOf(of, name)
	first, seen := b.spellings[key]
	if !seen || name == "" {
		b.spellings[key] = name
		return name
	}

	if first != name {
		b.note("the %s %s is read as %s", of, sheet.Excerpt(name), sheet.Excerpt(first))
	}
	return first
}

// categoryKey is the same for the spellings of one category.
func categoryKey(text string) string { return strings.ToLower(norm.NFC.String(text)) }

// categoryName returns a valid name for a category of the file. Different categories never get the same.
func (b *builder) categoryName(text string) string {
	lower := categoryKey(text)
	if name, seen := b.categories[lower]; seen || text == "" {
		return name
	}

	name := lower
	if !dems.ValidCategory(name) || strings.HasSuffix(name, ".") {
		name = sheet.CategoryName(strings.ReplaceAll(norm.NFKC.String(text), "+", " plus "))
	}
	for number := len(b.categories) + 1; !dems.ValidCategory(name) || b.taken[name]; number++ {
		name = "category-" + strconv.Itoa(number)
	}
	if name != lower {
		b.note("the category %s is called %s", sheet.Excerpt(text), name)
	}

	b.categories[lower], b.taken[name] = name, true
	return name
}

// noteEmptyNames warns of the empty cells that fillDown has left.
func (b *builder) noteEmptyNames() {
	for _, m := range []meaning{section, row} {
		at := slices.IndexFunc(b.rows, func(r *hallRow) bool { return b.cell(r.seats[0].line, m) == "" })
		if at > 0 {
			b.note("%s has no %s; an empty cell repeats the one above it only if no line does so itself",
				b.rows[at].seats[0].line.Location, m)
		}
	}
}

// checkRanks gives each seat without a rank that of the seat on its left. It rejects adjacent seats that have the same
// category but different ranks.
func (b *builder) checkRanks(r *hallRow) *sheet.Problem {
	for i := range r.seats[1:] {
		left, s := &r.seats[i], &r.seats[i+1]
		s.rank = cmp.Or(s.rank, left.rank)
		if max(s.rank, 1) != max(left.rank, 1) && s.category == left.category && !s.aisle {
			problem := b.blame(s.line, rank, "within a row, the rank can change only at an aisle or with the category")
			problem.Fix = b.flag(b.columns[rank][0], ignored, "sells the rows from front to back")
			return problem
		}
	}
	return nil
}

// appendLines appends a line for each run of the row's places that have one category and rank.
func (r *hallRow) appendLines(lines []dems.PlanRow) []dems.PlanRow {
	r.seats[0].aisle = false
	for rest := r.seats; len(rest) > 0; {
		first, length := rest[0], 1
		for length < len(rest) && rest[length].category == first.category && rest[length].rank == first.rank {
			length++
		}

		lines = append(lines, dems.PlanRow{
			Section: r.section, Row: r.row, Category: first.category, Places: listPlaces(rest[:length]), Rank: first.rank,
		})
		rest = rest[length:]
	}
	return lines
}

// listPlaces writes places as a plan has them, with ranges where three numbers or more follow each other.
func listPlaces(seats []seat) string {
	var text strings.Builder
	for at := 0; at < len(seats); at++ {
		if seats[at].aisle {
			text.WriteString(" | ")
		} else if at > 0 {
			text.WriteByte(',')
		}
		text.WriteString(seats[at].label)

		if length := max(runLength(seats[at:], 1), runLength(seats[at:], -1)); length > 2 {
			at += length - 1
			text.WriteString("-" + seats[at].label)
		}
	}
	return strings.TrimPrefix(text.String(), " ")
}

// runLength counts the leading seats that form a range: they share a stem, each number is the previous one plus step,
// and no aisle separates them.
func runLength(seats []seat, step int) (length int) {
	stem := seats[0].stem
	first, err := strconv.ParseUint(seats[0].label[len(stem):], 10, 30)
	for ; err == nil && length < len(seats); length++ {
		number := int(first) + step*length
		isParted := length > 0 && seats[length].aisle
		if number < 0 || isParted || seats[length].label != stem+strconv.Itoa(number) {
			break
		}
	}
	return length
}
