package seating

import "slices"

// Equal reports whether two plans are the same, including everything that Compile derives from their lines.
func (p *Plan) Equal(other *Plan) bool {
	return p.labels == other.labels &&
		slices.Equal(p.places, other.places) &&
		slices.Equal(p.lines, other.lines) &&
		slices.EqualFunc(p.rows, other.rows, equalRows) &&
		slices.Equal(p.rowsByName, other.rowsByName) &&
		slices.Equal(p.bySection, other.bySection) &&
		slices.Equal(p.categories, other.categories) &&
		slices.EqualFunc(p.zones, other.zones, equalZones) &&
		p.empty.Equal(other.empty)
}

func equalRows(a, b Row) bool {
	return a.Section == b.Section && a.Name == b.Name && a.turn == b.turn &&
		slices.Equal(a.Places, b.Places) &&
		slices.Equal(a.byLabel, b.byLabel)
}

func equalZones(a, b zone) bool {
	return a.category == b.category && a.firstWord == b.firstWord &&
		slices.Equal(a.slots, b.slots) &&
		slices.Equal(a.strips, b.strips) &&
		slices.Equal(a.joined, b.joined) &&
		slices.Equal(a.seams, b.seams) &&
		slices.Equal(a.blocks, b.blocks) &&
		slices.Equal(a.levels, b.levels)
}
