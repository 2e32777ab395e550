package planfile

import (
	"cmp"
	"math"
	"slices"
)

// point is a position in a drawing. y grows downwards.
type point struct {
	X float64 `json:"x"`
	Y float64 `json:"y"`
}

func (p point) plus(q point) point { return point{p.X + q.X, p.Y + q.Y} }

func (p point) minus(q point) point { return point{p.X - q.X, p.Y - q.Y} }

func (p point) times(factor float64) point { return point{p.X * factor, p.Y * factor} }

func (p point) dot(q point) float64 { return p.X*q.X + p.Y*q.Y }

func (p point) cross(q point) float64 { return p.X*q.Y - p.Y*q.X }

// angleTo returns how far q is turned clockwise from p, from -π to π.
func (p point) angleTo(q point) float64 { return math.Atan2(p.cross(q), p.dot(q)) }

// unit returns p scaled to the length 1, or zero if p is zero.
func (p point) unit() point { return p.times(1 / cmp.Or(math.Hypot(p.X, p.Y), 1)) }

// tiny is larger than floating-point errors, and smaller than anything that is drawn.
const tiny = 1e-6

// rounded returns length in whole units of tiny, so that comparisons ignore floating-point errors.
func rounded(length float64) float64 { return math.Round(length / tiny) }

func (p point) distanceTo(q point) float64 { return math.Hypot(p.X-q.X, p.Y-q.Y) }

// isAboveOrBelow reports whether the line from p to q is more vertical than horizontal.
func (p point) isAboveOrBelow(q point) bool { return math.Abs(p.Y-q.Y) > math.Abs(p.X-q.X) }

func leftFirst(p, q point) int { return cmp.Or(cmp.Compare(p.X, q.X), cmp.Compare(p.Y, q.Y)) }

func topFirst(p, q point) int { return cmp.Or(cmp.Compare(p.Y, q.Y), cmp.Compare(p.X, q.X)) }

// median returns the lower median, or zero without values.
func median[T cmp.Ordered](values []T) (middle T) {
	if len(values) == 0 {
		return middle
	}
	return slices.Sorted(slices.Values(values))[(len(values)-1)/2]
}

// measure takes the order of each row's seats, and its aisles, from their positions. A step is the distance between two
// adjacent seats, and the usual step is the median.
func measure(rows []*hallRow) {
	const (
		aisleWidth  = 1.5 // a step above this multiple of the usual step is an aisle
		widestSeats = 3   // a row's usual step above this multiple of its section's is not trusted
		fewSteps    = 3   // with so few steps, most may be aisles, so the shortest is taken as usual
	)

	steps, ofSection := make([][]float64, len(rows)), make(map[string][]float64)
	for i, r := range rows {
		r.seats = lineUp(r.seats)
		for at, s := range r.seats[1:] {
			steps[i] = append(steps[i], s.position.distanceTo(r.seats[at].position))
		}
		ofSection[r.section] = append(ofSection[r.section], steps[i]...)
	}
	usualIn := make(map[string]float64)
	for name, all := range ofSection {
		usualIn[name] = median(all)
	}

	for i, r := range rows {
		usual, around := median(steps[i]), usualIn[r.section]
		if usual == 0 { // the places of a range have one position
			continue
		}
		if len(steps[i]) <= fewSteps {
			usual = cmp.Or(slices.Min(steps[i]), usual)
		}
		if hasNoMeasure := len(steps[i]) == 1 || usual > widestSeats*around; hasNoMeasure && around > 0 {
			usual = around
		}
		for at, step := range steps[i] {
			r.seats[at+1].aisle = step > aisleWidth*usual+tiny
		}
	}
}

func sortFromLeft(seats []seat) {
	slices.SortStableFunc(seats, func(a, b seat) int { return cmp.Compare(a.position.X, b.position.X) })
}

// lineUp returns seats in their order along a row of any shape, from its left or upper end.
func lineUp(seats []seat) []seat {
	if !slices.ContainsFunc(seats, func(s seat) bool { return s.position.Y != seats[0].position.Y }) {
		sortFromLeft(seats)
		return seats
	}

	beside, ends := chain(seats)
	slices.SortFunc(ends, func(a, b int) int { return leftFirst(seats[a].position, seats[b].position) })
	at := ends[0]
	if near, far := seats[at].position, seats[ends[1]].position; near.isAboveOrBelow(far) && far.Y < near.Y {
		at = ends[1]
	}

	lined, isLined := make([]seat, 0, len(seats)), make([]bool, len(seats))
	for !isLined[at] {
		lined, isLined[at] = append(lined, seats[at]), true
		for _, next := range beside[at] {
			if !isLined[next] {
				at = next
			}
		}
	}
	return lined
}

// chain links seats into one path along their row, which may be curved. It returns the indexes of each seat's
// neighbours, and of the two seats at the ends.
//
// Each seat begins as a chain of its own. The shortest links then join the ends of different chains, until one chain is
// left. The links are computed again whenever the number of chains has halved. That is because shortLinks compares only
// ends that are close in its sort orders: at the corner of an L-shaped row, it may find the right neighbour only after
// the other seats of that side have stopped being ends.
func chain(seats []seat) (beside [][]int, ends []int) {
	beside, ends = make([][]int, len(seats)), make([]int, len(seats))
	for i := range ends {
		ends[i] = i
	}
	otherEnd := slices.Clone(ends)
	isInside := func(at int) bool { return len(beside[at]) == 2 }

	for chains := len(seats); chains > 1; ends = slices.DeleteFunc(ends, isInside) {
		half := chains / 2
		for _, l := range shortLinks(seats, ends) {
			a, b := int(l.a), int(l.b)
			if farA, farB := otherEnd[a], otherEnd[b]; chains > half && !isInside(a) && !isInside(b) && farA != b {
				beside[a], beside[b] = append(beside[a], b), append(beside[b], a)
				otherEnd[farA], otherEnd[farB] = farB, farA
				chains--
			}
		}
	}
	return beside, ends
}

// link is a pair of seats, by their indexes.
type link struct {
	a, b   int32
	length float64
}

// shortLinks returns the pairs of ends that may be neighbours, the nearest first. Most neighbours are close together
// when the ends are sorted by x or by y, so each end is paired with only a few others in these two orders.
func shortLinks(seats []seat, ends []int) []link {
	const (
		reach  = 6
		listed = 0.95 // favours the order of the file, so that a round table opens after its last seat
	)

	links := make([]link, 0, 2*reach*len(ends))
	for _, order := range []func(p, q point) int{leftFirst, topFirst} {
		slices.SortFunc(ends, func(a, b int) int { return cmp.Or(order(seats[a].position, seats[b].position), a-b) })
		for i, a := range ends {
			for _, b := range ends[max(i-reach, 0):i] {
				length := seats[a].position.distanceTo(seats[b].position)
				if a == b+1 || b == a+1 {
					length *= listed
				}
				links = append(links, link{int32(min(a, b)), int32(max(a, b)), rounded(length)})
			}
		}
	}

	// The places of a range have one position, and keep the order of the file.
	slices.SortFunc(links, func(l, m link) int {
		return cmp.Or(cmp.Compare(l.length, m.length), cmp.Compare(l.b-l.a, m.b-m.a), cmp.Compare(l.a, m.a))
	})
	return links
}
