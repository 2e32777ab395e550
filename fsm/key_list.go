package fsm

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// An idempotency key is stored as one record: its name (16 bytes), the fingerprint of its request (8 bytes), the value
// of state.clock when it was stored (uvarint, Unix milliseconds), and the length (uvarint) and bytes of the result.
// Records are in chunks of bytes that are only appended to, so a million keys are little work for the garbage
// collector, and snapshots share them.

// keyRecord is a decoded record. It shares memory with its keyList.
type keyRecord struct {
	name        keyName
	fingerprint uint64
	time        uint64
	result      []byte
	whole       []byte // the encoded record
}

func appendKeyRecord(dst []byte, name keyName, fingerprint, time uint64, result []byte) []byte {
	dst = append(dst, name[:]...)
	dst = binary.LittleEndian.AppendUint64(dst, fingerprint)
	dst = binary.AppendUvarint(dst, time)
	dst = binary.AppendUvarint(dst, uint64(len(result)))
	return append(dst, result...)
}

// parseKeyRecord decodes the record at the beginning of data, which must be well-formed.
func parseKeyRecord(data []byte) keyRecord {
	record := keyRecord{name: keyName(data), fingerprint: binary.LittleEndian.Uint64(data[16:])}
	at := 24 // after the name and the fingerprint
	var size int
	record.time, size = binary.Uvarint(data[at:])
	at += size
	length, size := binary.Uvarint(data[at:])
	at += size
	record.result = data[at : at+int(length)]
	record.whole = data[:at+int(length)]
	return record
}

// keyList is a list of idempotency keys, oldest first.
type keyList struct {
	chunks []keyChunk
	count  int
	bytes  int    // of all records
	since  uint64 // time of the oldest record

	// Ordinary snapshots do not read the index, so it changes in place although they share the list. See keyTable.audited.
	index *keyIndex
}

// keyChunk holds consecutive records of a keyList. The offset of a record is the number of bytes that were pushed
// before it, modulo 2^32. A list is much smaller than that, so its offsets are unique.
type keyChunk struct {
	offset  uint32 // of the first record
	dropped uint32 // bytes of popped records that still occupy the same array
	records []byte // never empty
}

// The sizes of a list's first chunk and of its largest, unless one record is larger.
const (
	firstKeyChunkBytes = 128
	keyChunkBytes      = 64 << 10
)

// find returns the record with a name. The receiver may be nil.
func (q *keyList) find(name keyName) (keyRecord, bool) {
	if q == nil || q.count == 0 {
		return keyRecord{}, false
	}

	offset, found := q.index.find(name, q.at)
	if !found {
		return keyRecord{}, false
	}
	return parseKeyRecord(q.at(offset)), true
}

// at returns the rest of a chunk, beginning with the record at offset.
func (q *keyList) at(offset uint32) []byte {
	// Offsets wrap around, so the search compares their distances from the first one.
	first := q.chunks[0].offset
	at, exact := search(q.chunks, offset-first, func(c keyChunk) uint32 { return c.offset - first })
	if !exact {
		at--
	}
	return q.chunks[at].records[offset-q.chunks[at].offset:]
}

// push appends a copy of a record, whose name must be new. Chunks grow with the list, so a user with few keys takes
// little memory.
func (q *keyList) push(record []byte) {
	var last keyChunk
	if q.count > 0 {
		last = q.chunks[len(q.chunks)-1]
	} else {
		q.since = parseKeyRecord(record).time
	}

	offset := last.offset + uint32(len(last.records))
	if len(record) > cap(last.records)-len(last.records) {
		size := max(len(record), min(keyChunkBytes, firstKeyChunkBytes+q.bytes/2))
		q.chunks = append(q.chunks, keyChunk{offset: offset, records: slices.Grow([]byte(nil), size)})
	}

	chunk := &q.chunks[len(q.chunks)-1]
	chunk.records = append(chunk.records, record...)
	q.index.offsets.Add(q.index.hash(keyName(record)), offset)
	q.count++
	q.bytes += len(record)
}

// pop removes the oldest record and returns it. The list must not be empty.
func (q *keyList) pop() keyRecord {
	chunk := &q.chunks[0]
	record := parseKeyRecord(chunk.records)
	size := len(record.whole)

	q.index.offsets.Remove(q.index.hash(record.name), chunk.offset)
	q.count--
	q.bytes -= size
	*chunk = keyChunk{chunk.offset + uint32(size), chunk.dropped + uint32(size), chunk.records[size:]}

	switch {
	case len(chunk.records) == 0:
		*chunk = keyChunk{}
		q.chunks = q.chunks[1:]
	case int(chunk.dropped) > 2*q.bytes: // a list that has shrunk must not keep a large array alive
		chunk.records, chunk.dropped = bytes.Clone(chunk.records), 0
	}

	if q.count > 0 {
		q.since = parseKeyRecord(q.chunks[0].records).time
	}
	return record
}

// each calls visit for every record, oldest first. It reports whether visit always returned true.
func (q *keyList) each(visit func(keyRecord) bool) bool {
	for i := range q.chunks {
		for rest := q.chunks[i].records; len(rest) > 0; {
			record := parseKeyRecord(rest)
			if !visit(record) {
				return false
			}
			rest = rest[len(record.whole):]
		}
	}
	return true
}
