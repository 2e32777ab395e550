package seating

import (
	"cmp"
	"slices"
)

// This file says which places are near each other. The rows of a section are centred on one line, and distances are in
// half seats, so that they are whole numbers: the seats of a row of three have the offsets -2, 0 and 2, and those of a
// row of four -3, -1, 1 and 3. A run is a list of adjacent seats from left to right, of any categories.

const (
	// rowDistance is the distance between consecutive rows. It makes the seat directly behind farther than the one
	// across an aisle (2), and nearer than the next but one in the row (4).
	rowDistance = 3
	// maxSeams limits the length of zone.seams, and so the search for a party of several categories. Even a stadium has
	// fewer wheelchair spaces than this.
	maxSeams = 1024
)

func (p *Plan) sortSections() {
	p.bySection = sortedIndexes(len(p.rows), func(a, b int) int { return compareParts(p.rows[a].Section, p.rows[b].Section) })
	for turn, row := range p.bySection {
		p.rows[row].turn = turn
	}
}

// findSeams lists each zone's seams: the seats next to a seat of another category. A party of several categories can
// sit together only across a seam.
func (p *Plan) findSeams() {
	for i := range p.zones {
		z := &p.zones[i]
		isOther := func(place Place) bool { return p.lineOf(place).category != z.category }
		for _, slot := range z.slots {
			if len(z.seams) < maxSeams && len(p.runAround(slot.place, 1, isOther)) > 1 {
				z.seams = append(z.seams, slot.place)
			}
		}
	}
}

// A block is consecutive slots of a zone that are in one section, and go from front to back.
type block struct {
	section    string
	first, end int
}

func (p *Plan) findBlocks() {
	for i := range p.zones {
		z := &p.zones[i]
		var before *Row
		for _, s := range z.strips {
			row := p.rowOf(z.slots[s.first].place)
			if before == nil || row.Section != before.Section || row.turn < before.turn {
				z.blocks = append(z.blocks, block{section: row.Section, first: s.first})
			}
			z.blocks[len(z.blocks)-1].end, before = s.end, row
		}
		slices.SortStableFunc(z.blocks, func(a, b block) int { return cmp.Compare(a.section, b.section) })
	}
}

func (p *Plan) rowOf(place Place) *Row { return &p.rows[p.lineOf(place).row] }

// rowBehind returns the row that is the given number of rows behind row, or in front of it if rows is negative. It
// returns nil if the section has no such row.
func (p *Plan) rowBehind(row *Row, rows int) *Row {
	turn := row.turn + rows
	if turn < 0 || turn >= len(p.rows) || p.rows[p.bySection[turn]].Section != row.Section {
		return nil
	}
	return &p.rows[p.bySection[turn]]
}

// offset returns how far place is to the right of its row's middle, in half places. Places in different rows are
// compared by this offset, and not by the plan's drawing. That assumes that the middles of consecutive rows are
// directly behind each other.
func (p *Plan) offset(place Place) int {
	z, slot := p.locate(place)
	return int(z.slots[slot].offset)
}

// column converts offset to an index into r.Places. The index is out of range if the row does not reach that far.
func (r *Row) column(offset int) int { return (offset + len(r.Places)) >> 1 }

// An extent is the offsets of the leftmost and the rightmost of some places.
type extent struct{ left, right int }

func (p *Plan) extentOf(run []Place) extent {
	left := p.offset(run[0])
	return extent{left, left + 2*(len(run)-1)}
}

func (e extent) middle() int { return (e.left + e.right) / 2 }

// distance is 0 for extents that overlap.
func (e extent) distance(other extent) int { return max(other.left-e.right, e.left-other.right, 0) }

// runOf returns the places of a gap. The caller must not change them.
func (p *Plan) runOf(z *zone, g gap) []Place {
	first := z.slots[g.first]
	row := p.rowOf(first.place)
	return row.Places[row.column(int(first.offset)):][:g.size]
}

// runAround returns the run of place and its neighbours, for as long as isWanted accepts them. It extends by no more
// than most seats on each side. The caller must not change it.
func (p *Plan) runAround(place Place, most int, isWanted func(Place) bool) []Place {
	row := p.rowOf(place)
	column := row.column(p.offset(place))

	first, end := column, column+1
	for first > max(column-most, 0) && !p.AisleBefore(row.Places[first]) && isWanted(row.Places[first-1]) {
		first--
	}
	for end < min(column+most+1, len(row.Places)) && !p.AisleBefore(row.Places[end]) && isWanted(row.Places[end]) {
		end++
	}
	return row.Places[first:end]
}

// Runs divides distinct places into runs of neighbours, from front to back and from left to right.
func (p *Plan) Runs(places []Place) (runs [][]Place) {
	sorted := slices.SortedFunc(slices.Values(places), func(a, b Place) int {
		return cmp.Or(p.lineOf(a).row-p.lineOf(b).row, cmp.Compare(a, b))
	})

	first := 0
	for i := range sorted {
		if i+1 == len(sorted) || !p.SideBySide(sorted[i:i+2]) {
			runs, first = append(runs, sorted[first:i+1:i+1]), i+1
		}
	}
	return runs
}

// SideBySide reports whether distinct places, in any order, are one run.
func (p *Plan) SideBySide(places []Place) bool {
	if len(places) < 2 {
		return true
	}

	left, right := slices.Min(places), slices.Max(places)
	row := p.lineOf(left).row
	for _, place := range places {
		isAcrossAisle := place != left && p.AisleBefore(place)
		if isAcrossAisle || p.lineOf(place).row != row {
			return false
		}
	}
	return p.offset(right)-p.offset(left) == 2*(len(places)-1)
}

// Together is SideBySide for places that also have one category.
func (p *Plan) Together(places []Place) bool {
	isOther := func(place Place) bool { return p.lineOf(place).category != p.lineOf(places[0]).category }
	return p.SideBySide(places) && !slices.ContainsFunc(places, isOther)
}
