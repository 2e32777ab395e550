package seating

import (
	"cmp"
	"math"
	"slices"
)

// These constants limit the search for a party that fits into no single gap, so that its cost does not grow with the
// hall. In a large hall, the search can therefore overlook adjacent rows that have only a few free seats each.
const (
	triedGroups   = 128 // in all the divisions that are compared
	reachedPlaces = 32  // to either side of a division's first gap
	skippedRows   = 2   // in front of a division, and behind it
)

// A division is a way to split a party that fits into no single gap. One group of the party sits in each of its runs.
type division struct {
	runs     [][]Place
	places   int // of all runs
	skips    int // how often the search skipped rows; 0 if they are adjacent in one section
	sideways int // the sum of the sideways distances from the first run to the others
}

func (d *division) add(run []Place) { d.runs, d.places = append(d.runs, run), d.places+len(run) }

// alone returns how many guests of a party of size have no neighbour from the party. A guest is alone in a run of one
// seat, or if there are too few guests for two in each run: 5 guests in 3 runs leave one alone.
func (d *division) alone(size int) (singles int) {
	for _, run := range d.runs {
		if len(run) == 1 {
			singles++
		}
	}
	return max(singles, 2*len(d.runs)-size)
}

// compare puts the better division of a party first: in neighbouring rows, with fewer alone, in fewer groups, closer.
func (d *division) compare(other *division, size int) int {
	return cmp.Or(
		min(d.skips, 1)-min(other.skips, 1), d.alone(size)-other.alone(size), len(d.runs)-len(other.runs),
		d.skips-other.skips, d.sideways-other.sideways,
	)
}

// seat returns the places of a party. Its groups are as equal as the runs allow, and sit towards each other.
func (d *division) seat(p *Plan, size int) []Place {
	shares := make([]int, len(d.runs))
	for at, left := 0, size; left > 0; at = (at + 1) % len(shares) {
		if shares[at] < len(d.runs[at]) {
			shares[at]++
			left--
		}
	}

	last := p.extentOf(d.runs[len(d.runs)-1])
	first := p.partOf(d.runs[0], shares[0], min(max(0, last.left), last.right), margin)
	party := append(make([]Place, 0, size), first...)
	for at := 1; at < len(shares); at++ {
		party = append(party, p.partOf(d.runs[at], shares[at], p.extentOf(first).middle(), margin)...)
	}
	return party
}

// divide returns the places of a party that is larger than any gap. z must have at least size free seats.
func (u Usher) divide(z *zone, size int) []Place {
	h, p := u.Hall, u.Hall.plan

	// The largest gaps make the fewest groups and leave the fewest alone, but they may be anywhere.
	var ideal division
	for g := range h.gapsBy(z, sizes{}, size-1) {
		ideal.add(p.runOf(z, g))
		if ideal.places >= size {
			break
		}
	}
	best := ideal
	// ideal is the fallback. Its gaps are assumed to be far apart, so any division in adjacent rows beats it.
	best.skips = math.MaxInt32

	// To have as few groups as ideal, a division needs a gap of at least the average group size: 10 guests in 3 groups
	// need a gap of 4. Such gaps are tried first as starting points.
	share, tried := (size+len(ideal.runs)-1)/len(ideal.runs), 0
	around := vicinity{hall: h, zone: z, wanted: atLeast(1), bySize: true, reach: reachedPlaces}
	var next division
	for g := range h.gapsBy(z, atLeast(share), share-1) {
		next.gather(&around, p.runOf(z, g), size)
		tried += len(next.runs)
		if next.places >= size && next.compare(&best, size) < 0 {
			best, next = next, division{}
		}

		if tried >= triedGroups || best.compare(&ideal, size) == 0 {
			break
		}
	}
	return best.seat(p, size)
}

// gather resets d to the gap first, and adds nearby gaps until it has size seats. Each step takes the largest gap in
// the rows used so far or next to them, or the nearest one if several are large enough. If the nearby gaps run out, d
// is left with too few seats.
func (d *division) gather(around *vicinity, first []Place, size int) {
	*d = division{runs: d.runs[:0]}
	around.begin(first)
	taken := around.take(slices.IndexFunc(around.gaps, func(n nearby) bool { return n.run[0] == first[0] }))
	d.add(first)

	for front, back := 0, 0; d.places < size; {
		if taken.behind == front {
			front--
			around.look(front)
		}
		if taken.behind == back {
			back++
			around.look(back)
		}
		for ; len(around.gaps) == 0; d.skips++ {
			if d.skips == skippedRows {
				return
			}
			front, back = front-1, back+1
			around.look(front)
			around.look(back)
		}

		taken = around.take(around.largest(max(size-d.places, 2)))
		d.add(taken.run)
		d.sideways += taken.sideways
	}
}
