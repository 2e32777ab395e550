package packed

import (
	"iter"
	"math/bits"
	"slices"
)

// Table gives values small numbers, from 0, and finds a value by its number without a search. It
// uses the lowest free number, so the numbers stay dense and the pages at the end empty out.
type Table[T any] struct {
	books  []book[T] // the last one has a page
	count  int
	free   int  // the books before this one are full
	shared bool // a copy has the same books
}

// A table is a tree of three levels: it has books, a book has fanOut pages, and a page has fanOut values. So a change
// after Share copies only the list of books, one book and one page. With a fanOut of 64, a uint64 has one bit for each
// page of a book.
const (
	fanOut    = 64
	everyBit  = 1<<fanOut - 1
	bookWidth = fanOut * fanOut
)

type book[T any] struct {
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
func (t *Table[T]) End() int { return len(t.books) * bookWidth }

// Get returns the value with a number, or nil.
func (t *Table[T]) Get(number uint32) *T {
	at := int(number / bookWidth)
	if at >= len(t.books) || t.books[at].pages == nil {
		return nil
	}

	p := t.books[at].pages[number/fanOut%fanOut]
	if p == nil {
		return nil
	}
	return p[number%fanOut]
}

// All returns the values in the order of their numbers.
func (t *Table[T]) All() iter.Seq2[uint32, *T] {
	return func(yield func(uint32, *T) bool) {
		for at, b := range t.books {
			for rest := b.present; rest != 0; rest &= rest - 1 {
				pageIndex := bits.TrailingZeros64(rest)
				for i, value := range b.pages[pageIndex] {
					if value != nil && !yield(uint32(at*bookWidth+pageIndex*fanOut+i), value) {
						return
					}
				}
			}
		}
	}
}

// Add adds a value that is not nil, and returns its number.
func (t *Table[T]) Add(value *T) uint32 {
	for t.free < len(t.books) && t.books[t.free].full == everyBit {
		t.free++
	}

	number := uint32(t.free * bookWidth)
	if t.free < len(t.books) {
		number += uint32(fanOut * bits.TrailingZeros64(^t.books[t.free].full))
	}

	b, p, bit := t.open(number)
	at := slices.Index(p[:], nil)
	p[at] = value
	if !slices.Contains(p[at:], nil) {
		b.full |= bit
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
	b, p, bit := t.open(number)
	p[number%fanOut] = nil
	b.full &^= bit
	t.count--
	t.free = min(t.free, int(number/bookWidth))

	if *p == (page[T]{}) {
		b.pages[number/fanOut%fanOut] = nil
		b.present &^= bit
	}
	if b.present == 0 {
		*b = book[T]{}
	}

	for len(t.books) > 0 && t.books[len(t.books)-1].present == 0 {
		t.books = t.books[:len(t.books)-1]
	}
	if 4*len(t.books) < cap(t.books) {
		t.books = append([]book[T](nil), t.books...)
	}
}

// open returns the book and the page of number for writing, and the page's bit in the book's masks. It creates them if
// they are missing, and copies them if they are shared. number may be at most one book beyond the last.
func (t *Table[T]) open(number uint32) (*book[T], *page[T], uint64) {
	if t.shared {
		t.books, t.shared = slices.Clone(t.books), false
		for i := range t.books {
			t.books[i].shared, t.books[i].sharedPages = true, t.books[i].present
		}
	}
	if int(number/bookWidth) == len(t.books) {
		t.books = append(t.books, book[T]{})
	}

	b := &t.books[number/bookWidth]
	switch {
	case b.pages == nil:
		b.pages = new([fanOut]*page[T])
	case b.shared:
		b.pages = new(*b.pages)
	}

	pageIndex := number / fanOut % fanOut
	bit := uint64(1) << pageIndex
	switch {
	case b.present&bit == 0:
		b.pages[pageIndex] = new(page[T])
	case b.sharedPages&bit != 0:
		b.pages[pageIndex] = new(*b.pages[pageIndex])
	}

	b.shared = false
	b.present |= bit
	b.sharedPages &^= bit
	return b, b.pages[pageIndex], bit
}
