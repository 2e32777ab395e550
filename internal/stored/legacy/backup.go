package legacy

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"

	"dems"
	"dems/cluster"
)

// BackupMagic begins a backup. Chunks follow in the order of their kinds, each with its kind (1 byte), the
// length of its payload (4), the payload, and the CRC-32C of these (4). Numbers are little endian.
const BackupMagic = "DEMSBACK\x01"

const (
	headChunk    = iota + 1 // occurs once, and is encoded like the header of the current backup format
	stateChunk              // a piece of a snapshot
	recordsChunk            // a city and whole lines of its log
	trailer                 // not a chunk: the SHA-256 of all bytes so far follows this byte, and ends the file

	cityBytes       = len(dems.City{})
	maxPayloadBytes = cityBytes + 256<<10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// DamageError says how a backup is damaged. Other errors of a Backup are those of its source.
type DamageError string

func (e DamageError) Error() string { return string(e) }

// Backup reads the framing of a backup: first the state, then the records. It holds one chunk in memory. The backup is
// known to be intact only once Records has returned io.EOF.
type Backup struct {
	Head []byte
	ID   cluster.BackupID // as the head claims it
	Size int64            // bytes read so far

	from    io.Reader
	hasher  hash.Hash // of everything read
	kind    byte      // of the current chunk
	payload []byte    // the part of it that was not yet returned
	err     error     // the first one
}

// OpenBackup reads the head of a backup.
func OpenBackup(from io.Reader) (*Backup, error) {
	b := &Backup{from: from, hasher: sha256.New()}
	b.check(string(b.read(len(BackupMagic))) == BackupMagic, "this is not a backup from "+Version)
	b.next()
	b.check(b.kind == headChunk, "it does not begin with its head")
	b.Head = b.payload

	var cities string
	c := cluster.NewReader(b.Head)
	cluster.Text(c, &cities, dems.MaxCitiesBytes)
	cluster.BackupIDFields(c, &b.ID)
	b.check(c.Err() == nil, "its head is malformed")

	b.next()
	b.check(b.kind == stateChunk, "there is no state")
	if b.err != nil {
		return nil, b.err
	}
	return b, nil
}

// Read reads the state, and returns io.EOF at its end.
func (b *Backup) Read(data []byte) (int, error) {
	if b.kind == stateChunk && len(b.payload) == 0 {
		b.next()
	}
	switch {
	case b.err != nil:
		return 0, b.err
	case b.kind != stateChunk:
		return 0, io.EOF
	}

	count := copy(data, b.payload)
	b.payload = b.payload[count:]
	return count, nil
}

// Records returns the next lines of a city's log. It skips the rest of the state.
func (b *Backup) Records() (dems.City, []byte, error) {
	for b.err == nil && b.kind != trailer && (b.kind == stateChunk || len(b.payload) == 0) {
		b.next()
	}
	b.check(b.kind == trailer || len(b.payload) > cityBytes, "a chunk has no record")
	switch {
	case b.err != nil:
		return dems.City{}, nil, b.err
	case b.kind == trailer:
		return dems.City{}, nil, io.EOF
	}

	payload := b.payload
	b.payload = nil
	return dems.City(payload), payload[cityBytes:], nil
}

// next reads the next chunk or the trailer.
func (b *Backup) next() {
	before, at := b.kind, b.Size
	b.kind = b.read(1)[0]
	if b.kind == trailer {
		b.finish()
		return
	}
	b.check(b.kind >= max(before, headChunk) && b.kind < trailer, "the chunk at byte %d is of kind %d", at, b.kind)

	head := append([]byte{b.kind}, b.read(4)...)
	length := binary.LittleEndian.Uint32(head[1:])
	b.check(length > 0 && length <= uint32(maxPayloadBytes), "the chunk at byte %d has %d bytes", at, length)
	if b.err != nil {
		return
	}

	b.payload = b.read(int(length))
	computed := crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, b.payload)
	b.check(computed == binary.LittleEndian.Uint32(b.read(4)), "the chunk at byte %d has a wrong checksum", at)
}

func (b *Backup) finish() {
	computed := b.hasher.Sum(nil)
	b.check(bytes.Equal(b.read(sha256.Size), computed), "its checksum is wrong")

	count, err := io.ReadFull(b.from, make([]byte, 1))
	b.check(count == 0, "there is extra data after its end")
	if b.err == nil && !errors.Is(err, io.EOF) {
		b.err = err
	}
}

// read returns the next bytes. After an error it returns zeros.
func (b *Backup) read(count int) []byte {
	data := make([]byte, count)
	if b.err != nil {
		return data
	}

	count, b.err = io.ReadFull(b.from, data)
	if errors.Is(b.err, io.EOF) || errors.Is(b.err, io.ErrUnexpectedEOF) {
		b.err = DamageError("it is truncated")
	}
	b.Size += int64(count)
	_, _ = b.hasher.Write(data) // never fails
	return data
}

func (b *Backup) check(holds bool, format string, arguments ...any) {
	if !holds && b.err == nil {
		b.err = DamageError(fmt.Sprintf(format, arguments...))
	}
}
