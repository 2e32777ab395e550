package seating

import (
	"math/bits"
	"slices"
)

// The letters of a hall's state.
const (
	LetterFree    = '.'
	LetterTaken   = 'x'
	LetterBlocked = '#'
)

// A Hall is the taken and blocked places of one event. Take, Release and SetBlocked change it, and BestInstead
// does until it returns. Its other methods only read, and may run concurrently.
type Hall struct {
	plan  *Plan
	words []word  // zone after zone
	tree  []sizes // the index of gaps, zone after zone
	free  []int32 // for each category
}

// A word has the bits of wordBits slots.
type word struct{ taken, blocked uint64 }

const wordBits = 64

func bitOf(slot int) uint64 { return 1 << (uint(slot) % wordBits) }

// NewHall returns a hall in which all places are free.
func NewHall(plan *Plan) *Hall { return plan.empty.Clone() }

func emptyHall(plan *Plan) *Hall {
	last := &plan.zones[len(plan.zones)-1]
	h := &Hall{
		plan:  plan,
		words: make([]word, last.firstWord+len(last.joined)),
		tree:  make([]sizes, last.levels[len(last.levels)-1].end),
		free:  make([]int32, len(plan.zones)),
	}

	// The spare bits after a zone's last slot count as taken.
	for i := range plan.zones {
		z := &plan.zones[i]
		h.wordOf(z, len(z.slots)).taken = ^(bitOf(len(z.slots)) - 1)
	}
	h.rebuild()
	return h
}

// Plan returns the hall's plan.
func (h *Hall) Plan() *Plan { return h.plan }

// Clone returns a copy that shares only the plan.
func (h *Hall) Clone() *Hall {
	return &Hall{plan: h.plan, words: slices.Clone(h.words), tree: slices.Clone(h.tree), free: slices.Clone(h.free)}
}

// Equal reports whether two halls of equal plans have the same taken and blocked places, and the same
// indexes.
func (h *Hall) Equal(other *Hall) bool {
	return slices.Equal(h.words, other.words) && slices.Equal(h.tree, other.tree) && slices.Equal(h.free, other.free)
}

func (h *Hall) wordOf(z *zone, slot int) *word { return &h.words[z.firstWord+slot/wordBits] }

// freeBits returns a bit for each free slot in a word of a zone.
func (h *Hall) freeBits(z *zone, at int) uint64 {
	w := h.words[z.firstWord+at]
	return ^(w.taken | w.blocked)
}

// IsTaken reports whether a place is taken.
func (h *Hall) IsTaken(place Place) bool {
	z, slot := h.plan.locate(place)
	return h.wordOf(z, slot).taken&bitOf(slot) != 0
}

// IsBlocked reports whether a place is blocked. It may be taken as well.
func (h *Hall) IsBlocked(place Place) bool {
	z, slot := h.plan.locate(place)
	return h.wordOf(z, slot).blocked&bitOf(slot) != 0
}

// Free returns how many places of a category are neither taken nor blocked.
func (h *Hall) Free(category string) int {
	at, found := h.plan.findCategory(category)
	if !found {
		return 0
	}
	return int(h.free[at])
}

// Take takes places, blocked ones too. If one is taken already or is given twice, it changes nothing and
// returns false.
func (h *Hall) Take(places ...Place) bool {
	for i, place := range places {
		if !h.setTaken(place, true) {
			h.Release(places[:i]...)
			return false
		}
	}
	h.reindexAround(places)
	return true
}

// Release gives places back. Blocked ones stay blocked.
func (h *Hall) Release(places ...Place) {
	for _, place := range places {
		h.setTaken(place, false)
	}
	h.reindexAround(places)
}

// vacate releases some places, and returns those that were taken.
func (h *Hall) vacate(places []Place) []Place {
	taken := slices.DeleteFunc(slices.Clone(places), func(p Place) bool { return !h.IsTaken(p) })
	h.Release(taken...)
	return taken
}

// setTaken reports whether it changed the place. The caller updates the tree.
func (h *Hall) setTaken(place Place, taken bool) bool {
	z, slot := h.plan.locate(place)
	w, bit := h.wordOf(z, slot), bitOf(slot)
	if (w.taken&bit != 0) == taken {
		return false
	}

	w.taken ^= bit
	switch {
	case w.blocked&bit != 0:
	case taken:
		h.free[z.category]--
	default:
		h.free[z.category]++
	}
	return true
}

// SetBlocked replaces the blocked places. A place may be given twice.
func (h *Hall) SetBlocked(places []Place) {
	for i := range h.words {
		h.words[i].blocked = 0
	}
	for _, place := range places {
		z, slot := h.plan.locate(place)
		h.wordOf(z, slot).blocked |= bitOf(slot)
	}
	h.rebuild()
}

// rebuild derives the counts and the tree from the words.
func (h *Hall) rebuild() {
	for i := range h.plan.zones {
		z := &h.plan.zones[i]
		h.free[i] = 0
		for at := range z.joined {
			h.free[i] += int32(bits.OnesCount64(h.freeBits(z, at)))
			h.reindex(z, at)
		}
	}
}

// AppendState appends a letter for each place, in the plan's order. A place that is taken and blocked
// shows as taken.
func (h *Hall) AppendState(dst []byte) []byte {
	dst = slices.Grow(dst, h.plan.Len())
	for _, line := range h.plan.lines {
		z, first := h.plan.locate(line.first)
		for slot := first; slot < first+int(line.end-line.first); slot++ {
			w, letter := h.wordOf(z, slot), byte(LetterFree)
			if w.taken&bitOf(slot) != 0 {
				letter = LetterTaken
			} else if w.blocked&bitOf(slot) != 0 {
				letter = LetterBlocked
			}
			dst = append(dst, letter)
		}
	}
	return dst
}
