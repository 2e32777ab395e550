package packed

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"unsafe"
)

// growAndShrink calls add and remove at random, so that a container grows to peak, empties, grows to a tenth of peak,
// and empties again. It calls checkpoint at each of those sizes, and now and then in between. The tests use that to
// take a copy, which they check at the end, to show that later changes have left it alone.
func growAndShrink(random *rand.Rand, peak int, size func() int, add, remove, checkpoint func()) {
	for _, goal := range []int{peak, 0, peak / 10, 0} {
		for size() != goal {
			towards := random.IntN(4) > 0 // three of four steps go towards the goal
			if size() == 0 || towards == (size() < goal) {
				add()
			} else {
				remove()
			}
			if random.IntN(peak/2) == 0 {
				checkpoint()
			}
		}
		checkpoint()
	}
}

// take removes a random element of a list.
func take[T any](random *rand.Rand, list *[]T) T {
	at, last := random.IntN(len(*list)), len(*list)-1
	taken := (*list)[at]
	(*list)[at] = (*list)[last]
	*list = (*list)[:last]
	return taken
}

func TestMapAgainstModel(t *testing.T) {
	for name, keyAt := range map[string]func(random *rand.Rand, step uint64) uint64{
		"ascending":  func(_ *rand.Rand, step uint64) uint64 { return step },
		"descending": func(_ *rand.Rand, step uint64) uint64 { return Max48 - step },
		// Few enough keys to repeat, spread over the whole range of 48 bits.
		"scattered": func(random *rand.Rand, _ uint64) uint64 { return random.Uint64N(30_000) << 33 },
	} {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			var m Map[Uint48]
			var keys []uint64
			var step uint64
			var rechecks []func()
			model := map[uint64]uint64{}

			add := func() {
				key, value := keyAt(random, step), random.Uint64N(Max48+1)
				_, had := model[key]
				if m.Set(key, NewUint48(value)) != had {
					t.Fatalf("Set(%d) does not report %t", key, had)
				}
				if !had {
					keys = append(keys, key)
				}
				model[key] = value
				step++
			}
			remove := func() {
				key := take(random, &keys)
				if value, found := m.Delete(key); !found || value.Value() != model[key] {
					t.Fatalf("Delete(%d) gives %d, %t", key, value.Value(), found)
				}
				if _, found := m.Delete(key); found {
					t.Fatalf("%d is deleted twice", key)
				}
				delete(model, key)
			}
			checkpoint := func() {
				copied, then := m, maps.Clone(model)
				m.Share()
				rechecks = append(rechecks, func() { compareMap(t, &copied, then) })
			}

			growAndShrink(random, 7000, m.Len, add, remove, checkpoint) // more than maxWidth leaves, so the tree has three levels
			for _, recheck := range rechecks {
				recheck()
			}
			if m.root.entries != nil || m.root.branch != nil {
				t.Error("an empty map keeps memory")
			}
		})
	}
}

func compareMap(t *testing.T, m *Map[Uint48], model map[uint64]uint64) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(model))

	rank := 0
	for key, value := range m.All() {
		got, found := m.Get(key)
		at, _ := m.At(rank)
		if key != keys[rank] || value.Value() != model[key] || !found || got != value || at != key {
			t.Fatalf("entry %d has key %d, want %d", rank, key, keys[rank])
		}
		if m.Rank(key) != rank || m.Rank(key+1) != rank+1 {
			t.Fatalf("key %d has rank %d, want %d", key, m.Rank(key), rank)
		}
		for next := range m.From(key + 1) {
			if next != keys[rank+1] {
				t.Fatalf("%d follows %d, want %d", next, key, keys[rank+1])
			}
			break
		}
		rank++
	}

	if rank != len(keys) || m.Len() != len(keys) || len(keys) > 0 && m.Last() != keys[rank-1] {
		t.Fatalf("%d entries, counted as %d, want %d", rank, m.Len(), len(keys))
	}
	// Memory must shrink with the map: leaves are about half full at least, and not much smaller than minWidth.
	if room, leaves := measure(&m.root); room > 2*rank+2*leaves || leaves > rank/(minWidth/2)+1 {
		t.Fatalf("%d entries have room for %d in %d leaves", rank, room, leaves)
	}
}

// measure returns how many entries the leaves below n have room for, and how many leaves there are.
func measure[V any](n *node[V]) (room, leaves int) {
	if n.branch == nil {
		return cap(n.entries), 1
	}

	for i := range n.branch.children {
		childRoom, childLeaves := measure(&n.branch.children[i])
		room, leaves = room+childRoom, leaves+childLeaves
	}
	return room, leaves
}

// An entry has six bytes each for its key and its value. Ascending keys must fill every leaf completely.
func TestKeysInOrderTakeTwelveBytes(t *testing.T) {
	const count = 100 * maxWidth
	var m Map[Uint48]
	for key := range uint64(count) {
		m.Set(key, Uint48{})
	}

	room, _ := measure(&m.root)
	if size := int(unsafe.Sizeof(entry[Uint48]{})); room*size > 12*count {
		t.Errorf("%d entries have room for %d of %d bytes", count, room, size)
	}
}

func TestTableAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var table Table[int]
	var model []*int
	var numbers []uint32
	var rechecks []func()

	add := func() {
		value, lowest := new(int), slices.Index(model, nil)
		if lowest < 0 {
			lowest, model = len(model), append(model, nil)
		}
		if number := table.Add(value); int(number) != lowest {
			t.Fatalf("number %d, want %d", number, lowest)
		}
		model[lowest], numbers = value, append(numbers, uint32(lowest))

		other := numbers[random.IntN(len(numbers))]
		model[other] = new(int)
		table.Replace(other, model[other])
	}
	remove := func() {
		number := take(random, &numbers)
		table.Remove(number)
		model[number] = nil
	}
	checkpoint := func() {
		copied, then := table, slices.Clone(model)
		table.Share()
		rechecks = append(rechecks, func() { compareTable(t, &copied, then) })
	}

	growAndShrink(random, 2*chunkWidth+100, table.Len, add, remove, checkpoint) // into the table's third chunk
	for _, recheck := range rechecks {
		recheck()
	}
	if table.chunks != nil {
		t.Error("an empty table keeps memory")
	}
}

func compareTable(t *testing.T, table *Table[int], model []*int) {
	t.Helper()
	listed, count := make([]*int, len(model)), 0
	for number, value := range table.All() {
		listed[number] = value
		count++
	}
	if !slices.Equal(listed, model) || count != table.Len() {
		t.Fatalf("%d values, counted as %d, differ from the model", count, table.Len())
	}

	for number, want := range append(model, nil) {
		if table.Get(uint32(number)) != want {
			t.Fatalf("number %d has another value", number)
		}
	}
}

func TestIndexAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	var x Index
	var hashes []uint64 // by number
	var numbers []uint32
	var rechecks []func()

	add := func() {
		hash := random.Uint64()
		switch roll := random.IntN(200); {
		case roll == 0: // must not be mistaken for an empty slot
			hash = 0
		case roll < 20 && len(hashes) > 0: // a collision
			hash = hashes[random.IntN(len(hashes))]
		}
		x.Add(hash, uint32(len(hashes)))
		numbers, hashes = append(numbers, uint32(len(hashes))), append(hashes, hash)
	}
	remove := func() {
		number := take(random, &numbers)
		x.Remove(hashes[number], number)
		x.Remove(hashes[number], number) // must have no effect
	}
	checkpoint := func() {
		copied, then := x, slices.Sorted(slices.Values(numbers))
		x.Share()
		rechecks = append(rechecks, func() { compareIndex(t, &copied, hashes, then) })
	}

	growAndShrink(random, divideAbove+1000, x.Len, add, remove, checkpoint) // so large that the index is divided into parts
	for _, recheck := range rechecks {
		recheck()
	}
	if x.parts != nil {
		t.Error("an empty index keeps memory")
	}
}

func compareIndex(t *testing.T, x *Index, hashes []uint64, numbers []uint32) {
	t.Helper()
	var found []uint32
	for number, hash := range hashes {
		for candidate := range x.Candidates(hash) {
			if int(candidate) == number {
				found = append(found, candidate)
			}
		}
	}
	if !slices.Equal(found, numbers) || x.Len() != len(numbers) {
		t.Fatalf("%d numbers are found and %d counted, want %d", len(found), x.Len(), len(numbers))
	}

	room := 0
	for i := range x.parts {
		room += len(x.parts[i].slots)
	}
	if room > 8*(len(numbers)+len(x.parts)) { // a part shrinks when it is less than an eighth full
		t.Fatalf("%d numbers have room for %d", len(numbers), room)
	}
}

// TestHashScatters looks at the bits that choose the part of an index, for names and numbers in a row.
func TestHashScatters(t *testing.T) {
	const each = 100
	for name, hash := range map[string]func(i uint64) uint64{
		"seeds":   func(i uint64) uint64 { return Hash(i, 1, "alice") },
		"numbers": func(i uint64) uint64 { return Hash(7, i, "") },
		"names":   func(i uint64) uint64 { return Hash(7, 1, strconv.FormatUint(i, 10)) },
	} {
		var counts [manyParts]int
		for i := range uint64(each * manyParts) {
			counts[hash(i)>>32%manyParts]++
		}
		if least, most := slices.Min(counts[:]), slices.Max(counts[:]); least < each/2 || most > 2*each {
			t.Errorf("%s: parts have from %d to %d entries", name, least, most)
		}
	}
}

func TestSparseAgainstAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var sparse Sparse
	want := map[uint64]uint16{}

	// The first half mostly adds, and the second only removes.
	const steps, numbers = 40_000, 700
	for step := range steps {
		number := Max48 - random.Uint64N(numbers)
		_, had := want[number]
		if step < steps/2 && random.IntN(4) > 0 {
			want[number] = uint16(step)
			if sparse.Set(number, uint16(step)) != had {
				t.Fatalf("step %d: Set does not say whether it has replaced a value", step)
			}
		} else {
			delete(want, number)
			sparse.Delete(number)
		}

		asked := Max48 - random.Uint64N(numbers)
		value, found := sparse.Get(asked)
		if wanted, has := want[asked]; value != wanted || found != has || sparse.Len() != len(want) {
			t.Fatalf("step %d: %d has %d, want %d; %d entries, want %d", step, asked, value, wanted, sparse.Len(), len(want))
		}
	}

	if sparse.runs.Len() != 0 {
		t.Errorf("%d runs are left", sparse.runs.Len())
	}
}

func TestMapBetween(t *testing.T) {
	var m Map[int]
	for key := range uint64(500) {
		m.Set(2*key, 0)
	}

	// The keys are the even numbers below 1000, and the last ranges lie beyond them. from+from%2 is the first even
	// number.
	for from := range uint64(1003) {
		var keys []uint64
		for key := range m.Between(from, from+5) {
			keys = append(keys, key)
		}

		want := m.Rank(from+5) - m.Rank(from)
		if len(keys) != want || want > 0 && keys[0] != from+from%2 {
			t.Fatalf("from %d: %v", from, keys)
		}
	}
}
