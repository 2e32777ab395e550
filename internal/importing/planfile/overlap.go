package planfile

import (
	"cmp"
	"fmt"
	"math"
)

// leastStep is the smallest distance between places at which a drawing can round positions to whole numbers.
const leastStep = 16

// stepOf returns the usual distance between places: along rows, or between them if that is less.
func stepOf(rows []*hallRow) float64 {
	const flattest = 2 // rows that are closer than the seat distance divided by this are taken to overlap

	var along, between []float64
	add := func(steps *[]float64, p, q point) {
		if p != q {
			*steps = append(*steps, p.distanceTo(q))
		}
	}
	for i, r := range rows {
		for at, s := range r.seats[1:] {
			add(&along, s.position, r.seats[at].position)
		}
		if first := r.seats[0].position; i > 0 && rows[i-1].section == r.section {
			add(&between, first, rows[i-1].nearest(first))
		}
	}

	step := cmp.Or(median(along), median(between), leastStep)
	return min(step, max(cmp.Or(median(between), step), step/flattest))
}

// findOverlap says how many places lie under others in a drawing, and names the first. It returns "" if none does.
func findOverlap(rows []*hallRow) string {
	const (
		ofTwoSections = 0.75 // steps; places that are closer overlap
		ofOneSection  = 0.5  // less, since the inner rows of a curve are tight
	)
	type spot struct {
		row  *hallRow
		seat *seat
	}

	// squares is a grid of one step, so a place is compared only with those in the nine squares around it. Overlapping
	// places are not entered, which keeps the list of each square short.
	step, squares := stepOf(rows), make(map[point][]spot)
	squareOf := func(p point) point { return point{math.Floor(p.X / step), math.Floor(p.Y / step)} }
	under := func(above spot) (spot, bool) {
		for i := range 9 {
			for _, other := range squares[squareOf(above.seat.position).plus(point{float64(i%3 - 1), float64(i/3 - 1)})] {
				reach := ofTwoSections
				if other.row.section == above.row.section {
					reach = ofOneSection
				}
				if above.seat.position.distanceTo(other.seat.position) < reach*step {
					return other, true
				}
			}
		}
		return spot{}, false
	}

	var all, covered int
	var example string
	for _, r := range rows {
		all += len(r.seats)
		for i := range r.seats {
			above := spot{r, &r.seats[i]}
			other, covers := under(above)
			if !covers {
				square := squareOf(above.seat.position)
				squares[square] = append(squares[square], above)
				continue
			}

			covered++
			if covered == 1 {
				example = fmt.Sprintf("%s/%s under %s/%s", other.row, other.seat.label, r, above.seat.label)
			}
		}
	}

	if covered == 0 {
		return ""
	}
	return fmt.Sprintf("seats overlap (%d of %d are hidden by others, such as %s)", covered, all, example)
}
