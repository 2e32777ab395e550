package seating

import (
	"cmp"
	"iter"
	"math"
	"slices"
)

// zoneFor returns the zone of a category if it has enough free places for a party, or else nil.
func (h *Hall) zoneFor(category string, size int) *zone {
	at, found := h.plan.findCategory(category)
	if !found || size < 1 || size > MaxParty || size > int(h.free[at]) {
		return nil
	}
	return &h.plan.zones[at]
}

// HasGap reports whether a party of 1 to MaxParty can sit together in a category.
func (h *Hall) HasGap(category string, size int) bool {
	z := h.zoneFor(category, size)
	return z != nil && h.root(z).meets(atLeast(size))
}

// Best returns the best free places for a party of 1 to MaxParty, or nil. It does not take them.
//
// A gap is a run of adjacent free seats. Gaps are ordered by rank, then by row, then by the distance of their nearest
// place from the row's middle. The party gets the first gap that it fills or in which it leaves at least two places,
// because single places are hard to sell. Failing that, it gets the first that is large enough. Failing that, and with
// apart, it gets the largest gaps. It sits at that end of a gap which is nearer the middle. Ties go to the left.
func (h *Hall) Best(category string, size int, apart bool) []Place {
	z := h.zoneFor(category, size)
	if z == nil {
		return nil
	}
	if !apart && !h.root(z).meets(atLeast(size)) {
		return nil
	}

	party := make([]Place, 0, size)
	for g := range h.gapsFor(z, size) {
		party = z.seat(party, g, min(g.size, size-len(party)))
		if len(party) == size {
			break
		}
	}
	return party
}

// gapsFor returns the gaps in the order in which they suit a party of size. For a party of 4, those are the gaps of 4
// or at least 6 seats, then those of 5, which leave a single seat, and then the smaller ones, largest first.
func (h *Hall) gapsFor(z *zone, size int) iter.Seq[gap] {
	return h.gapsBy(z, exactly(size).or(atLeast(size+2)), size+1)
}

// gapsBy yields the gaps of the preferred sizes, followed by those of the sizes then, then-1, and so on down to 1.
// Within each of these groups, the best gap comes first.
func (h *Hall) gapsBy(z *zone, preferred sizes, then int) iter.Seq[gap] {
	return func(yield func(gap) bool) {
		goesOn := h.visit(z, preferred, yield)
		for size := then; goesOn && size > 0; size-- {
			goesOn = h.visit(z, exactly(size), yield)
		}
	}
}

// BestInstead is Best for a party whose hold changes its size. The held places count as free. A party that shrinks
// always gets places. If it confirms the hold, these are among the held ones.
func (h *Hall) BestInstead(held []Place, category string, size int, apart, confirms bool) []Place {
	// vacate runs now, and Take restores the held seats on return.
	defer h.Take(h.vacate(held)...)
	best := h.Best(category, size, apart)

	isOther := func(p Place) bool { return !slices.Contains(held, p) }
	movesConfirmed := confirms && slices.ContainsFunc(best, isOther)
	isUnfit := best == nil || movesConfirmed
	if isUnfit && size < len(held) {
		return held[:size]
	}
	return best
}

// Added returns extra seats, as many as more, for a party that has booked own: next to those if possible, or else the
// best available. It returns nil if there are none.
func (h *Hall) Added(own []Place, category string, more int, apart bool) []Place {
	if added := h.Beside(own, more); added != nil {
		return added
	}
	return h.Best(category, more, apart)
}

// visit yields the gaps of the wanted sizes, best first. It returns false if yield has stopped it.
func (h *Hall) visit(z *zone, wanted sizes, yield func(gap) bool) bool {
	for from := 0; ; {
		leftmost := h.firstGap(z, from, len(z.slots), wanted)
		if !leftmost.exists() {
			return true
		}

		// This is the best row that is left. Go outwards from its middle.
		row := z.stripOf(leftmost.first)
		left, right := h.lastGap(z, leftmost.first, row.right, wanted), h.firstGap(z, row.right, row.end, wanted)
		for left.exists() || right.exists() {
			nearer := left
			if z.distance(right) < z.distance(left) {
				nearer = right
			}

			switch {
			case !yield(nearer):
				return false
			case nearer == left:
				left = h.lastGap(z, leftmost.first, left.first, wanted)
			default:
				right = h.firstGap(z, right.first+1, row.end, wanted)
			}
		}
		from = row.end
	}
}

// distance returns how far a gap is from the middle of its row. For the zero gap it returns the maximum, so that any
// real gap is nearer.
func (z *zone) distance(g gap) int32 {
	if !g.exists() {
		return math.MaxInt32
	}
	return max(z.slots[g.first].offset, -z.slots[g.last()].offset, 0)
}

// seat appends count places from that end of a gap which is nearer the middle.
func (z *zone) seat(party []Place, g gap, count int) []Place {
	first := g.first
	if z.fromMiddle(g.last()) < z.fromMiddle(g.first) {
		first += g.size - count
	}
	for _, slot := range z.slots[first : first+count] {
		party = append(party, slot.place)
	}
	return party
}

// Beside returns more free places that extend a party's own ones, or nil if there are too few. The party
// grows place by place, each time to the neighbour nearest the middle of its row, and only in the category
// of its first place. The result goes from left to right. Beside does not take it.
func (h *Hall) Beside(own []Place, more int) []Place {
	if len(own) == 0 || more < 1 {
		return nil
	}

	z, _ := h.plan.locate(own[0])
	var party, candidates []int
	for _, place := range own {
		if other, slot := h.plan.locate(place); other == z {
			party = append(party, slot)
		}
	}
	for _, slot := range party {
		candidates = h.appendFreeNeighbours(candidates, z, slot)
	}

	had := len(party)
	for len(party) < had+more {
		if len(candidates) == 0 {
			return nil
		}
		next := slices.MinFunc(candidates, func(a, b int) int {
			return cmp.Or(cmp.Compare(z.fromMiddle(a), z.fromMiddle(b)), a-b)
		})
		candidates = slices.DeleteFunc(candidates, func(slot int) bool { return slot == next })
		if !slices.Contains(party, next) {
			party = append(party, next)
			candidates = h.appendFreeNeighbours(candidates, z, next)
		}
	}

	slices.Sort(party[had:])
	added := make([]Place, more)
	for i, slot := range party[had:] {
		added[i] = z.slots[slot].place
	}
	return added
}

func (h *Hall) appendFreeNeighbours(dst []int, z *zone, slot int) []int {
	for _, neighbour := range [...]int{slot - 1, slot + 1} {
		if z.joins(max(slot, neighbour)) && h.freeBits(z, neighbour/wordBits)&bitOf(neighbour) != 0 {
			dst = append(dst, neighbour)
		}
	}
	return dst
}
