package seating

import (
	"cmp"
	"slices"
)

// A vicinity collects the gaps around a run, row by row.
type vicinity struct {
	hall *Hall
	zone *zone
	row  *Row
	extent
	wanted sizes
	reach  int // how many places to either side of the run a gap may begin
	gaps   []nearby
}

// nearby is a gap in a vicinity.
type nearby struct {
	run      []Place
	behind   int // in rows; negative in front
	sideways int
}

func (n nearby) rows() int { return max(n.behind, -n.behind) }

func (n nearby) distance() int { return n.sideways + rowDistance*n.rows() }

func (n nearby) compare(other nearby) int {
	return cmp.Or(n.distance()-other.distance(), n.rows()-other.rows(), cmp.Compare(n.run[0], other.run[0]))
}

// begin makes it the vicinity of a run, with the gaps of that row.
func (v *vicinity) begin(run []Place) {
	v.row, v.extent, v.gaps = v.hall.plan.rowOf(run[0]), v.hall.plan.extentOf(run), v.gaps[:0]
	v.look(0)
}

// look adds the gaps of the row that is some rows behind, and reports whether the section has that row.
func (v *vicinity) look(behind int) bool {
	h, p := v.hall, v.hall.plan
	row := p.rowBehind(v.row, behind)
	if row == nil {
		return false
	}

	end := min(row.column(v.right+1)+v.reach, len(row.Places))
	for column := max(row.column(v.left)-v.reach, 0); column < end; {
		place := row.Places[column]
		count := min(int(p.lineOf(place).end-place), end-column)
		column += count

		z, slot := p.locate(place)
		if z != v.zone {
			continue
		}
		for g := h.firstGap(z, slot, slot+count, v.wanted); g.exists(); g = h.firstGap(z, g.last()+1, slot+count, v.wanted) {
			run := p.runOf(z, g)
			v.gaps = append(v.gaps, nearby{run, behind, v.distance(p.extentOf(run))})
		}
	}
	return true
}

// take removes one of the gaps, and returns it.
func (v *vicinity) take(at int) nearby {
	taken := v.gaps[at]
	v.gaps = slices.Delete(v.gaps, at, at+1)
	return taken
}

// skipFullRows returns how many rows away the nearest wanted gap is, counting from a least number of rows. Without one
// in the section, that is more than any plan has.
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
		case size > most, size == most && v.gaps[at].compare(v.gaps[best]) < 0:
			best, most = at, size
		}
	}
	return best
}
