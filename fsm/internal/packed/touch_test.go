package packed

import (
	"math"
	"testing"
)

// Guesses only serves to prefetch memory, so it may miss some values. Three quarters are enough. The largest count
// makes the index divide itself into parts.
func TestGuessesFindMostValues(t *testing.T) {
	for _, count := range []int{0, 1, 100, 3 * divideAbove} {
		var table Table[int]
		var index Index
		var hashes []uint64
		for i := range count {
			hashes = append(hashes, Hash(1, uint64(i), ""))
			index.Add(hashes[i], table.Add(&i))
		}

		right := 0
		for i := range hashes {
			if guesses := table.Guesses(&index, hashes[i:i+1], nil); len(guesses) == 1 && *guesses[0] == i {
				right++
			}
		}
		if right < count*3/4 {
			t.Errorf("%d of %d guesses are right", right, count)
		}

		// A hash that was never added leads to an arbitrary number. If the table has no value with that number, Guesses
		// must skip it instead of returning a nil pointer. A table without values makes sure of that case.
		var empty Table[int]
		if guesses := empty.Guesses(&index, []uint64{0, math.MaxUint64}, nil); len(guesses) != 0 {
			t.Errorf("with an index of %d, got the guesses %v from an empty table, want none", count, guesses)
		}
	}
}

// TestTouchKnowsEveryShape calls Touch, which prefetches memory, at every size while containers grow and then shrink.
// It must not panic or change them. For an empty container, it reads nothing and returns 0.
func TestTouchKnowsEveryShape(t *testing.T) {
	const count = 2 * divideAbove
	var m Map[Uint48]
	var index Index
	for i := range uint64(2 * count) {
		m.Touch()
		index.Touch()

		if key := i % count; i < count {
			m.Set(key, NewUint48(key))
			index.Add(Hash(1, key, ""), uint32(key))
		} else {
			m.Delete(key)
			index.Remove(Hash(1, key, ""), uint32(key))
		}
	}

	if m.Len()+index.Len() != 0 || m.Touch()+index.Touch() != 0 {
		t.Errorf("%d and %d entries are left", m.Len(), index.Len())
	}
}
