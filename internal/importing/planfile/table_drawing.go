package planfile

import (
	"cmp"
	"math"

	"dems"
)

const noPointsWarning = "there is no drawing: it needs one line for each seat, with its own x and y"

// drawTable creates the plan's drawing from the table's x and y, once the plan has its rows. A seat map also works
// without a drawing, so one in which customers could not select every place is left out.
func (b *builder) drawTable() {
	if !b.hasPoints() {
		b.warn(noPointsWarning)
		return
	}
	if overlap := findOverlap(b.rows); overlap != "" {
		b.warn("there is no drawing, since %s; measure x and y from one point for the whole hall, and in one unit", overlap)
		return
	}

	s, origin := scaleFor(b.rows), point{}
	least, most := bounds(b.rows)
	if !s.holds(least, most) { // a survey may measure from far away, or in a tiny unit
		s, origin = scale(2*leastStep/stepOf(b.rows)), least
	}
	if !s.holds(least.minus(origin), most.minus(origin)) {
		b.warn("there is no drawing, since some seats are too far from the others: x goes from %g to %g, and y "+
			"from %g to %g",
			least.X, most.X, least.Y, most.Y)
		return
	}

	drawing := &dems.Drawing{Positions: s.positions(b.rows, origin), Categories: make(map[string]dems.CategoryStyle)}
	drawing.Shapes = b.frontSign(s, origin)
	for key, text := range b.spellings {
		name := b.categories[categoryKey(text)]
		if key.of == category && name != text && !likeUUID.MatchString(name) {
			drawing.Categories[name] = dems.CategoryStyle{Label: shownText(text)}
		}
	}
	b.admit(drawing)
}

// frontSign returns a "Front" label for the drawing, like the one on a seat map without a drawing. The label goes
// beside the seats, on the side that --front specifies. The default is the top, because builder.face has already
// rejected a table that faces another way and lacks the flag.
//
// It returns nil in three cases:
//   - There is a single row and no --front, so the side is unknown.
//   - The front is in the middle of the hall, where the label could cover seats.
//   - The label would be beyond dems.MaxCoordinate.
func (b *builder) frontSign(s scale, origin point) []dems.Shape {
	const distance = 2 // steps from the places

	direction := fronts[cmp.Or(b.options.front, "top")]
	if isUnknown := b.options.front == "" && len(b.rows) == 1; isUnknown || direction == (point{}) {
		return nil
	}

	least, most := bounds(b.rows)
	step, half := stepOf(b.rows), most.minus(least).times(0.5)
	at := least.plus(half).plus(direction.times(math.Abs(half.dot(direction)) + distance*step)).minus(origin)
	if !s.holds(at, at) {
		return nil
	}
	return []dems.Shape{{Kind: "text", Text: "Front", At: s.point(at), Height: s.length(step), Rotation: int32(90 * direction.X)}}
}

// holds reports whether a drawing can have all points between two corners.
func (s scale) holds(least, most point) bool {
	return math.Max(max(-least.X, -least.Y), max(most.X, most.Y))*float64(s) <= dems.MaxCoordinate
}
