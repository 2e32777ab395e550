package fsm

import (
	"container/heap"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/planted"

	"github.com/tidwall/btree"
	"github.com/zeebo/xxh3"
)

// keyName identifies a user and a key. It is half of a SHA-256, because clients choose keys and
// must not find one that collides with another user's.
type keyName [16]byte

func nameOfKey(user dems.UserID, key string) keyName {
	var buffer [8 + dems.MaxKeyBytes]byte
	text := append(binary.LittleEndian.AppendUint64(buffer[:0], user.Order()), key...)
	digest := sha256.Sum256(text)
	return keyName(digest[:len(keyName{})])
}

// fingerprintOf returns the hash of a command without its time and key. It detects a key that is
// used for another request.
func (m *Machine) fingerprintOf(command *dems.Command) uint64 {
	request := *command
	request.Time, request.Key = time.Time{}, ""

	c := m.writerOf(m.encoded[:0])
	cluster.CommandFields(c, &request)
	m.encoded = c.Data()
	return xxh3.HashSeed(m.encoded, keySeed)
}

// keyTable is the idempotency keys. A full table forgets the oldest key of the user who has most, so
// nobody loses a key for other people's traffic while below an equal share. Keys of level 1 have no
// known owner and count as one user's.
type keyTable struct {
	queues     btree.Map[uint64, *keyQueue] // by owner; none is empty
	count      int
	bytes      int    // of all records
	generation uint64 // number of copies made; a queue with a lower one is shared with a copy

	// The rest follows from the queues, and copies do not have it.

	heaps [rankingCount]keyHeap
	seed  uint64 // of the indexes
}

// keyOwner returns the owner of the keys that a user stores now.
func (s *state) keyOwner(user dems.UserID) uint64 {
	if !feature.Has(s.Level(), feature.OwnedKeys) {
		return 0
	}
	return user.Order()
}

// find looks among the keys of an owner and those of level 1.
func (t *keyTable) find(owner uint64, name keyName) (keyRecord, bool) {
	q, _ := t.queues.Get(owner)
	record, found := q.find(name)
	if found || owner == 0 {
		return record, found
	}

	q, _ = t.queues.Get(0)
	return q.find(name)
}

// prepare seeds the indexes while the table is empty. The seed is the ID of a session: front ends draw
// them at random, and clients never learn them.
func (t *keyTable) prepare(open []session) {
	if t.count == 0 && len(open) > 0 {
		t.seed = open[0].id
	}
}

// push appends a copy of a record, whose name must be new, to the queue of an owner.
func (t *keyTable) push(owner uint64, record []byte) {
	t.count++
	t.bytes += len(record)

	q, found := t.queues.Get(owner)
	if found {
		q = t.open(q)
		q.push(record)
		heap.Fix(&t.heaps[mostKeys], q.ranks[mostKeys])
		heap.Fix(&t.heaps[mostBytes], q.ranks[mostBytes])
		return
	}

	q = &keyQueue{generation: t.generation, owner: owner, index: &keyIndex{seed: t.seed}}
	q.push(record)
	t.queues.Set(owner, q)
	for by := range rankingCount {
		t.heaps[by].by = by
		heap.Push(&t.heaps[by], q)
	}
}

// first returns the first queue by a ranking. The table must not be empty.
func (t *keyTable) first(by ranking) *keyQueue { return t.heaps[by].queues[0] }

// pop removes the oldest record of a queue, and returns it.
func (t *keyTable) pop(q *keyQueue) keyRecord {
	q = t.open(q)
	record := q.pop()
	t.count--
	t.bytes -= len(record.whole)

	if q.count == 0 {
		t.queues.Delete(q.owner)
	}
	for by := range rankingCount {
		if q.count == 0 {
			heap.Remove(&t.heaps[by], q.ranks[by])
		} else {
			heap.Fix(&t.heaps[by], q.ranks[by])
		}
	}
	return record
}

// open returns the queue to change: the queue itself, or a copy if a snapshot shares it.
func (t *keyTable) open(q *keyQueue) *keyQueue {
	if q.generation == t.generation {
		return q
	}

	opened := *q
	opened.generation, opened.chunks = t.generation, slices.Clone(q.chunks)
	t.queues.Set(q.owner, &opened)
	for by := range rankingCount {
		t.heaps[by].queues[q.ranks[by]] = &opened
	}
	return &opened
}

// each calls visit for every record, by owner and then oldest first, until it returns false.
func (t *keyTable) each(visit func(owner uint64, record keyRecord) bool) {
	t.queues.Scan(func(owner uint64, q *keyQueue) bool {
		return q.each(func(record keyRecord) bool { return visit(owner, record) })
	})
}

// copy returns a table for each alone. Later changes do not affect it.
func (t *keyTable) copy() keyTable {
	t.generation++
	return keyTable{queues: *t.queues.Copy(), count: t.count, bytes: t.bytes}
}

func keyHash(owner uint64, record []byte) hash {
	return xxh3.Hash128Seed(record, seedFor(keySeed, owner))
}

func (t *keyTable) recompute() sum {
	var total sum
	t.each(func(owner uint64, record keyRecord) bool {
		total.add(keyHash(owner, record.whole))
		return true
	})
	return total
}

// storeKey stores the result of a user's request under its key, and forgets keys if there are too many.
func (m *Machine) storeKey(user dems.UserID, name keyName, fingerprint uint64, result []byte, applied *Applied) {
	if planted.Has(planted.LostRecord) {
		return
	}

	var buffer [128]byte // most records fit
	owner, record := m.keyOwner(user), appendKeyRecord(buffer[:0], name, fingerprint, m.clock, result)
	m.keys.prepare(m.sessions.open)
	m.keys.push(owner, record)
	m.common.add(keyHash(owner, record))

	for m.keys.bytes > m.limits.keyBytes {
		applied.noteForgotten(m.forgetKey(mostBytes))
	}
	for m.keys.count > m.limits.keys {
		applied.noteForgotten(m.forgetKey(mostKeys))
	}
}

// keyLifetime is dems.KeyLifetime in milliseconds.
const keyLifetime = uint64(dems.KeyLifetime / time.Millisecond)

// forgetKey forgets the oldest key of the first queue by a ranking, and returns its age in milliseconds.
func (m *Machine) forgetKey(by ranking) (age uint64) {
	q := m.keys.first(by)
	record := m.keys.pop(q)
	m.common.remove(keyHash(q.owner, record.whole))
	return m.clock - record.time
}

// noteForgotten notes a key that a full table has forgotten at an age in milliseconds.
func (a *Applied) noteForgotten(milliseconds uint64) {
	if milliseconds > keyLifetime {
		return
	}

	age := time.Duration(milliseconds) * time.Millisecond
	if a.EarlyKeys == 0 || age < a.EarlyKeyAge {
		a.EarlyKeyAge = age
	}
	a.EarlyKeys++
}

// expireKeys forgets keys older than dems.KeyLifetime. It forgets a bounded number at a time, so a
// clock far ahead does not hold up the machine.
func (m *Machine) expireKeys() {
	most := m.limits.expiredKeys
	if feature.Has(m.Level(), feature.LargeBatches) {
		most *= 2 // its batches can be larger
	}

	for range most {
		if m.keys.count == 0 || m.keys.first(oldestKey).since+keyLifetime >= m.clock {
			return
		}
		m.forgetKey(oldestKey)
	}
}
