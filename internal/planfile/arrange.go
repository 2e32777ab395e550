package planfile

import (
	"cmp"
	"slices"
	"strconv"
)

// arrange puts rows and places in order, as far as the order of the lines does not.
func (b *builder) arrange() {
	b.sortInterleaved()
	if !b.has(position) {
		b.suggestPositions()
		return
	}

	for _, r := range b.rows {
		sortByPosition(r.seats, !b.isAlso(position))
	}
}

// sortInterleaved sorts numbered rows that a file lists column by column. Its first line need not be of the first row.
func (b *builder) sortInterleaved() {
	indexes := make(map[string][]int)
	for i, r := range b.rows {
		if b.interleaved[r.section] {
			indexes[r.section] = append(indexes[r.section], i)
		}
	}

	number := func(r *hallRow) int {
		if len(r.row) == 1 && r.row >= "A" {
			return int(r.row[0])
		}
		if number, err := strconv.Atoi(r.row); err == nil {
			return number
		}
		return -1
	}
	byNumber := func(a, b *hallRow) int { return cmp.Compare(number(a), number(b)) }

	for _, ofSection := range indexes {
		var sorted []*hallRow
		for _, i := range ofSection {
			sorted = append(sorted, b.rows[i])
		}
		if slices.IsSortedFunc(sorted, byNumber) || number(slices.MinFunc(sorted, byNumber)) < 0 {
			continue
		}

		b.note("the file does not list the places row by row, so the rows stand in the order of their names")
		slices.SortStableFunc(sorted, byNumber)
		for at, i := range ofSection {
			b.rows[i] = sorted[at]
		}
	}
}

// sortByPosition sorts the seats of a row. If the positions are measures, a step of more than one and a half times the
// usual one is an aisle.
func sortByPosition(seats []seat, areMeasures bool) {
	slices.SortStableFunc(seats, func(a, b seat) int { return cmp.Compare(a.position, b.position) })
	if !areMeasures || len(seats) < 2 {
		return
	}

	steps := make([]float64, len(seats)-1)
	for i := range steps {
		steps[i] = seats[i+1].position - seats[i].position
	}
	if usual := slices.Sorted(slices.Values(steps))[(len(steps)-1)/2]; usual > 0 {
		for i, step := range steps {
			seats[i+1].aisle = step > 1.5*usual
		}
	}
}

// suggestPositions names the flag that would give places other neighbours, if the file has a sign that it needs one.
func (b *builder) suggestPositions() {
	const stand = "places stand in the order of the file"

	if likely := b.likeliest(position); len(likely) > 0 {
		index := likely[0]
		isMoved := func(r *hallRow) bool {
			moved := slices.Clone(r.seats)
			for i := range moved {
				moved[i].position, _ = parseNumber(moved[i].line.Cell(index))
			}
			sortByPosition(moved, true)
			return listPlaces(moved) != listPlaces(r.seats)
		}
		if slices.ContainsFunc(b.rows, isMoved) {
			b.note("%s; %s takes their order and the aisles from that column", stand, b.flag(index, position, ""))
		}
		return
	}

	if at := slices.IndexFunc(b.rows, (*hallRow).isShuffled); at >= 0 && len(b.columns[place]) > 0 {
		b.note("%s, as in %.40s; %s sorts them by number", stand, listPlaces(b.rows[at].seats), b.flag(b.columns[place][0], position, ""))
	}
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
