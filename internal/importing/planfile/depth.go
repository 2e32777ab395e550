package planfile

import (
	"cmp"
	"math"
	"slices"
)

// frontFirst sorts rows so that each comes after those between it and focus. Numbers or letters that do so decide.
// Otherwise the first rows of all stands come first, then the second ones.
func frontFirst(rows []*hallRow, focus point) {
	ahead := rowsAhead(rows, focus)
	isMisnamed := func(r *hallRow) bool {
		return slices.ContainsFunc(ahead[r], func(other *hallRow) bool { return other.number() > r.number() })
	}
	if !slices.ContainsFunc(rows, isMisnamed) && sortByName(rows) {
		return
	}

	depths := make(map[*hallRow]int)
	var depthOf func(*hallRow) int
	depthOf = func(r *hallRow) int {
		if depths[r] == 0 {
			depths[r] = 1 // rows that cross may be ahead of each other in a circle
			slices.SortFunc(ahead[r], compareNames)
			for _, other := range ahead[r] {
				depths[r] = max(depths[r], depthOf(other)+1)
			}
		}
		return depths[r]
	}
	slices.SortFunc(rows, compareNames)
	slices.SortStableFunc(rows, func(a, b *hallRow) int { return depthOf(a) - depthOf(b) })
}

const (
	// rays is how many lines of sight leave the focus. A quarter turn maps them on each other.
	rays     = 720
	rayAngle = 2 * math.Pi / rays
	// mostCrossings bounds the work for one section, for each of its seats. Only a scribble has more.
	mostCrossings = 32
)

// crossing is where a line of sight meets a row.
type crossing struct {
	ray      int
	distance float64
	row      *hallRow
}

// rowsAhead returns for each row those that are next before it on more lines of sight than behind it. From outside a
// horseshoe, a few lines meet the tips of the outer rows first.
func rowsAhead(rows []*hallRow, focus point) map[*hallRow][]*hallRow {
	var all []crossing
	room := 4 * rays
	for _, r := range rows {
		room += mostCrossings * len(r.seats)
		all = r.appendCrossings(all, focus, room)
	}
	slices.SortStableFunc(all, func(a, b crossing) int { return cmp.Or(a.ray-b.ray, cmp.Compare(a.distance, b.distance)) })

	type pair struct{ near, far *hallRow }
	lines := make(map[pair]int)
	for i, c := range all[1:] {
		if before := all[i]; before.ray == c.ray {
			lines[pair{before.row, c.row}]++
		}
	}

	ahead := make(map[*hallRow][]*hallRow)
	for p, count := range lines {
		if count > lines[pair{p.far, p.near}] {
			ahead[p.far] = append(ahead[p.far], p.near)
		}
	}
	return ahead
}

// appendCrossings appends at least one crossing, and more while the list is shorter than room.
func (r *hallRow) appendCrossings(all []crossing, focus point, room int) []crossing {
	before := len(all)
	for i, s := range r.seats[1:] {
		a, b := r.seats[i].position.minus(focus), s.position.minus(focus)
		from, angle := math.Atan2(a.Y, a.X)/rayAngle, a.angleTo(b)/rayAngle
		if math.Abs(angle) < tiny {
			continue
		}
		for ray := math.Ceil(min(from, from+angle) - tiny); ray <= max(from, from+angle)+tiny && len(all) < room; ray++ {
			sin, cos := math.Sincos(ray * rayAngle)
			all = append(all, crossing{(int(ray) + 2*rays) % rays, rounded(a.cross(b) / point{cos, sin}.cross(b.minus(a))), r})
		}
	}

	if len(all) == before {
		at := r.nearest(focus).minus(focus)
		ray := int(math.Round(math.Atan2(at.Y, at.X) / rayAngle))
		all = append(all, crossing{(ray + rays) % rays, rounded(math.Hypot(at.X, at.Y)), r})
	}
	return all
}
