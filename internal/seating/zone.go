package seating

import "cmp"

// A zone lays out the places of one category in slots: by rank, then by row, then from left to right.
// Neighbours have consecutive slots, so a gap is a run of bits, and better rows have lower slots.
type zone struct {
	category int
	slots    []slotInfo
	strips   []strip
	joined   []uint64 // a bit for each slot: its place is the right neighbour of the slot before
	seams    []Place  // the best of its places that have a neighbour of another category
	blocks   []block  // by section

	firstWord int     // of the zone's bits in Hall.words
	levels    []level // of the zone's tree in Hall.tree, from the leaves to the root
}

type slotInfo struct {
	place  Place
	strip  int32
	offset int32 // from the middle of the row, in half places; negative on the left
}

// A strip is the slots of one row and rank. Those from right on are to the right of the row's middle.
type strip struct{ first, right, end int }

// A level is the range of Hall.tree that holds a zone's nodes of one height.
type level struct{ first, end int }

// joins reports whether a slot exists and is the right neighbour of the slot before.
func (z *zone) joins(slot int) bool {
	return slot < len(z.slots) && z.joined[slot/wordBits]&bitOf(slot) != 0
}

func (z *zone) stripOf(slot int) strip { return z.strips[z.slots[slot].strip] }

// isStretch reports whether count slots from first on are consecutive places of one row, with or without aisles.
func (z *zone) isStretch(first, count int) bool {
	last := first + count - 1
	return last < z.stripOf(first).end && int(z.slots[last].offset-z.slots[first].offset) == 2*(count-1)
}

// fromMiddle returns the distance of a slot from the middle of its row.
func (z *zone) fromMiddle(slot int) int32 { return max(z.slots[slot].offset, -z.slots[slot].offset) }

// layOutZones gives every place its slot.
func (p *Plan) layOutZones() {
	p.makeZones()

	columns := make([]int, len(p.lines)) // places to the left of each line in its row
	filled := make([]int, len(p.rows))
	for i, line := range p.lines {
		columns[i] = filled[line.row]
		filled[line.row] += int(line.end - line.first)
	}

	compareStrips := func(i, j int) int {
		a, b := &p.lines[i], &p.lines[j]
		return cmp.Or(a.category-b.category, cmp.Compare(a.rank, b.rank), a.row-b.row)
	}
	order := sortedIndexes(len(p.lines), compareStrips)
	for at, i := range order {
		line := &p.lines[i]
		z := &p.zones[line.category]
		if at == 0 || compareStrips(order[at-1], i) != 0 {
			z.strips = append(z.strips, strip{first: len(z.slots), right: len(z.slots)})
		}

		offset := int32(2*columns[i] - (filled[line.row] - 1))
		for place := line.first; place < line.end; place++ {
			p.places[place].slot = uint32(len(z.slots))
			z.add(place, offset, p.AisleBefore(place))
			offset += 2
		}
	}

	for i := range p.zones {
		p.categories[i].Longest = p.zones[i].longest()
	}
}

// makeZones makes an empty zone for each category, and gives it its parts of a hall's slices.
func (p *Plan) makeZones() {
	p.zones = make([]zone, len(p.categories))
	words, nodes := 0, 0
	for i, category := range p.categories {
		// The last word has a spare bit, so every gap ends within the zone's words.
		count := category.Places/wordBits + 1
		z := zone{category: i, slots: make([]slotInfo, 0, category.Places), joined: make([]uint64, count), firstWord: words}
		words += count

		for {
			z.levels = append(z.levels, level{first: nodes, end: nodes + count})
			nodes += count
			if count == 1 {
				break
			}
			count = (count + fanOut - 1) / fanOut
		}
		p.zones[i] = z
	}
}

// add appends a place to the last strip.
func (z *zone) add(place Place, offset int32, aisleBefore bool) {
	slot, last := len(z.slots), &z.strips[len(z.strips)-1]
	if slot > last.first && z.slots[slot-1].offset == offset-2 && !aisleBefore {
		z.joined[slot/wordBits] |= bitOf(slot)
	}

	z.slots = append(z.slots, slotInfo{place: place, strip: int32(len(z.strips) - 1), offset: offset})
	last.end = slot + 1
	if offset <= 0 {
		last.right = slot + 1
	}
}

func (z *zone) longest() int {
	longest, run := 0, 0
	for slot := range z.slots {
		if !z.joins(slot) {
			run = 0
		}
		run++
		longest = max(longest, run)
	}
	return longest
}
