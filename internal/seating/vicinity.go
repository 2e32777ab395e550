package seating

import (
	"cmp"
	"slices"
)

// A vicinity finds the gaps around a run, row by row. It lists only the nearest on each side, and take replaces one with
// the next. So a row of many small gaps costs no more than any other.
type vicinity struct {
	hall *Hall
	zone *zone
	row  *Row
	extent
	wanted sizes
	bySize bool // it lists the nearest of each size, so that the largest are among them
	reach  int  // how many places to either side of the run a gap may begin
	gaps   []nearby
}

// nearby is a gap in a vicinity.
type nearby struct {
	run      []Place
	sideways int
	side     // the slots beyond this gap, where take looks for the next one
}

// A side is a range of slots in one row. It lies either left of where the vicinity's run begins, or from there to the
// right.
type side struct {
	behind    int // in rows; negative in front
	from, end int
	isLeft    bool
}

func (n *nearby) rows() int { return max(n.behind, -n.behind) }

func (n *nearby) distance() int { return n.sideways + rowDistance*n.rows() }

func (n *nearby) isNearer(other *nearby) bool {
	if own, others := n.distance(), other.distance(); own != others {
		return own < others
	}
	return cmp.Or(n.rows()-other.rows(), cmp.Compare(n.run[0], other.run[0])) < 0
}

// begin centres v on run, and lists the gaps in its row.
func (v *vicinity) begin(run []Place) {
	v.row = v.hall.plan.rowOf(run[0])
	v.extent = v.hall.plan.extentOf(run)
	v.gaps = v.gaps[:0]
	v.look(0)
}

// look adds the gaps of the row that is behind rows behind v.row, or in front of it if that is negative. It reports
// whether the section has such a row.
func (v *vicinity) look(behind int) bool {
	p := v.hall.plan
	row := p.rowBehind(v.row, behind)
	if row == nil {
		return false
	}

	pivot, end := row.column(v.left), min(row.column(v.right+1)+v.reach, len(row.Places))
	for column := max(pivot-v.reach, 0); column < end; {
		place := row.Places[column]
		z, slot := p.locate(place)
		count := min(int(p.lineOf(place).end-place), end-column)
		if most := end - column; count < most && z.isStretch(slot, most) { // the row continues in other lines
			count = most
		}

		if z == v.zone {
			v.addAround(behind, slot, slot+min(max(pivot-column, 0), count), slot+count)
		}
		column += count
	}
	return true
}

// addAround adds the nearest gaps that begin at the slots from first to end, on either side of pivot.
func (v *vicinity) addAround(behind, first, pivot, end int) {
	left, right := side{behind, first, pivot, true}, side{behind, pivot, end, false}
	if !v.bySize {
		v.add(left, v.wanted)
		v.add(right, v.wanted)
		return
	}

	for size := range v.hall.sizesNear(v.zone, first, end).and(v.wanted).all() {
		v.add(left, exactly(size))
		v.add(right, exactly(size))
	}
}

// add adds the nearest gap of a wanted size that begins in s, if there is one.
func (v *vicinity) add(s side, wanted sizes) {
	var g gap
	if s.isLeft {
		g = v.hall.lastGap(v.zone, s.from, s.end, wanted)
		s.end = g.first
	} else {
		g = v.hall.firstGap(v.zone, s.from, s.end, wanted)
		s.from = g.last() + 1
	}

	if g.exists() {
		left := int(v.zone.slots[g.first].offset)
		v.gaps = append(v.gaps, nearby{v.hall.plan.runOf(v.zone, g), v.distance(extent{left, left + 2*(g.size-1)}), s})
	}
}

// take removes and returns v.gaps[at], and lists the next gap on the same side instead.
func (v *vicinity) take(at int) nearby {
	taken, last := v.gaps[at], len(v.gaps)-1
	v.gaps[at], v.gaps = v.gaps[last], v.gaps[:last]

	wanted := v.wanted
	if v.bySize {
		wanted = exactly(len(taken.run))
	}
	v.add(taken.side, wanted)
	return taken
}

// skipFullRows returns the distance in rows to the nearest wanted gap, ignoring rows that are nearer than least. If the
// section has none, it returns more rows than any plan has.
func (v *vicinity) skipFullRows(least int) int {
	h, z := v.hall, v.zone
	behind := func(slot slotInfo) int { return h.plan.rowOf(slot.place).turn - v.row.turn }
	firstSlot := func(b block, rows int) int {
		at, _ := slices.BinarySearchFunc(z.slots[b.first:b.end], rows, func(slot slotInfo, rows int) int { return behind(slot) - rows })
		return b.first + at
	}

	nearest := MaxPlaces
	at, _ := slices.BinarySearchFunc(z.blocks, v.row.Section, func(b block, name string) int { return cmp.Compare(b.section, name) })
	for ; at < len(z.blocks) && z.blocks[at].section == v.row.Section; at++ {
		b := z.blocks[at]
		if g := h.firstGap(z, firstSlot(b, least), b.end, v.wanted); g.exists() {
			nearest = min(nearest, behind(z.slots[g.first]))
		}
		if g := h.lastGap(z, b.first, firstSlot(b, 1-least), v.wanted); g.exists() {
			nearest = min(nearest, -behind(z.slots[g.first]))
		}
	}
	return nearest
}

// largest returns the index of the nearest among the largest gaps. Places beyond enough do not count.
func (v *vicinity) largest(enough int) (best int) {
	most := 0
	for at := range v.gaps {
		switch size := min(len(v.gaps[at].run), enough); {
		case size > most, size == most && v.gaps[at].isNearer(&v.gaps[best]):
			best, most = at, size
		}
	}
	return best
}
