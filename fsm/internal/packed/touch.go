package packed

// These methods bring memory into the processor's cache before it is needed. They only read. A Touch
// returns a number without meaning, which the caller has to keep so that the compiler leaves the reads in.

// Guesses looks up each of hashes in index, and appends the value with the resulting number to dst. It is only good for
// prefetching, because it misses a few values and may append wrong ones. It overwrites hashes.
func (t *Table[T]) Guesses(index *Index, hashes []uint64, dst []*T) []*T {
	if index.count == 0 {
		return dst
	}

	// There are two short loops instead of one, so that the processor can wait for the memory of several
	// iterations at once.
	for i, hash := range hashes {
		hashes[i] = uint64(index.guess(hash))
	}
	for _, number := range hashes {
		if value := t.Get(uint32(number)); value != nil {
			dst = append(dst, value)
		}
	}
	return dst
}

// guess returns the number that was probably added with hash. It looks only at the first two slots that a search would.
// The index must not be empty.
func (x *Index) guess(hash uint64) uint32 {
	wanted := slotOf(hash, 0)
	p := x.partOf(wanted)
	if len(p.slots) == 0 {
		return 0
	}

	at := p.home(wanted)
	found, next := p.slots[at], p.slots[p.next(at)]
	if found>>32 != wanted>>32 { // compiles to a move without a branch
		found = next
	}
	return uint32(found)
}

// Touch reads the memory of a small index, and the beginning of a large one.
func (x *Index) Touch() (read uint64) {
	if len(x.parts) == 0 {
		return 0
	}

	// One read loads a whole cache line of 64 bytes.
	const slotsInLine, lines = 8, 8
	slots := x.parts[0].slots
	for at := 0; at < min(len(slots), lines*slotsInLine); at += slotsInLine {
		read += uint64(slots[at])
	}
	return read
}

// Touch reads the memory where a search of the map begins.
func (m *Map[V]) Touch() uint64 {
	if b := m.root.branch; b != nil {
		return b.bounds[0] + uint64(b.children[0].count)
	}

	entries := m.root.entries
	if len(entries) == 0 {
		return 0
	}
	return entries[0].key() + entries[len(entries)/2].key() + entries[len(entries)-1].key()
}
