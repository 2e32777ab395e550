package importer

import "testing"

func TestKeyIndexTellsCollidingKeysApart(t *testing.T) {
	wanted, other := &target{key: ownSeminar("hamlet")}, &target{key: ownSeminar("lear")}
	position := hashOf(wanted.key)
	index := keyIndex[*target]{position: other}

	if got := index.get(wanted.key); got != nil {
		t.Errorf("before put: got %s", got.key)
	}

	index.put(wanted)
	if index.get(wanted.key) != wanted || index[position] != other {
		t.Errorf("after put: got %v", index)
	}
}
