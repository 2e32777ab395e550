package packed

import (
	"math/bits"
	"slices"
)

// The methods in this file check what a container keeps about its entries, such as their number. Whether those are the
// right entries is for the caller to check.

// IsSound reports whether the keys are in order and within their bounds, and are counted correctly.
func (m *Map[V]) IsSound() bool { return m.root.isSound(0, Max48+1) }

// isSound is IsSound for a subtree whose keys must be in [from, until).
func (n *node[V]) isSound(from, until uint64) bool {
	if n.branch == nil {
		for i := range n.entries {
			key := n.entries[i].key()
			if key < from || key >= until {
				return false
			}
			from = key + 1
		}
		return int(n.count) == len(n.entries)
	}

	count := uint32(0)
	for i := range n.branch.children {
		child, end := &n.branch.children[i], until
		if i < len(n.branch.bounds) {
			end = n.branch.bounds[i]
		}
		if end > until || !child.isSound(from, end) {
			return false
		}
		from = end
		count += child.count
	}
	return count == n.count
}

// IsSound reports whether the used slots are counted correctly.
func (x *Index) IsSound() bool {
	total := uint32(0)
	for _, p := range x.parts {
		used := uint32(0)
		for _, s := range p.slots {
			if s != 0 {
				used++
			}
		}
		if used != p.count {
			return false
		}
		total += used
	}
	return total == x.count
}

// IsSound reports whether the values are counted correctly, and the table knows where its free numbers are.
func (t *Table[T]) IsSound() bool {
	for at := range t.chunks {
		if c := &t.chunks[at]; !c.isSound() || at < t.free && c.full != everyBit {
			return false
		}
	}

	count := 0
	for range t.All() {
		count++
	}
	return count == t.count && t.free >= 0 && t.free <= len(t.chunks)
}

func (c *chunk[T]) isSound() bool {
	var present, full uint64
	for i := 0; c.pages != nil && i < fanOut; i++ {
		p := c.pages[i]
		if p == nil {
			continue
		}
		present |= 1 << i
		if !slices.Contains(p[:], nil) {
			full |= 1 << i
		}
	}
	return present == c.present && full == c.full
}

// IsSound reports whether each number has one value, and the entries are counted correctly.
func (s *Sparse) IsSound() bool {
	count := 0
	for _, r := range s.runs.All() {
		if bits.OnesCount64(r.present) != len(r.values) {
			return false
		}
		count += len(r.values)
	}
	return count == s.count && s.runs.IsSound()
}
