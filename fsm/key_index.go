package fsm

import (
	"dems/fsm/internal/packed"

	"github.com/zeebo/xxh3"
)

// keyIndex finds the records of a keyList by their names. It is not part of the state: it is derived from the records,
// and nothing depends on its order.
type keyIndex struct {
	seed    uint64 // see lookupSeed
	offsets packed.Index
}

func (x *keyIndex) hash(name keyName) uint64 { return xxh3.HashSeed(name[:], x.seed) }

// copy returns an index that can change while an audit reads x.
func (x *keyIndex) copy() *keyIndex {
	copied := new(*x)
	copied.offsets.Share()
	return copied
}

// find returns the offset of the record with name. The index stores only a part of each hash, so find compares name
// with each candidate. at returns the record at an offset, which begins with its name.
func (x *keyIndex) find(name keyName, at func(uint32) []byte) (uint32, bool) {
	for offset := range x.offsets.Candidates(x.hash(name)) {
		if keyName(at(offset)) == name {
			return offset, true
		}
	}
	return 0, false
}
