package votes

import (
	"math/rand/v2"
	"slices"
	"testing"

	"dems/cluster"
)

// digestOf returns a digest that is different for each number, and never zero.
func digestOf(number uint64) cluster.Digest {
	return cluster.Digest{byte(number), byte(number >> 8), 1}
}

func TestPastStatesForgetsTheOldest(t *testing.T) {
	h := NewPastStates(4)
	if _, known := h.At(0); known {
		t.Error("empty states know something")
	}
	for _, index := range []uint64{2, 5, 6, 9, 10, 12} {
		h.Add(index, digestOf(index))
	}
	for index := range uint64(20) {
		got, known := h.At(index)
		want := index == 9 || index == 10 || index == 12 // those added among the last four indexes, 9 to 12
		if known != want || known && got != digestOf(index) || !known && got != (cluster.Digest{}) {
			t.Errorf("index %d: %v %v", index, got, known)
		}
	}
}

func TestPastStatesAfterChanges(t *testing.T) {
	h := NewPastStates(4)
	for _, index := range []uint64{2, 5, 6, 9, 10, 12} {
		h.Add(index, digestOf(index))
	}
	h.Add(12, digestOf(700)) // replaces the digest at that index
	if got, known := h.At(12); !known || got != digestOf(700) {
		t.Errorf("%v %v", got, known)
	}
	if got, known := h.At(9); !known || got != digestOf(9) {
		t.Errorf("%v %v", got, known)
	}
	h.Restored(12, digestOf(800)) // a snapshot discards all earlier digests
	h.Add(15, digestOf(15))
	for index, want := range map[uint64]cluster.Digest{9: {}, 10: {}, 12: digestOf(800), 15: digestOf(15)} {
		if got, known := h.At(index); got != want || known == (want == cluster.Digest{}) {
			t.Errorf("index %d: %v %v", index, got, known)
		}
	}
}

// TestPastStatesLikeAMap compares the states with a map that forgets nothing.
func TestPastStatesLikeAMap(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 1))
		size := 1 + random.IntN(9)
		// order has the indexes that were added since the last restore.
		h, all, order, index := NewPastStates(size), make(map[uint64]cluster.Digest), []uint64(nil), uint64(0)
		for step := range uint64(60) {
			restored := random.IntN(10) == 0
			if gap := random.Uint64N(3); gap > 0 || restored { // a gap of 0 repeats the index
				index += gap
				if restored {
					order = nil
				}
			}
			if len(order) == 0 || order[len(order)-1] != index {
				order = append(order, index)
			}
			all[index] = digestOf(step + 1)
			if restored {
				h.Restored(index, all[index])
			} else {
				h.Add(index, all[index])
			}
			for asked := range index + 2 {
				got, known := h.At(asked)
				wasAdded := slices.Contains(order, asked) && asked > 0
				// At must return only values that were added. It may forget one only when its index is size or more behind.
				if known && (!wasAdded || got != all[asked]) || !known && wasAdded && asked+uint64(size) > index {
					t.Fatalf("seed %d, step %d, index %d of %d: %v %v, want %v", seed, step, asked, index, got, known, all[asked])
				}
			}
		}
	}
}
