package packed

import (
	"iter"
	"slices"
)

// Map is a sorted map with keys of at most Max48. It is a B+ tree whose root needs no allocation, so a
// small map is one array. An entry with a value of six bytes takes twelve.
type Map[V any] struct{ root node[V] }

// node is either a leaf, which has entries, or an inner node, which has a branch. Its width is the number of its
// entries or children.
type node[V any] struct {
	entries []entry[V]
	branch  *branch[V]
	count   uint32 // entries in it and below it
	shared  bool   // a copy has the same entries or branch
}

type branch[V any] struct {
	bounds   []uint64 // keys of child i < bounds[i] <= keys of child i+1
	children []node[V]
}

// entry stores its 48-bit key in two fields, so that a small value can use the two bytes that a uint64 would waste.
type entry[V any] struct {
	high  uint32
	low   uint16
	value V
}

// A node that is wider than maxWidth is split, and one that is narrower than minWidth is joined with its neighbour.
const (
	maxWidth = 64
	minWidth = maxWidth / 4
)

func (e *entry[V]) key() uint64 { return uint64(e.high)<<16 | uint64(e.low) }

// Share makes the map copy what it changes from now on.
func (m *Map[V]) Share() { m.root.shared = true }

// Len returns the number of entries.
func (m *Map[V]) Len() int { return int(m.root.count) }

// Get returns the value of a key.
func (m *Map[V]) Get(key uint64) (value V, found bool) {
	n := &m.root
	for n.branch != nil {
		n = &n.branch.children[n.branch.search(key)]
	}

	at, found := n.search(key)
	if found {
		value = n.entries[at].value
	}
	return value, found
}

// Rank returns how many keys are less than key.
func (m *Map[V]) Rank(key uint64) (rank int) {
	n := &m.root
	for n.branch != nil {
		at := n.branch.search(key)
		for i := range at {
			rank += int(n.branch.children[i].count)
		}
		n = &n.branch.children[at]
	}

	at, _ := n.search(key)
	return rank + at
}

// At returns the entry at index rank in the order of the keys. rank must be from 0 to Len()-1.
func (m *Map[V]) At(rank int) (uint64, V) {
	n := &m.root
	for n.branch != nil {
		at := 0
		for rank >= int(n.branch.children[at].count) {
			rank -= int(n.branch.children[at].count)
			at++
		}
		n = &n.branch.children[at]
	}
	return n.entries[rank].key(), n.entries[rank].value
}

// Last returns the largest key, or 0 if the map is empty.
func (m *Map[V]) Last() (key uint64) {
	if m.Len() > 0 {
		key, _ = m.At(m.Len() - 1)
	}
	return key
}

// All returns the entries in the order of their keys.
func (m *Map[V]) All() iter.Seq2[uint64, V] { return m.From(0) }

// From returns the entries whose keys are at least key, in order.
func (m *Map[V]) From(key uint64) iter.Seq2[uint64, V] {
	return m.Between(key, Max48+1)
}

// Between returns the entries with keys in [from, until), in order.
func (m *Map[V]) Between(from, until uint64) iter.Seq2[uint64, V] {
	return func(yield func(uint64, V) bool) { m.root.ascend(from, until, yield) }
}

// Set adds an entry or replaces its value, and reports whether it has replaced one.
func (m *Map[V]) Set(key uint64, value V) (replaced bool) {
	replaced = m.root.set(entry[V]{uint32(key >> 16), uint16(key), value})
	if m.root.width() > maxWidth {
		m.root = node[V]{branch: &branch[V]{children: []node[V]{m.root}}, count: m.root.count}
		m.root.branch.split(0, key)
	}
	return replaced
}

// Delete removes an entry and returns its value.
func (m *Map[V]) Delete(key uint64) (value V, found bool) {
	value, found = m.root.delete(key)
	if b := m.root.branch; b != nil && len(b.children) == 1 {
		m.root = b.children[0]
	}
	return value, found
}

func (n *node[V]) width() int {
	if n.branch != nil {
		return len(n.branch.children)
	}
	return len(n.entries)
}

// search returns the index that key has in the leaf n, or would have. Keys are usually added in ascending order, so it
// tries the end first.
func (n *node[V]) search(key uint64) (at int, found bool) {
	low, high := 0, len(n.entries)
	if high == 0 || n.entries[high-1].key() < key {
		return high, false
	}

	for low < high {
		middle := (low + high) / 2
		if n.entries[middle].key() < key {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, n.entries[low].key() == key
}

// search returns the child to which a key belongs.
func (b *branch[V]) search(key uint64) int {
	at, found := slices.BinarySearch(b.bounds, key)
	if found {
		return at + 1
	}
	return at
}

func (n *node[V]) ascend(from, until uint64, yield func(uint64, V) bool) bool {
	if b := n.branch; b != nil {
		for at := b.search(from); at < len(b.children); at++ {
			if !b.children[at].ascend(from, until, yield) {
				return false
			}
		}
		return true
	}

	for at, _ := n.search(from); at < len(n.entries); at++ {
		if key := n.entries[at].key(); key >= until || !yield(key, n.entries[at].value) {
			return false
		}
	}
	return true
}

// open prepares n for writing. If n is shared, it copies its entries or its branch, and marks its children as shared.
func (n *node[V]) open() {
	if !n.shared {
		return
	}

	n.shared = false
	if n.branch == nil {
		n.entries = withRoom(n.entries)
		return
	}

	n.branch = &branch[V]{slices.Clone(n.branch.bounds), slices.Clone(n.branch.children)}
	for i := range n.branch.children {
		n.branch.children[i].shared = true
	}
}

// withRoom copies the entries of a leaf to an array with room for a few more.
func withRoom[V any](entries []entry[V]) []entry[V] {
	// The room ends at maxWidth, but is at least 1, because a full leaf takes one more entry before it is split.
	room := min(len(entries)/4+1, max(1, maxWidth-len(entries)))
	return append(slices.Grow([]entry[V](nil), len(entries)+room), entries...)
}

// set adds or replaces e in the subtree of n. It may leave n one wider than maxWidth, for the caller to split.
func (n *node[V]) set(e entry[V]) (replaced bool) {
	n.open()
	key := e.key()

	if b := n.branch; b != nil {
		at := b.search(key)
		replaced = b.children[at].set(e)
		if b.children[at].width() > maxWidth {
			b.split(at, key)
		}
	} else {
		replaced = n.setEntry(e)
	}

	if !replaced {
		n.count++
	}
	return replaced
}

func (n *node[V]) setEntry(e entry[V]) (replaced bool) {
	at, found := n.search(e.key())
	if found {
		n.entries[at] = e
		return true
	}

	if len(n.entries) == cap(n.entries) {
		n.entries = withRoom(n.entries)
	}
	n.entries = n.entries[:len(n.entries)+1]
	copy(n.entries[at+1:], n.entries[at:])
	n.entries[at] = e
	return false
}

// split divides b.children[at], which is open and has become too wide through the key added. It normally splits in the
// middle. But if added is the last key of the branch, it alone goes into the new leaf, so that ascending keys leave
// full leaves behind, and not half-empty ones.
func (b *branch[V]) split(at int, added uint64) {
	wide := b.children[at]
	middle := wide.width() / 2
	isLastLeaf := wide.branch == nil && at == len(b.children)-1
	if isLastLeaf && wide.entries[len(wide.entries)-1].key() == added {
		middle = len(wide.entries) - 1
	}

	left, bound, right := wide.divide(middle)
	b.children[at] = left
	b.children = slices.Insert(b.children, at+1, right)
	b.bounds = slices.Insert(b.bounds, at, bound)
}

// divide splits the entries or children of n, which must be open, at the index middle. It returns the two new nodes and
// the bound between them.
func (n *node[V]) divide(middle int) (left node[V], bound uint64, right node[V]) {
	if n.branch == nil {
		left.entries, right.entries = slices.Clone(n.entries[:middle]), slices.Clone(n.entries[middle:])
		left.count, bound = uint32(middle), right.entries[0].key()
	} else {
		bounds, children := n.branch.bounds, n.branch.children
		left.branch = &branch[V]{slices.Clone(bounds[:middle-1]), slices.Clone(children[:middle])}
		right.branch = &branch[V]{slices.Clone(bounds[middle:]), slices.Clone(children[middle:])}
		bound = bounds[middle-1]
		for i := range middle {
			left.count += children[i].count
		}
	}

	right.count = n.count - left.count
	return left, bound, right
}

// delete removes key from the subtree of n. It may leave n narrower than minWidth, for the caller to join.
func (n *node[V]) delete(key uint64) (value V, found bool) {
	n.open()

	if b := n.branch; b != nil {
		at := b.search(key)
		value, found = b.children[at].delete(key)
		if b.children[at].width() < minWidth {
			b.join(max(0, at-1)) // with its left neighbour; the first child has only a right one
		}
	} else {
		value, found = n.deleteEntry(key)
	}

	if found {
		n.count--
	}
	return value, found
}

func (n *node[V]) deleteEntry(key uint64) (value V, found bool) {
	at, found := n.search(key)
	if found {
		value = n.entries[at].value
		n.entries = slices.Delete(n.entries, at, at+1)
	}

	switch {
	case len(n.entries) == 0:
		n.entries = nil
	case 2*len(n.entries)+2 < cap(n.entries):
		n.entries = withRoom(n.entries)
	}
	return value, found
}

// join merges b.children[at] with the next child. If the result is too wide, it divides it into two halves.
func (b *branch[V]) join(at int) {
	left, right := &b.children[at], &b.children[at+1]
	joined := node[V]{count: left.count + right.count}
	if left.branch == nil {
		joined.entries = slices.Concat(left.entries, right.entries)
	} else {
		left.open()
		right.open()
		joined.branch = &branch[V]{
			bounds:   slices.Concat(left.branch.bounds, b.bounds[at:at+1], right.branch.bounds),
			children: slices.Concat(left.branch.children, right.branch.children),
		}
	}

	if joined.width() > maxWidth {
		*left, b.bounds[at], *right = joined.divide(joined.width() / 2)
		return
	}

	*left = joined
	b.children = slices.Delete(b.children, at+1, at+2)
	b.bounds = slices.Delete(b.bounds, at, at+1)
}
