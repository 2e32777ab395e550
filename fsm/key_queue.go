package fsm

import (
	"iter"
	"slices"

	"dems"

	"github.com/zeebo/xxh3"
)

// keyQueue has the idempotency keys of one user. From level 4 on, the keys of rejected requests are in a
// separate list, which a full table forgets first. Executing a rejected request again does no harm, but
// executing a successful one again may.
type keyQueue struct {
	generation uint64 // see keyTable.generation
	owner      dems.UserID
	tag        uint64   // of the owner
	number     uint32   // in the table
	kept       keyList  // all keys that are not in refused
	refused    *keyList // nil if there are none

	// Snapshots do not read the ranks, so they change in place although they share the queue.
	ranks [rankingCount]int // its index in each of keyTable.heaps
}

func (q *keyQueue) count() int {
	if q.refused == nil {
		return q.kept.count
	}
	return q.kept.count + q.refused.count
}

func (q *keyQueue) bytes() int {
	if q.refused == nil {
		return q.kept.bytes
	}
	return q.kept.bytes + q.refused.bytes
}

// since returns the time of the oldest record.
func (q *keyQueue) since() uint64 { return q.evictionList(oldestKey).since }

// evictionList returns the list from which pop(by) removes a key. For oldestKey, that is the list with the oldest
// record. For the other rankings, which make room in a full table, it is refused if that has any keys.
func (q *keyQueue) evictionList(by ranking) *keyList {
	if q.refused == nil {
		return &q.kept
	}
	if by == oldestKey && q.kept.count > 0 && q.kept.since < q.refused.since {
		return &q.kept
	}
	return q.refused
}

// lists returns the lists that have keys, each with the seed of its records in the digest.
func (q *keyQueue) lists() iter.Seq2[uint64, *keyList] {
	return func(yield func(uint64, *keyList) bool) {
		if q.kept.count > 0 && !yield(keySeed, &q.kept) {
			return
		}
		if q.refused != nil {
			yield(refusedKeySeed, q.refused)
		}
	}
}

// find returns the record with a name. The receiver may be nil.
func (q *keyQueue) find(name keyName) (keyRecord, bool) {
	if q == nil {
		return keyRecord{}, false
	}
	if record, found := q.kept.find(name); found {
		return record, true
	}
	return q.refused.find(name)
}

// push appends a copy of a record, whose name must be new, and returns its hash.
func (q *keyQueue) push(record []byte, isRefusal bool) hash {
	if !isRefusal {
		q.kept.push(record)
		return keyHash(keySeed, q.tag, record)
	}

	if q.refused == nil {
		q.refused = &keyList{index: &keyIndex{seed: q.kept.index.seed}}
	}
	q.refused.push(record)
	return keyHash(refusedKeySeed, q.tag, record)
}

// pop removes the oldest record of q.evictionList(by), and returns it with its hash.
func (q *keyQueue) pop(by ranking) (keyRecord, hash) {
	list := q.evictionList(by)
	record := list.pop()
	if list == &q.kept {
		return record, keyHash(keySeed, q.tag, record.whole)
	}

	if list.count == 0 {
		q.refused = nil
	}
	return record, keyHash(refusedKeySeed, q.tag, record.whole)
}

// copy returns a queue that can change while a snapshot reads this one.
func (q *keyQueue) copy() *keyQueue {
	copied := new(*q)
	copied.kept.chunks = slices.Clone(q.kept.chunks)
	if q.refused != nil {
		copied.refused = new(*q.refused)
		copied.refused.chunks = slices.Clone(q.refused.chunks)
	}
	return copied
}

func keyHash(seed, owner uint64, record []byte) hash {
	return xxh3.Hash128Seed(record, seedFor(seed, owner))
}
