package packed

import (
	"math/bits"
	"slices"
)

// Sparse maps numbers of at most Max48 to 16 bits. An entry takes three bytes if most numbers are in
// use.
type Sparse struct {
	runs       Map[*run] // by number / runLength; none is empty
	count      int
	generation uint64 // number of calls of Share; a run with a lower one is shared with a copy

	// Numbers mostly come in order, so the run of the last Set needs no search.

	recent    *run
	recentKey uint64
}

const runLength = 64

// run holds the entries for runLength consecutive numbers. present has a bit for each number, and values has an element
// only for each bit that is set. For example, if present is 0b1010, the number 1 has values[0], and 3 has values[1].
type run struct {
	present    uint64
	values     []uint16
	generation uint64
}

// locate returns the bit of number in r.present, and the index that its value has in r.values, or would have.
func (r *run) locate(number uint64) (bit uint64, at int) {
	bit = 1 << (number % runLength)
	return bit, bits.OnesCount64(r.present & (bit - 1))
}

// Share makes s copy what it changes from now on. The copy that it shares memory with must only be read.
func (s *Sparse) Share() {
	s.runs.Share()
	s.generation++
	s.recent = nil
}

// Len returns the number of entries.
func (s *Sparse) Len() int { return s.count }

// Get returns the value of a number.
func (s *Sparse) Get(number uint64) (value uint16, found bool) {
	r, found := s.runs.Get(number / runLength)
	if !found {
		return 0, false
	}

	bit, at := r.locate(number)
	if r.present&bit == 0 {
		return 0, false
	}
	return r.values[at], true
}

// Set adds an entry or replaces its value, and reports whether it has replaced one.
func (s *Sparse) Set(number uint64, value uint16) (replaced bool) {
	r := s.open(number / runLength)
	bit, at := r.locate(number)
	if r.present&bit != 0 {
		r.values[at] = value
		return true
	}

	r.present, r.values = r.present|bit, slices.Insert(r.values, at, value)
	s.count++
	return false
}

// open returns the run with key for writing. It adds the run if there is none, and copies it if it is shared.
func (s *Sparse) open(key uint64) *run {
	if s.recent != nil && s.recentKey == key {
		return s.recent
	}

	r, found := s.runs.Get(key)
	switch {
	case !found:
		r = &run{generation: s.generation}
		s.runs.Set(key, r)
	case r.generation != s.generation:
		r = &run{present: r.present, values: slices.Clone(r.values), generation: s.generation}
		s.runs.Set(key, r)
	}
	s.recent, s.recentKey = r, key
	return r
}

// Delete removes an entry, if there is one.
func (s *Sparse) Delete(number uint64) {
	r, found := s.runs.Get(number / runLength)
	if !found {
		return
	}

	bit, at := r.locate(number)
	if r.present&bit == 0 {
		return
	}
	r = s.open(number / runLength)
	r.present, r.values = r.present&^bit, slices.Delete(r.values, at, at+1)
	s.count--

	switch {
	case r.present == 0:
		s.runs.Delete(number / runLength)
		s.recent = nil
	case 4*len(r.values) < cap(r.values) && cap(r.values) > 8:
		r.values = slices.Clone(r.values)
	}
}
