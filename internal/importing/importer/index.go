package importer

import (
	"hash/maphash"

	"dems"
)

var keySeed = maphash.MakeSeed()

func hashOf(key dems.EventKey) uint64 { return maphash.Comparable(keySeed, key) }

// keyed is a pointer to a value that has the key of an event.
type keyed interface{ eventKey() dems.EventKey }

// keyIndex finds values by their keys. A map by the key would store each key again, in more than three times the
// memory. A value must keep its key once it is in the index. A nil keyIndex is empty.
type keyIndex[V keyed] map[uint64]V

// find returns the value with key and its position, or else nil and the position at which to store it. Values whose
// hashes collide take the next free position, and none is ever removed.
func (x keyIndex[V]) find(key dems.EventKey) (value V, position uint64) {
	for position = hashOf(key); ; position++ {
		value, taken := x[position]
		if !taken || value.eventKey() == key {
			return value, position
		}
	}
}

// get returns the value with a key, or nil.
func (x keyIndex[V]) get(key dems.EventKey) V {
	value, _ := x.find(key)
	return value
}

// put adds a value, in place of one with the same key.
func (x keyIndex[V]) put(value V) {
	_, position := x.find(value.eventKey())
	x[position] = value
}
