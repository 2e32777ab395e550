package planfile

import (
	"cmp"
	"math"
	"slices"
)

// frontFirst sorts rows so that each comes after those between it and focus. If the rows' numbers or letters give such
// an order, it is used. Otherwise the rows are sorted by depth: first all that have no row ahead of them, on any side
// of focus, then those directly behind these, and so on.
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
			depths[r] = 1 // ends the recursion, because rows that cross can form a cycle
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
	// rays is how many evenly spaced lines of sight leave the focus. It is a multiple of four, so that rotating a
	// drawing by 90 degrees does not change the result.
	rays     = 720
	rayAngle = 2 * math.Pi / rays
	// mostCrossings limits the crossings per seat, and so the work for a section. No realistic hall has more.
	mostCrossings = 32
)

// crossing is where a line of sight meets a row.
type crossing struct {
	ray      int
	distance float64
	row      *hallRow
}

// rowsAhead returns, for each row, the rows that are directly ahead of it as seen from focus. It casts rays from focus,
// and sorts the rows that each ray crosses by distance. Row A is ahead of row B if more rays cross A directly before B
// than the reverse. A majority decides because, from outside a horseshoe, a few rays meet the tips of the outer rows
// first.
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

// appendCrossings appends the points at which rays from focus cross r, while all is shorter than room. If that adds
// none, as for a single seat, it appends the seat that is nearest to focus, on the nearest ray.
func (r *hallRow) appendCrossings(all []crossing, focus point, room int) []crossing {
	before := len(all)
	for i, s := range r.seats[1:] {
		a, b := r.seats[i].position.minus(focus), s.position.minus(focus)
		from, angle := math.Atan2(a.Y, a.X)/rayAngle, a.angleTo(b)/rayAngle
		if math.Abs(angle) < tiny {
			continue
		}
		for ray := math.Ceil(min(from, from+angle) - tiny); ray <= max(from, from+angle)+tiny && len(all) < room; ray++ {
			// A ray with the direction d meets the line through a and b at the distance (a × b) / (d × (b - a)).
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
