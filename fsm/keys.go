package fsm

import (
	"container/heap"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm/internal/packed"
	"dems/internal/feature"

	"github.com/zeebo/xxh3"
)

// A client can send an idempotency key with a write. The state stores the result under that key, so that a retry gets
// the same result and is not executed again.

// keyName identifies a user and a key. It is half of a SHA-256, because clients choose keys and
// must not find one that collides with another user's.
type keyName [16]byte

func nameOfKey(user dems.UserID, key string) keyName {
	var buffer [256]byte
	text := binary.LittleEndian.AppendUint64(buffer[:0], user.Order())
	if user.IsOwn() {
		// Order is not unique for custom IDs, so their text is used. The space separates it from the key, because no ID
		// contains one. This text cannot equal that of a short ID, whose seventh and eighth bytes are zero, because its
		// Order uses only 48 bits.
		text = append(user.AppendText(buffer[:0]), ' ')
	}

	digest := sha256.Sum256(append(text, key...))
	return keyName(digest[:len(keyName{})])
}

// fingerprintOf returns the hash of a command without its time and key. It detects a key that is
// used for another request.
func (m *Machine) fingerprintOf(command *dems.Command) uint64 {
	request := *command
	request.Time, request.Key = time.Time{}, ""
	if request.OmitsPolicy() {
		request.Bookings = dems.Rebook // as a front end has sent the first attempt, if that was before the raise
	}

	c := m.writerOf(m.buffers.encoded[:0])
	cluster.CommandFields(c, &request)
	m.buffers.encoded = c.Data()
	return xxh3.HashSeed(m.buffers.encoded, keySeed)
}

// keyTable has all idempotency keys. A full table forgets the oldest key of the user who has the most, taking those of
// rejected requests first (see keyQueue). So a user with less than an equal share never loses a key to other people's
// traffic. A shop has shopShares shares. Keys that were stored at level 1 have no known owner, and count as one user's.
type keyTable struct {
	queues     packed.Table[keyQueue] // one for each owner; none is empty
	count      int
	bytes      int    // of all records
	generation uint64 // number of copies made; a queue with a lower one is shared with a copy
	audited    uint64 // generation at the last SnapshotWithIndexes; a queue with a lower one also shares its indexes

	// decodedUntil is state.clock as of the last successful auditKeys. The next audit does not decode older results
	// again. It is a pointer because audits run on a copy of the table, and is nil before the first.
	decodedUntil *uint64

	// The remaining fields are derived from the queues. The result of copy does not have them.

	byOwner packed.Index
	heaps   [rankingCount]keyHeap
	seed    uint64 // of the indexes
}

// nobody is the owner of the keys of level 1.
var nobody dems.UserID

// keyOwner returns the owner of the keys that a user stores now.
func (s *state) keyOwner(user dems.UserID) dems.UserID {
	if !feature.Has(s.Level(), feature.OwnedKeys) {
		return nobody
	}
	return user
}

// queue returns the queue of an owner, or nil.
func (t *keyTable) queue(owner dems.UserID) *keyQueue {
	for number := range t.byOwner.Candidates(hashOfUser(t.seed, owner)) {
		if q := t.queues.Get(number); q.owner == owner {
			return q
		}
	}
	return nil
}

// find returns the record with name, from the keys of owner or from those that were stored at level 1.
func (t *keyTable) find(owner dems.UserID, name keyName) (keyRecord, bool) {
	record, found := t.queue(owner).find(name)
	if found || owner == nobody {
		return record, found
	}
	return t.queue(nobody).find(name)
}

// prepare sets the seed of the indexes if the table is empty. Otherwise the seed is in use, and stays.
func (t *keyTable) prepare(seed uint64) {
	if t.count == 0 {
		t.seed = seed
	}
}

// push appends a copy of a record, whose name must be new, to the queue of an owner. It returns its hash.
func (t *keyTable) push(owner dems.UserID, record []byte, isRefusal bool) hash {
	t.count++
	t.bytes += len(record)

	if q := t.queue(owner); q != nil {
		q = t.open(q)
		added := q.push(record, isRefusal)
		heap.Fix(&t.heaps[mostKeys], q.ranks[mostKeys])
		heap.Fix(&t.heaps[mostBytes], q.ranks[mostBytes])
		if isRefusal { // Restore pushes the keys of rejected requests last, so this one may be the queue's oldest
			heap.Fix(&t.heaps[oldestKey], q.ranks[oldestKey])
		}
		return added
	}

	q := &keyQueue{generation: t.generation, owner: owner, tag: userTag(owner)}
	q.kept.index = &keyIndex{seed: t.seed}
	added := q.push(record, isRefusal)
	t.add(q)
	return added
}

// add adds the queue of a new owner, without counting its keys.
func (t *keyTable) add(q *keyQueue) {
	q.number = t.queues.Add(q)
	t.byOwner.Add(hashOfUser(t.seed, q.owner), q.number)
	for by := range rankingCount {
		t.heaps[by].by = by
		heap.Push(&t.heaps[by], q)
	}
}

// first returns the queue that is first in the ranking by. The table must not be empty.
func (t *keyTable) first(by ranking) *keyQueue { return t.heaps[by].queues[0] }

// pop removes a record from t.first(by), and returns it with its hash.
func (t *keyTable) pop(by ranking) (keyRecord, hash) {
	q := t.open(t.first(by))
	record, removed := q.pop(by)
	t.count--
	t.bytes -= len(record.whole)

	if q.count() == 0 {
		t.queues.Remove(q.number)
		t.byOwner.Remove(hashOfUser(t.seed, q.owner), q.number)
	}
	for by := range rankingCount {
		if q.count() == 0 {
			heap.Remove(&t.heaps[by], q.ranks[by])
		} else {
			heap.Fix(&t.heaps[by], q.ranks[by])
		}
	}
	return record, removed
}

// open returns q for writing, and copies it first if a snapshot shares it.
func (t *keyTable) open(q *keyQueue) *keyQueue {
	if q.generation == t.generation {
		return q
	}

	opened := q.copy()
	opened.generation = t.generation
	if q.generation < t.audited {
		opened.kept.index = q.kept.index.copy()
		if q.refused != nil {
			opened.refused.index = q.refused.index.copy()
		}
	}
	t.queues.Replace(q.number, opened)
	for by := range rankingCount {
		t.heaps[by].queues[q.ranks[by]] = opened
	}
	return opened
}

// inOrder returns the queues, sorted by owner.
func (t *keyTable) inOrder() []*keyQueue {
	queues := make([]*keyQueue, 0, t.queues.Len())
	for _, q := range t.queues.All() {
		queues = append(queues, q)
	}

	slices.SortFunc(queues, func(a, b *keyQueue) int { return a.owner.Compare(b.owner) })
	return queues
}

// copy returns a read-only copy for a snapshot, which later changes do not affect. It has no indexes, so it
// cannot be searched.
func (t *keyTable) copy() keyTable {
	copied := keyTable{queues: t.queues, count: t.count, bytes: t.bytes}
	t.generation++
	t.queues.Share()
	return copied
}

func (t *keyTable) recompute(p *pace) (total sum) {
	for _, q := range t.queues.All() {
		tag := userTag(q.owner)
		for seed, list := range q.lists() {
			list.each(func(record keyRecord) bool {
				total.add(keyHash(seed, tag, record.whole))
				p.count()
				return true
			})
		}
	}
	return total
}

// storeKey stores the result of a user's request under its key, and forgets keys if there are too many.
func (m *Machine) storeKey(user dems.UserID, name keyName, fingerprint uint64, result []byte, applied *Applied) {
	var buffer [128]byte // most records fit
	owner, record := m.keyOwner(user), appendKeyRecord(buffer[:0], name, fingerprint, m.clock, result)
	m.keys.prepare(lookupSeed(m.sessions.open))
	isRefusal := dems.Code(result[0]) != dems.OK // a result begins with its code
	m.common.add(m.keys.push(owner, record, isRefusal && feature.Has(m.Level(), feature.Tickets)))

	for m.keys.bytes > m.limits.keyBytes {
		applied.noteForgotten(m.forgetKey(mostBytes))
	}
	for m.keys.count > m.limits.keys {
		applied.noteForgotten(m.forgetKey(mostKeys))
	}
}

// keyLifetime is dems.KeyLifetime in milliseconds.
const keyLifetime = uint64(dems.KeyLifetime / time.Millisecond)

// forgetKey forgets a key of the queue that is first in the ranking by, and returns the key's age in milliseconds.
func (m *Machine) forgetKey(by ranking) (age uint64) {
	record, removed := m.keys.pop(by)
	m.common.remove(removed)
	return m.clock - record.time
}

// noteForgotten counts a key that a full table has forgotten, unless it had expired anyway. milliseconds is its age.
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
		most *= 2 // larger batches can add more keys
	}

	for range most {
		if m.keys.count == 0 || m.keys.first(oldestKey).since()+keyLifetime >= m.clock {
			return
		}
		m.forgetKey(oldestKey)
	}
}
