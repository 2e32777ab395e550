package seating

import (
	"iter"
	"math/bits"
)

// A gap is a run of free neighbours of one category that cannot be extended. Each zone has a tree that finds gaps by
// their size. A leaf covers one word of 64 slots, and holds the set of sizes of the gaps that start in it. Any other
// node holds the union of its children's sets.
//
// A search can therefore skip every subtree without a suitable gap. For example, if three leaves hold {1, 2}, {1} and
// {2, 6}, their parent holds {1, 2, 6}. A search for at least 4 seats reads only the third word, and one for at least 7
// reads none.
const (
	fanOut = 8
	// longGap stands for this size and all larger ones. Taking or freeing a seat therefore affects only the leaves
	// nearby.
	longGap = 127
	// boundary is a marker in a set of sizes; no gap has the size 0. A leaf has it unless a gap runs through its whole
	// word, which lets a search skip to the end of a long gap.
	boundary = 0
	// none is the result of a search that finds nothing.
	none = -1
)

// sizes is a set of the numbers from 0 to longGap.
type sizes struct{ low, high uint64 }

func exactly(size int) sizes {
	if size < wordBits {
		return sizes{low: bitOf(size)}
	}
	return sizes{high: bitOf(size)}
}

func atLeast(size int) sizes {
	if size < wordBits {
		return sizes{low: ^(bitOf(size) - 1), high: ^uint64(0)}
	}
	return sizes{high: ^(bitOf(size) - 1)}
}

func (s sizes) or(other sizes) sizes { return sizes{s.low | other.low, s.high | other.high} }

func (s sizes) and(other sizes) sizes { return sizes{s.low & other.low, s.high & other.high} }

func (s sizes) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range [...]uint64{s.low, s.high} {
			for ; word != 0; word &= word - 1 {
				if !yield(i*wordBits + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

func (s sizes) meets(other sizes) bool { return s.low&other.low|s.high&other.high != 0 }

func (h *Hall) nodes(z *zone, height int) []sizes {
	return h.tree[z.levels[height].first:z.levels[height].end]
}

func (h *Hall) root(z *zone) sizes { return h.nodes(z, len(z.levels)-1)[0] }

// sizesNear returns the sizes of the gaps that start in the words of the slots from first to end.
func (h *Hall) sizesNear(z *zone, first, end int) (found sizes) {
	for _, leaf := range h.nodes(z, 0)[first/wordBits : (end-1)/wordBits+1] {
		found = found.or(leaf)
	}
	return found
}

// gapBits divides the free slots of a word into those that start a gap and those that continue one.
func (h *Hall) gapBits(z *zone, at int) (starts, continues uint64) {
	free := h.freeBits(z, at)
	leftIsFree := free << 1
	if at > 0 {
		leftIsFree |= h.freeBits(z, at-1) >> (wordBits - 1)
	}
	continues = free & leftIsFree & z.joined[at]
	return free &^ continues, continues
}

// sizeAt returns the size, up to longGap, of the gap that starts at a bit of a word. continues is that
// word's result of gapBits.
func (h *Hall) sizeAt(z *zone, at, bit int, continues uint64) int {
	size := 1 + bits.TrailingZeros64(^(continues >> (bit + 1)))
	// While the gap reaches the end of a word, it may continue in the next one.
	for reach := wordBits - bit; size == reach && size < longGap; reach += wordBits {
		at++
		_, continues = h.gapBits(z, at)
		size += bits.TrailingZeros64(^continues)
	}
	return min(size, longGap)
}

// reindexAround updates the tree after places have changed. A place affects the gap that starts up to
// longGap slots before it, and the one that starts right after it.
func (h *Hall) reindexAround(places []Place) {
	doneFirst, doneLast := none, none // in Hall.words; a party's seats are usually in the same words
	for _, place := range places {
		z, slot := h.plan.locate(place)
		first, last := max(slot-longGap, z.stripOf(slot).first)/wordBits, (slot+1)/wordBits
		for at := first; at <= last; at++ {
			if z.firstWord+at < doneFirst || z.firstWord+at > doneLast {
				h.reindex(z, at)
			}
		}
		doneFirst, doneLast = z.firstWord+first, z.firstWord+last
	}
}

// reindex updates the leaf of a word, and the nodes above it.
func (h *Hall) reindex(z *zone, at int) {
	var found sizes
	starts, continues := h.gapBits(z, at)
	if ^continues != 0 {
		found = exactly(boundary)
	}
	for ; starts != 0; starts &= starts - 1 {
		found = found.or(exactly(h.sizeAt(z, at, bits.TrailingZeros64(starts), continues)))
	}

	for height := range z.levels {
		nodes := h.nodes(z, height)
		if nodes[at] == found {
			return
		}
		nodes[at] = found

		at /= fanOut
		for _, sibling := range nodes[at*fanOut : min((at+1)*fanOut, len(nodes))] {
			found = found.or(sibling)
		}
	}
}

// nextNode returns the index of the first node at height, from at on, that has a wanted size, or none. At the start of
// each group of siblings, it asks the level above, to skip the groups without such a size.
func (h *Hall) nextNode(z *zone, height, at int, wanted sizes) int {
	for nodes := h.nodes(z, height); at < len(nodes); at++ {
		if at%fanOut == 0 && len(nodes) > fanOut {
			parent := h.nextNode(z, height+1, at/fanOut, wanted)
			if parent == none {
				break
			}
			at = parent * fanOut
		}
		if nodes[at].meets(wanted) {
			return at
		}
	}
	return none
}

// previousNode returns the last node of a level, up to at, that has a wanted size, or none.
func (h *Hall) previousNode(z *zone, height, at int, wanted sizes) int {
	for nodes := h.nodes(z, height); at >= 0; at-- {
		if at%fanOut == fanOut-1 && len(nodes) > fanOut {
			parent := h.previousNode(z, height+1, at/fanOut, wanted)
			if parent == none {
				break
			}
			at = parent*fanOut + fanOut - 1
		}
		if nodes[at].meets(wanted) {
			return at
		}
	}
	return none
}

// A gap has the slots from first on. The zero value is no gap.
type gap struct{ first, size int }

func (g gap) exists() bool { return g.size > 0 }

func (g gap) last() int { return g.first + g.size - 1 }

// whole returns a gap with its true size, given the result of sizeAt.
func (h *Hall) whole(z *zone, first, size int) gap {
	if size == longGap {
		at := h.nextNode(z, 0, first/wordBits+1, exactly(boundary))
		_, continues := h.gapBits(z, at)
		size = at*wordBits + bits.TrailingZeros64(^continues) - first
	}
	return gap{first: first, size: size}
}

// firstGap returns the first gap of a wanted size that starts at or after from, and before end.
func (h *Hall) firstGap(z *zone, from, end int, wanted sizes) gap {
	for from < end {
		at := h.nextNode(z, 0, from/wordBits, wanted)
		if at == none {
			break
		}

		from = max(from, at*wordBits)
		starts, continues := h.gapBits(z, at)
		for starts &^= bitOf(from) - 1; starts != 0; starts &= starts - 1 {
			bit := bits.TrailingZeros64(starts)
			if at*wordBits+bit >= end {
				return gap{}
			}
			if size := h.sizeAt(z, at, bit, continues); wanted.meets(exactly(size)) {
				return h.whole(z, at*wordBits+bit, size)
			}
		}
		from = (at + 1) * wordBits
	}
	return gap{}
}

// lastGap returns the last gap of a wanted size that starts at or after from, and before end.
func (h *Hall) lastGap(z *zone, from, end int, wanted sizes) gap {
	for from < end {
		at := h.previousNode(z, 0, (end-1)/wordBits, wanted)
		if at == none {
			break
		}

		end = min(end, (at+1)*wordBits)
		starts, continues := h.gapBits(z, at)
		for starts &= bitOf(end-1)<<1 - 1; starts != 0; {
			bit := bits.Len64(starts) - 1
			if at*wordBits+bit < from {
				return gap{}
			}
			if size := h.sizeAt(z, at, bit, continues); wanted.meets(exactly(size)) {
				return h.whole(z, at*wordBits+bit, size)
			}
			starts &^= bitOf(bit)
		}
		end = at * wordBits
	}
	return gap{}
}
