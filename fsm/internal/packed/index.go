package packed

import (
	"iter"
	"slices"

	"github.com/zeebo/xxh3"
)

// Hash returns the hash of a number and a name. The seed must be secret, or users could choose names
// that collide.
func Hash(seed, number uint64, name string) uint64 {
	const odd = 0x9e3779b97f4a7c15 // multiplying by an odd factor keeps different numbers different
	return xxh3.HashStringSeed(name, seed+number*odd)
}

// Index maps the Hash of a name to a number, such as that of a value in a Table. It stores only half of each hash and
// no names, so a lookup returns candidates, which the caller must compare with the name. An entry takes 8 bytes, and 13
// to 75 % of the slots are in use.
type Index struct {
	parts  []part // none, one or manyParts
	count  uint32
	shared bool // a copy has the same parts
}

// part is a hash table with linear probing. A large index has many, so that resizing or copying one
// causes no pause.
type part struct {
	slots  []slot // none, or a power of two
	count  uint32
	shared bool // a copy has the same slots
}

// slot has the upper half of a hash in its upper 32 bits, and a number in the lower 32. The highest bit of a used slot
// is always set, so 0 means free.
type slot uint64

// An index gets manyParts when it has more than divideAbove entries, and one again below uniteBelow.
const (
	manyParts   = 256
	divideAbove = 8192
	uniteBelow  = 2048
)

func slotOf(hash uint64, number uint32) slot { return slot(hash>>32<<32 | 1<<63 | uint64(number)) }

// Share makes the index copy what it changes from now on.
func (x *Index) Share() { x.shared = true }

// Len returns the number of entries.
func (x *Index) Len() int { return int(x.count) }

// Candidates returns the numbers that were added with hash, and in rare cases others.
func (x *Index) Candidates(hash uint64) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		if x.count == 0 {
			return
		}

		wanted := slotOf(hash, 0)
		p := x.partOf(wanted)
		if p.count == 0 {
			return
		}

		for at := p.home(wanted); p.slots[at] != 0; at = p.next(at) {
			if p.slots[at]>>32 == wanted>>32 && !yield(uint32(p.slots[at])) {
				return
			}
		}
	}
}

// Add adds a number under a hash.
func (x *Index) Add(hash uint64, number uint32) {
	switch {
	case len(x.parts) == 0:
		x.arrange(1)
	case len(x.parts) == 1 && x.count >= divideAbove:
		x.arrange(manyParts)
	}

	added := slotOf(hash, number)
	x.open(added).add(added)
	x.count++
}

// Remove removes a number that was added under a hash. It does nothing if there is none.
func (x *Index) Remove(hash uint64, number uint32) {
	removed := slotOf(hash, number)
	if x.count == 0 || !x.open(removed).remove(removed) {
		return
	}

	x.count--
	switch {
	case x.count == 0:
		x.parts = nil
	case len(x.parts) > 1 && x.count < uniteBelow:
		x.arrange(1)
	}
}

func (x *Index) partOf(s slot) *part { return &x.parts[int(s>>32)&(len(x.parts)-1)] }

// open returns the part to which s belongs for writing, and copies it first if it is shared.
func (x *Index) open(s slot) *part {
	if x.shared {
		x.parts, x.shared = slices.Clone(x.parts), false
		for i := range x.parts {
			x.parts[i].shared = true
		}
	}

	p := x.partOf(s)
	if p.shared {
		p.slots, p.shared = slices.Clone(p.slots), false
	}
	return p
}

// arrange redistributes all entries over the given number of new parts.
func (x *Index) arrange(parts int) {
	former := x.parts
	x.parts, x.shared = make([]part, parts), false
	for i := range former {
		for _, s := range former[i].slots {
			if s != 0 {
				x.partOf(s).add(s)
			}
		}
	}
}

// home returns where the search for a slot begins. It leaves out the bits that choose the part.
func (p *part) home(s slot) int { return int(s>>32/manyParts) & (len(p.slots) - 1) }

func (p *part) next(at int) int { return (at + 1) & (len(p.slots) - 1) }

func (p *part) add(s slot) {
	if 4*int(p.count+1) > 3*len(p.slots) { // it would be over 75 % full; searches need free slots to stop at
		p.resize(max(2, 2*len(p.slots)))
	}

	p.insertSlot(s)
	p.count++
}

func (p *part) insertSlot(s slot) {
	at := p.home(s)
	for p.slots[at] != 0 {
		at = p.next(at)
	}
	p.slots[at] = s
}

func (p *part) resize(size int) {
	former := p.slots
	p.slots = make([]slot, size)
	for _, s := range former {
		if s != 0 {
			p.insertSlot(s)
		}
	}
}

func (p *part) remove(s slot) (found bool) {
	if p.count == 0 {
		return false
	}

	gap := p.home(s)
	for ; p.slots[gap] != s; gap = p.next(gap) {
		if p.slots[gap] == 0 {
			return false
		}
	}

	// A search stops at the first free slot, so the gap could hide later entries. Each entry whose search would pass
	// the gap therefore moves into it, and leaves a new gap. For example, with a gap at 5, an entry at 6 moves if its
	// home is 4 or 5, and stays if it is 6. The mask makes the distances wrap around.
	mask := len(p.slots) - 1
	for at := p.next(gap); p.slots[at] != 0; at = p.next(at) {
		if (at-p.home(p.slots[at]))&mask >= (at-gap)&mask {
			p.slots[gap], gap = p.slots[at], at
		}
	}
	p.slots[gap] = 0

	p.count--
	if 8*int(p.count) < len(p.slots) {
		p.resize(len(p.slots) / 2)
	}
	return true
}
