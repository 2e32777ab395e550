package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// bbolt's pages have no checksums, and bbolt trusts their counts and pointers. If one is wrong, it skips entries, loops
// forever, or panics on a goroutine of its own. The code in this file therefore validates the pages before bbolt reads
// them. Their layout is as follows, with sizes in bytes:
//
//	page            id[8] flags[2] count[2] overflow[4], the elements, and then their keys and values without gaps
//	branch element  offset[4] key size[4] child[8]
//	leaf element    flags[4] offset[4] key size[4] value size[4]
//	bucket          root[8] sequence[8], and its only page if root is 0
const (
	pageHeaderBytes   = 16
	elementBytes      = 16
	bucketHeaderBytes = 16
	branchPage        = 1 // in a page's flags
	leafPage          = 2 // in a page's flags
	bucketElement     = 1 // in a leaf element's flags: the value is a bucket
)

// page is the content of a bbolt file from the start of a page. It may extend beyond the end of that page.
type page []byte

func (p page) id() uint64       { return binary.NativeEndian.Uint64(p) }
func (p page) flags() uint16    { return binary.NativeEndian.Uint16(p[8:]) }
func (p page) count() int       { return int(binary.NativeEndian.Uint16(p[10:])) }
func (p page) overflow() uint64 { return uint64(binary.NativeEndian.Uint32(p[12:])) }

// element is a key of a page, with its value or its child.
type element struct {
	key, value []byte
	flags      uint64
	child      uint64
	begin, end int // the offsets in the page at which the key begins and the value ends
}

// element reads element i of a branch or a leaf. It reports whether all of it lies within p.
func (p page) element(i int, isBranch bool) (e element, fits bool) {
	at := pageHeaderBytes + i*elementBytes
	if at+elementBytes > len(p) {
		return element{}, false
	}
	field := func(n int) uint64 { return uint64(binary.NativeEndian.Uint32(p[at+4*n:])) }

	var offset, keySize, valueSize uint64
	if isBranch {
		offset = field(0)
		keySize = field(1)
		e.child = binary.NativeEndian.Uint64(p[at+8:])
	} else {
		e.flags = field(0)
		offset = field(1)
		keySize = field(2)
		valueSize = field(3)
	}
	if offset+keySize+valueSize > uint64(len(p)-at) {
		return element{}, false
	}

	e.begin = at + int(offset)
	middle := e.begin + int(keySize)
	e.end = middle + int(valueSize)
	e.key, e.value = p[e.begin:middle], p[middle:e.end]
	return e, true
}

// tree walks the pages of a bbolt file, each at most once.
type tree struct {
	data     []byte
	pageSize uint64
	seen     []bool // which pages have been visited, by ID
}

// bucket calls visit with the elements of the bucket that value describes, in the order of the pages.
func (t *tree) bucket(value []byte, visit func(element) error) error {
	switch {
	case len(value) == bucketHeaderBytes:
		return t.descend(binary.NativeEndian.Uint64(value), nil, visit)
	case len(value) >= bucketHeaderBytes+pageHeaderBytes && binary.NativeEndian.Uint64(value) == 0:
		if inline := page(value[bucketHeaderBytes:]); inline.id() == 0 {
			return t.walk(inline, nil, visit)
		}
	}
	return fmt.Errorf("a bucket of %d bytes is malformed", len(value))
}

// descend checks the header of the page id, and that it wasn't visited before. It then calls walk for that page.
func (t *tree) descend(id uint64, first []byte, visit func(element) error) error {
	pages := uint64(len(t.seen))
	if id >= pages {
		return fmt.Errorf("it has no page %d", id)
	}

	p := page(t.data[id*t.pageSize:])
	if p.id() != id || id+p.overflow() >= pages {
		return fmt.Errorf("page %d has a wrong header", id)
	}
	for part := id; part <= id+p.overflow(); part++ {
		if t.seen[part] {
			return fmt.Errorf("page %d is used twice", part)
		}
		t.seen[part] = true
	}
	return t.walk(p[:(1+p.overflow())*t.pageSize], first, visit)
}

// walk calls visit with the leaf elements of p and its descendants. first is the key under which p's parent lists it,
// which must be p's first key. It is nil for the root of a bucket.
func (t *tree) walk(p page, first []byte, visit func(element) error) error {
	isBranch := p.flags() == branchPage
	if !isBranch && p.flags() != leafPage {
		return fmt.Errorf("page %d has a wrong header", p.id())
	}
	// Only the root of an empty bucket has no elements, and the rest of that page is zero. Otherwise, a count of 0 is
	// damage that would hide entries.
	mayBeEmpty := !isBranch && first == nil && isZero(p[pageHeaderBytes:])
	if p.count() == 0 && !mayBeEmpty {
		return fmt.Errorf("page %d has a wrong count", p.id())
	}

	next := pageHeaderBytes + p.count()*elementBytes
	for i := range p.count() {
		e, fits := p.element(i, isBranch)
		if !fits || e.begin != next {
			return fmt.Errorf("page %d has a wrong count or size", p.id())
		}
		if i == 0 && first != nil && !bytes.Equal(e.key, first) {
			return fmt.Errorf("page %d begins with a wrong key", p.id())
		}
		next = e.end

		var err error
		if isBranch {
			err = t.descend(e.child, e.key, visit)
		} else {
			err = visit(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isZero(data []byte) bool { return len(bytes.TrimLeft(data, "\x00")) == 0 }
