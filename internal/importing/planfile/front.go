package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"dems/internal/importing/sheet"
)

// A drawing may have its stage on any side. So the order of rows, and their left and right, follow from a focus: the
// point that the guests of a section look at. Nothing here depends on the axes of the drawing.

// fronts has the direction of the focus for each value of FlagFront.
var fronts = map[string]point{"top": {0, -1}, "bottom": {0, 1}, "left": {-1, 0}, "right": {1, 0}, "middle": {}}

// alike is the cosine of the largest angle between directions that count as one.
const alike = 0.75

// face sorts the rows of each section from the front, and their seats from the guests' left. If it cannot tell where
// the front is, it adds a problem that asks for --front, and reports false.
func (b *builder) face(drawn signs) bool {
	foci, unclear := b.findFoci(drawn)
	if unclear != nil && len(b.rows) > 1 {
		b.askForFront(unclear, drawn)
		return false
	}
	if unclear != nil {
		b.note("the front cannot be determined from a single row, so its seats keep the order of the file; use "+
			"--%s to specify where it is", FlagFront)
	}

	b.sortSections(func(rows []*hallRow) {
		focus, isKnown := foci[rows[0].section]
		for _, r := range rows {
			// Start with the direction that the file has, which remains if the focus does not decide.
			if r.seats[0].listed > r.seats[len(r.seats)-1].listed {
				r.reverse()
			}
			if isKnown && r.sweep(focus) > tiny {
				r.reverse()
			}
		}
		if isKnown {
			frontFirst(rows, focus)
		}
	})
	return true
}

// findFoci takes the focus of each section from --front, else from the stage, else from the names of its rows, else
// from the other sections. unclear is a row of the first section without a focus, or nil.
func (b *builder) findFoci(drawn signs) (foci map[string]point, unclear *hallRow) {
	sections, named := b.sections(), make(map[string]point)
	var directions []point
	for _, name := range slices.Sorted(maps.Keys(sections)) {
		direction, found := frontByNames(sections[name])
		mayBeMirrored := b.isTable() && direction.dot(fronts["top"]) < alike // a table's y may grow upwards
		if found && !mayBeMirrored && drawn.behind(sections[name], direction) == nil {
			named[name], directions = direction, append(directions, direction)
		}
	}
	common, isCommon := agree(directions)
	all := slices.Concat(slices.Collect(maps.Values(drawn.stages))...)
	middle := beyond(b.rows, point{})
	flagged, shared := beyond(b.rows, fronts[b.options.front]), beyond(b.rows, common)

	foci = make(map[string]point)
	for name, rows := range sections {
		switch direction, isNamed := named[name]; {
		case b.options.front != "":
			foci[name] = flagged
		case len(drawn.stages[name]) == 1:
			foci[name] = drawn.stages[name][0]
		case len(all) == 1:
			foci[name] = all[0]
		case isNamed:
			foci[name] = beyond(rows, direction)
			b.note("the positions do not indicate a single stage, so row 1 or A is taken as the front; if that is "+
				"wrong, pass --%s", FlagFront)
		case isCommon && lieAcross(rows, common) && beyond(rows, point{}).minus(middle).dot(common) <= 0:
			foci[name] = shared // the section is behind the others, so it faces the same way
		}
	}

	for _, r := range b.rows {
		if _, found := foci[r.section]; !found {
			return foci, r
		}
	}
	return foci, nil
}

func (b *builder) isTable() bool { return b.texts.Format != sheet.JSON }

func (b *builder) askForFront(unclear *hallRow, drawn signs) {
	fix := &sheet.Flag{Name: FlagFront, Value: "top", Why: "only an example: specify the side of the drawing that " +
		"the audience faces"}
	if !lieAcross(b.rows, fronts["top"]) {
		fix.Value = "middle"
	}
	rows, doubt := b.sections()[unclear.section], ""
	if named, found := frontByNames(rows); found {
		if texts := drawn.behind(rows, named); texts != nil {
			doubt = fmt.Sprintf(", since %s stands behind the first row", sheet.Excerpt(texts[0]))
			if len(texts) == len(drawn.mentions) {
				named = named.times(-1)
			}
		}
		for side, direction := range fronts {
			if named.dot(direction) >= alike && lieAcross(b.rows, direction) {
				fix.Value = side
			}
		}
	}

	unknown, otherWay := "the front", "draw one shape with the text Stage"
	if unclear.section != "" {
		unknown += " of " + sheet.Excerpt(unclear.section)
	}
	if b.isTable() {
		otherWay = "ignore the column " + sheet.Excerpt(b.texts.Headings[b.down]) + " if it grows upwards"
	}
	var answers []sheet.Flag
	for _, side := range []string{"top", "bottom", "left", "right", "middle"} {
		answers = append(answers, sheet.Flag{Name: FlagFront, Value: side, Why: "the audience faces the " + side + " of the drawing"})
	}
	b.Problems.Headers = append(b.Problems.Headers, &sheet.Problem{Location: unclear.seats[0].line.Location, Fix: fix, Answers: answers,
		Cause: fmt.Sprintf("the positions do not show where %s is%s: %s, or pass --%s with top, bottom, left, "+
			"right or middle",
			unknown, doubt, otherWay, FlagFront)})
}

// frontByNames returns the direction from row B to row A, if most rows have such names and all agree on it.
func frontByNames(rows []*hallRow) (point, bool) {
	sorted := slices.SortedFunc(slices.Values(rows), compareNames)
	var directions []point
	telling := make(map[*hallRow]bool)
	for i, r := range sorted[1:] {
		before := sorted[i]
		if before.row == "" || stepBetween(before.row, r.row) == 0 {
			continue
		}

		// Measure from the nearest seat of the previous row back to the nearest seat of r. That compares rows of
		// different lengths where both have seats.
		ahead := before.nearest(r.middle())
		step, along := ahead.minus(r.nearest(ahead)).unit(), r.chord()
		if isBeside := math.Abs(step.dot(along)) > 0.95; !isBeside {
			directions = append(directions, step.minus(along.times(step.dot(along))).unit())
			telling[before], telling[r] = true, true
		}
	}

	direction, agreed := agree(directions)
	return direction, agreed && 2*len(telling) > len(rows) && lieAcross(rows, direction)
}

func compareNames(a, b *hallRow) int { return cmp.Or(len(a.row)-len(b.row), cmp.Compare(a.row, b.row)) }

// agree returns the mean of directions. agreed is true if there is at least one, and all are close to the mean; see
// alike.
func agree(directions []point) (mean point, agreed bool) {
	for _, d := range directions {
		mean = mean.plus(d)
	}
	mean = mean.unit()
	return mean, directions != nil && !slices.ContainsFunc(directions, func(d point) bool { return d.dot(mean) < alike })
}

// lieAcross reports whether no row runs along direction, so that all of them could face that way.
func lieAcross(rows []*hallRow, direction point) bool {
	return !slices.ContainsFunc(rows, func(r *hallRow) bool { return math.Abs(r.chord().dot(direction)) > alike })
}

// beyond returns a point outside rows, in direction from their centre. If direction is zero, it returns the centre.
func beyond(rows []*hallRow, direction point) point {
	least, most := bounds(rows)
	return least.plus(most).times(0.5).plus(direction.times(least.distanceTo(most)))
}

// bounds returns the upper left and the lower right corner of rows.
func bounds(rows []*hallRow) (least, most point) {
	least, most = rows[0].seats[0].position, rows[0].seats[0].position
	for _, r := range rows {
		for _, s := range r.seats {
			least = point{min(least.X, s.position.X), min(least.Y, s.position.Y)}
			most = point{max(most.X, s.position.X), max(most.Y, s.position.Y)}
		}
	}
	return least, most
}

// chord returns the direction from the first seat to the last.
func (r *hallRow) chord() point {
	return r.seats[len(r.seats)-1].position.minus(r.seats[0].position).unit()
}

// middle returns the position of the middle seat, or the point between the two.
func (r *hallRow) middle() point {
	return r.seats[(len(r.seats)-1)/2].position.plus(r.seats[len(r.seats)/2].position).times(0.5)
}

func (r *hallRow) nearest(to point) point {
	return slices.MinFunc(r.seats, func(a, b seat) int {
		return cmp.Or(cmp.Compare(rounded(a.position.distanceTo(to)), rounded(b.position.distanceTo(to))), a.listed-b.listed)
	}).position
}

// sweep returns the angle that the row covers around focus. It is negative if the row begins at its guests' left.
func (r *hallRow) sweep(focus point) (angle float64) {
	for i, s := range r.seats[1:] {
		angle += r.seats[i].position.minus(focus).angleTo(s.position.minus(focus))
	}
	return angle
}

// reverse reverses the seats. A seat records the aisle on its left, so each aisle moves to the seat on its other side.
func (r *hallRow) reverse() {
	slices.Reverse(r.seats)
	for i := len(r.seats) - 1; i > 0; i-- {
		r.seats[i].aisle = r.seats[i-1].aisle
	}
}
