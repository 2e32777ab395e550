package packed

import (
	"iter"
	"math/bits"
	"slices"
)

// Table gives values small numbers, from 0, and finds a value by its number without a search. It
// uses the lowest free number, so the numbers stay dense and the pages at the end empty out.
type Table[T any] struct {
	chunks []chunk[T] // the last one has a page
	count  int
	free   int  // the chunks before this one are full
	shared bool // a copy has the same chunks
}

// A table is a tree of three levels: it has chunks, a chunk has fanOut pages, and a page has fanOut values. So a change
// after Share copies only the list of chunks, one chunk and one page. With a fanOut of 64, a uint64 has one bit for
// each page of a chunk.
const (
	fanOut     = 64
	everyBit   = 1<<fanOut - 1
	chunkWidth = fanOut * fanOut
)

type chunk[T any] struct {
	pages       *[fanOut]*page[T] // nil if there is none
	present     uint64            // a bit for each page that exists; no page is empty
	full        uint64            // a bit for each page without a free number
	sharedPages uint64            // a bit for each page that a copy has, too
	shared      bool              // a copy has the same array of pages
}

// page has no field but its values, so it fills a size class of the allocator.
type page[T any] [fanOut]*T

// Share makes the table copy what it changes from now on. It never copies a value.
func (t *Table[T]) Share() { t.shared = true }

// Len returns the number of values.
func (t *Table[T]) Len() int { return t.count }

// End returns an upper bound: all numbers in use are below it.
func (t *Table[T]) End() int { return len(t.chunks) * chunkWidth }

// Get returns the value with a number, or nil.
func (t *Table[T]) Get(number uint32) *T {
	at := int(number / chunkWidth)
	if at >= len(t.chunks) || t.chunks[at].pages == nil {
		return nil
	}

	p := t.chunks[at].pages[number/fanOut%fanOut]
	if p == nil {
		return nil
	}
	return p[number%fanOut]
}

// All returns the values in the order of their numbers.
func (t *Table[T]) All() iter.Seq2[uint32, *T] {
	return func(yield func(uint32, *T) bool) {
		for at, c := range t.chunks {
			for rest := c.present; rest != 0; rest &= rest - 1 {
				pageIndex := bits.TrailingZeros64(rest)
				for i, value := range c.pages[pageIndex] {
					if value != nil && !yield(uint32(at*chunkWidth+pageIndex*fanOut+i), value) {
						return
					}
				}
			}
		}
	}
}

// Add adds a value that is not nil, and returns its number.
func (t *Table[T]) Add(value *T) uint32 {
	for t.free < len(t.chunks) && t.chunks[t.free].full == everyBit {
		t.free++
	}

	number := uint32(t.free * chunkWidth)
	if t.free < len(t.chunks) {
		number += uint32(fanOut * bits.TrailingZeros64(^t.chunks[t.free].full))
	}

	c, p, bit := t.open(number)
	at := slices.Index(p[:], nil)
	p[at] = value
	if !slices.Contains(p[at:], nil) {
		c.full |= bit
	}

	t.count++
	return number + uint32(at)
}

// Replace stores value, which must not be nil, under number, which must be in use.
func (t *Table[T]) Replace(number uint32, value *T) {
	_, p, _ := t.open(number)
	p[number%fanOut] = value
}

// Remove frees a number that is in use.
func (t *Table[T]) Remove(number uint32) {
	c, p, bit := t.open(number)
	p[number%fanOut] = nil
	c.full &^= bit
	t.count--
	t.free = min(t.free, int(number/chunkWidth))

	if *p == (page[T]{}) {
		c.pages[number/fanOut%fanOut] = nil
		c.present &^= bit
	}
	if c.present == 0 {
		*c = chunk[T]{}
	}

	for len(t.chunks) > 0 && t.chunks[len(t.chunks)-1].present == 0 {
		t.chunks = t.chunks[:len(t.chunks)-1]
	}
	if 4*len(t.chunks) < cap(t.chunks) {
		t.chunks = append([]chunk[T](nil), t.chunks...)
	}
}

// open returns the chunk and the page of number for writing, and the page's bit in the chunk's masks. It creates them if
// they are missing, and copies them if they are shared. number may be at most one chunk beyond the last.
func (t *Table[T]) open(number uint32) (*chunk[T], *page[T], uint64) {
	if t.shared {
		t.chunks, t.shared = slices.Clone(t.chunks), false
		for i := range t.chunks {
			t.chunks[i].shared, t.chunks[i].sharedPages = true, t.chunks[i].present
		}
	}
	if int(number/chunkWidth) == len(t.chunks) {
		t.chunks = append(t.chunks, chunk[T]{})
	}

	c := &t.chunks[number/chunkWidth]
	switch {
	case c.pages == nil:
		c.pages = new([fanOut]*page[T])
	case c.shared:
		c.pages = new(*c.pages)
	}

	pageIndex := number / fanOut % fanOut
	bit := uint64(1) << pageIndex
	switch {
	case c.present&bit == 0:
		c.pages[pageIndex] = new(page[T])
	case c.sharedPages&bit != 0:
		c.pages[pageIndex] = new(*c.pages[pageIndex])
	}

	c.shared = false
	c.present |= bit
	c.sharedPages &^= bit
	return c, c.pages[pageIndex], bit
}
