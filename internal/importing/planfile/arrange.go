package planfile

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// arrange sorts the rows and places where the order of the lines does not decide, and finds the aisles.
func (b *builder) arrange() {
	b.sortSections(func(rows []*hallRow) {
		if b.interleaved[rows[0].section] { // the file goes column by column, so its first line may be of any row
			sortByName(rows)
		}
	})

	switch {
	case b.isAlso(position):
		for _, r := range b.rows {
			sortFromLeft(r.seats)
		}
		b.partAtJumps()
	case b.has(position):
		measure(b.rows)
		if hasRanges := len(b.places) > len(b.lines); hasRanges { // the places of a range share one position
			b.partAtJumps()
		}
		if needsFront := len(b.rows) > 1 || b.options.front != ""; needsFront && b.hasPoints() {
			b.face(signs{})
		}
	default:
		b.followLines()
	}
}

// hasPoints reports whether a table has a line for each place, with its x and its y.
func (b *builder) hasPoints() bool {
	return b.isDownNumeric && len(b.places) > 0 && len(b.places) <= len(b.lines)
}

func (b *builder) sections() map[string][]*hallRow {
	sections := make(map[string][]*hallRow)
	for _, r := range b.rows {
		sections[r.section] = append(sections[r.section], r)
	}
	return sections
}

// sortSections calls sort on the rows of each section. Each section keeps the indexes that it has in b.rows.
func (b *builder) sortSections(sort func([]*hallRow)) {
	sections := b.sections()
	for _, rows := range sections {
		sort(rows)
	}

	before := slices.Clone(b.rows)
	for i, r := range before {
		b.rows[i], sections[r.section] = sections[r.section][0], sections[r.section][1:]
	}
	if !slices.Equal(before, b.rows) {
		b.note("the file does not list the rows from front to back, so they are sorted")
	}
}

// number returns the number of a row or the code of its letter, or else -1.
func (r *hallRow) number() int {
	if len(r.row) == 1 && r.row >= "A" {
		return int(r.row[0])
	}
	if number, err := strconv.Atoi(r.row); err == nil {
		return number
	}
	return -1
}

// sortByName sorts rows if each has a number or a letter, and reports whether that is so.
func sortByName(rows []*hallRow) bool {
	if slices.ContainsFunc(rows, func(r *hallRow) bool { return r.number() < 0 }) {
		return false
	}
	slices.SortStableFunc(rows, func(a, b *hallRow) int { return cmp.Compare(a.number(), b.number()) })
	return true
}

// partAtJumps puts an aisle where numbers or letters jump from one line to the next. The places of one cell stay as
// they are written, and so do those of a row that states its aisles.
func (b *builder) partAtJumps() {
	const shown = 3

	leads, letters := make(map[string]int), make(map[string]bool)
	for _, r := range b.rows {
		leads[r.section] += leadOfTwos(stepsOf(r.labels()))
		for _, s := range r.seats {
			if _, letter := lettered(s.label); letter >= 0 {
				letters[alphabet[letter:letter+1]] = true
			}
		}
	}

	var parted []string
	for _, r := range b.rows {
		for _, at := range r.breaks(leads[r.section] < 0, letters) {
			if left, s := &r.seats[at-1], &r.seats[at]; !s.aisle && left.line != s.line && !r.statesAisles {
				s.aisle = true
				parted = append(parted, fmt.Sprintf("%s/%s | %s", r, left.label, s.label))
			}
		}
	}
	if parted != nil {
		b.note("a gap in the numbering is treated as an aisle: %s; if those seats are adjacent, list them in one cell",
			strings.Join(firstOf(parted, shown), ", "))
	}
}

// breaks returns the indexes of the seats before which the labels suggest an aisle. To those that jumps finds, it adds
// a step of two in a section that is mostly numbered by one, a missing I or O if the hall uses that letter elsewhere,
// and a change such as A12 to B1 in a row without a name.
func (r *hallRow) breaks(sectionGoesByOne bool, lettersOfHall map[string]bool) []int {
	labels := r.labels()
	indexes := jumps(labels)
	steps := stepsOf(labels)
	hasSides := namesSides(labels)

	// In a row with an odd and an even side, such as 3,1,2,4, the numbers change direction, and steps of two are
	// normal. 1,3,4,6 keeps its direction, so its steps of two are gaps.
	length := 0
	for _, step := range steps {
		length += step
	}
	isStraight := stepBetween(labels[0], labels[len(steps)]) == length
	goesByOne := sectionGoesByOne && isStraight && (len(steps) == 1 || slices.Contains(steps, 1))

	for i, step := range steps {
		missing, isLettered := lettersBetween(labels[i], labels[i+1])
		lacksLetter := isLettered && step == 1 && lettersOfHall[missing]
		lacksNumber := goesByOne && step == 2
		beginsRow := r.row == "" && areOfTwoRows(labels[i], labels[i+1], hasSides)
		if lacksLetter || lacksNumber || beginsRow {
			indexes = append(indexes, i+1)
		}
	}
	return indexes
}

// areOfTwoRows reports whether labels begin with the names of different rows, as A12 and B1 do, or 1F and 2A.
func areOfTwoRows(left, right string, hasSides bool) bool {
	leftStem, a := lettered(left)
	rightStem, b := lettered(right)
	if a < 0 || b < 0 || a == b || hasSides || !hasDigit(left) {
		leftStem, _ = numbered(left)
		rightStem, _ = numbered(right)
	}
	return leftStem != rightStem && leftStem != "" && rightStem != ""
}

// isShuffled reports whether two consecutive numbers are followed by a lower one from another line, as in 1,10,11,2.
func (r *hallRow) isShuffled() bool {
	for i := 2; i < len(r.seats); i++ {
		left, _ := strconv.Atoi(r.seats[i-1].label)
		number, err := strconv.Atoi(r.seats[i].label)
		if err == nil && number < left && r.seats[i].line != r.seats[i-1].line && runLength(r.seats[i-2:i], 1) == 2 {
			return true
		}
	}
	return false
}
