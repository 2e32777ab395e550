package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dems/internal/importing/sheet"
)

// arrange puts rows and places in order, as far as the order of the lines does not, and finds the aisles.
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
		if hasRanges := len(b.places) > len(b.lines); hasRanges { // their positions show no aisle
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

// sortSections has the rows of each section sorted among themselves.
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

// followLines leaves places in the order of the file. It asks if an unread column of positions gives other neighbours.
func (b *builder) followLines() {
	measured, index := b.measureUnread()
	differs := func(r *hallRow) bool {
		return measured[r] != nil && !maps.Equal(r.neighbours(), measured[r].neighbours())
	}
	isConfirmed := len(measured) == len(b.rows) && !slices.ContainsFunc(b.rows, differs)
	if isConfirmed && b.isMeasure(index) {
		return
	}

	b.partAtJumps()
	if at := slices.IndexFunc(b.rows, differs); at >= 0 && !isConfirmed {
		r := b.rows[at]
		b.refuse(index, b.flag(index, position, "takes the order of places and the aisles from it; write ignore to keep those of the lines"),
			fmt.Sprintf("makes %.40q of the row %s, and the lines make %.40q", listPlaces(measured[r].seats), r, listPlaces(r.seats)))
	} else if at := slices.IndexFunc(b.rows, (*hallRow).isShuffled); at >= 0 && len(b.columns[place]) > 0 {
		b.note("places stand in the order of the file, as in %.40s; %s sorts them by number",
			listPlaces(b.rows[at].seats), b.flag(b.columns[place][0], position, ""))
	}
}

// isMeasure reports whether a column of positions would show an aisle. One called Position or Column may only count.
func (b *builder) isMeasure(index int) bool {
	return b.known[index].meaning == position && sheet.Fold(b.texts.Headings[index]) != position.String()
}

var likeGridColumn = regexp.MustCompile(`col`)

// measureUnread returns the rows as an unread column of positions has them, and its index. It leaves out the rows in which
// a place has no position of its own.
func (b *builder) measureUnread() (measured map[*hallRow]*hallRow, index int) {
	likely := b.likeliest(position)
	if grid := b.headedLike(likeGridColumn, place); likely == nil && grid >= 0 && b.meaningOf(grid) == ignored {
		likely = []int{grid}
	}
	if likely == nil {
		return nil, -1
	}

	measured, index = make(map[*hallRow]*hallRow), likely[0]
	down := b.columnDown(index)
	for _, r := range b.rows {
		moved, seen := &hallRow{rowName: r.rowName, seats: slices.Clone(r.seats)}, make(map[point]bool)
		for i, s := range r.seats {
			if at, valid := pointIn(s.line, s.line.Cell(index), down); valid {
				moved.seats[i].position, seen[at] = at, true
			}
		}
		if len(seen) == len(r.seats) {
			measured[r] = moved
		}
	}
	measure(slices.Collect(maps.Values(measured)))
	return measured, index
}

// neighbours returns the labels of each two, in no direction.
func (r *hallRow) neighbours() map[[2]string]bool {
	pairs := make(map[[2]string]bool)
	for at, s := range r.seats {
		if r.isJoined(at) {
			left := r.seats[at-1].label
			pairs[[2]string{min(left, s.label), max(left, s.label)}] = true
		}
	}
	return pairs
}

// partAtJumps puts an aisle where numbers or letters jump from one line to the next. The places of one cell stay as they are
// written, and so do those of a row that states its aisles.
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
		b.note("a jump in the numbers is an aisle: %s; to make neighbours of such places, list them in one cell",
			strings.Join(firstOf(parted, shown), ", "))
	}
}

// breaks returns the jumps of a row, with those that only its section shows, and where B1 follows A12 without a row.
// A missing I or O is a jump if the hall has that letter elsewhere.
func (r *hallRow) breaks(sectionGoesByOne bool, lettersOfHall map[string]bool) []int {
	labels := r.labels()
	indexes, steps, hasSides := jumps(labels), stepsOf(labels), namesSides(labels)

	// Odd and even numbers meet only where a row turns, so 1,3,4,6 has gaps.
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

// isShuffled reports whether the numbers of a row go up by one, and then a line goes back.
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
