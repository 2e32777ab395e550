package fsm

import (
	"github.com/tidwall/btree"
	"github.com/zeebo/xxh3"
)

// keyIndex finds the records of a queue by their names. It is not part of the state: it follows from
// the records, and nothing depends on its order.
type keyIndex struct {
	seed uint64 // clients do not know it, so they cannot choose keys that collide
	// entries are half of a name's hash, then the place of its record: 8 bytes a key.
	entries btree.Set[uint64]
}

func (x *keyIndex) entry(name keyName, place uint32) uint64 {
	return xxh3.HashSeed(name[:], x.seed)&^(1<<32-1) | uint64(place)
}

// find returns the place of a name's record. Names whose hashes begin alike are told apart by the
// records themselves, which at returns.
func (x *keyIndex) find(name keyName, at func(uint32) []byte) (place uint32, found bool) {
	first := x.entry(name, 0)
	x.entries.Ascend(first, func(entry uint64) bool {
		place = uint32(entry)
		alike := entry>>32 == first>>32
		found = alike && keyName(at(place)) == name
		return alike && !found
	})
	return place, found
}
