package packed

import "testing"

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
		if guesses := table.Guesses(&index, []uint64{0, 1 << 63}, nil); len(guesses) > min(2, 2*count) {
			t.Errorf("%d guesses for unknown hashes among %d", len(guesses), count)
		}
	}
}

// TestTouchKnowsEveryShape touches containers while they grow and shrink, and checks that they stay whole.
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
