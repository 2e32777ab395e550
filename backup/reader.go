package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// Reader reads a backup and checks it: the header, then the state, then the history, and that nothing follows. It may
// return damaged data before it detects the damage. The backup is known to be intact only once Records has returned
// io.EOF, or History has succeeded. Errors either wrap ErrDamaged or come from the source.
type Reader struct {
	from       *bufio.Reader
	hasher     hash.Hash // of everything read
	size       int64     // number of bytes read
	head       Head
	progress   progress
	piece      int     // what is left of the current piece of the state, in bytes
	stateEnded bool    // the whole state has been read
	lines      []byte  // the last result of Records
	part       rawPart // the last part that nextPart has read
	err        error   // the first one; io.EOF after the end

	level cluster.Level // of the state, once checkState has found it newer than this binary

	converter *converter // nil unless the source is a backup of 0efb4f2
}

// NewReader reads the header. It converts a backup of commit 0efb4f2 to level 1, which changes the digest and
// takes as much memory as the state.
func NewReader(from io.Reader) (*Reader, error) {
	r := newReader(from)
	if err := r.readHead(); err != nil {
		return nil, err
	}
	return r, nil
}

func newReader(from io.Reader) *Reader {
	return &Reader{from: bufio.NewReaderSize(from, lineBytes), hasher: sha256.New()}
}

func (r *Reader) readHead() error {
	if err := r.convertLegacy(); err != nil {
		return err
	}

	start := r.read(len(magic) + 1)
	if r.err != nil {
		return r.err
	}
	version := start[len(magic)]
	switch {
	case string(start[:len(magic)]) != magic:
		return damaged("this is not a backup")
	case version > laterVersion:
		return newerError{fmt.Errorf("the backup has version %d of the format: %w", version, cluster.ErrNewer)}
	case version < plainVersion:
		return damaged("it has format version %d, but this binary reads versions %d to %d", version,
			plainVersion, laterVersion)
	}

	length := r.length()
	if length > headBytes {
		return damaged("its header has %d bytes", length)
	}
	data := r.read(length)
	if r.err != nil {
		return r.err
	}
	var err error
	if r.head, err = cluster.Decode(data, "its header", headFields); err != nil {
		return damaged("%v", err)
	}
	r.progress.logs, r.head.Parts = r.head.Logs, version >= partsVersion
	if version == laterVersion {
		return r.readLater()
	}
	return nil
}

// readLater reads the piece that follows the header into r.head.Later.
func (r *Reader) readLater() (err error) {
	data := r.appendRead(nil, r.length())
	if r.err != nil {
		return r.err
	}
	if r.head.Later, err = cluster.Decode(data, "its list of later changes", fsm.CarryOverFields); err != nil {
		return damaged("%v", err)
	}
	return nil
}

// appendRead appends the next count bytes to dst. It reads in steps, so a corrupt count cannot cause a large allocation.
func (r *Reader) appendRead(dst []byte, count int) []byte {
	for ; r.err == nil && count > 0; count -= lineBytes {
		dst = append(dst, r.read(min(count, lineBytes))...)
	}
	return dst
}

// Head returns the content that the backup claims to have.
func (r *Reader) Head() Head { return r.head }

// State returns a reader for the snapshot in the backup. It returns io.EOF at the end of the snapshot.
func (r *Reader) State() io.Reader { return stateReader{r} }

type stateReader struct{ *Reader }

// Read implements io.Reader.
func (s stateReader) Read(data []byte) (int, error) {
	r := s.Reader
	// The state is stored in pieces, each preceded by its length. An empty piece marks the end.
	if !r.stateEnded && r.piece == 0 && r.err == nil {
		r.piece = r.length()
		r.stateEnded = r.piece == 0
	}
	switch {
	case r.err != nil:
		return 0, r.err
	case r.stateEnded:
		return 0, io.EOF
	}
	count := copy(data, r.read(min(len(data), r.piece, lineBytes)))
	r.piece -= count
	return count, r.err
}

// Records returns the next records: whole lines of a city's log, which are valid until the next
// call. It skips what is left of the state. At the end, if everything was right, it returns io.EOF.
// If the header has Parts, it returns only records of level 1, and checks them only by the checksum.
func (r *Reader) Records() (city dems.City, lines []byte, err error) {
	if r.head.Parts {
		return r.recordsOfParts()
	}

	r.skipState()
	r.lines = r.lines[:0]
	for r.err == nil && len(r.lines) < pieceBytes {
		next, more, err := r.progress.next()
		switch {
		case err != nil:
			r.err = damaged("%v", err)
		case len(r.lines) > 0 && (!more || next != city):
			return city, r.lines, nil
		case !more:
			r.finish()
		default:
			city = next
			r.line()
		}
	}
	if r.err != nil {
		return dems.City{}, nil, r.err
	}
	return city, r.lines, nil
}

func (r *Reader) skipState() {
	if !r.stateEnded {
		_, _ = io.Copy(io.Discard, r.State()) // r.err has the error
	}
}

// line reads one city log record, and appends it to r.lines.
func (r *Reader) line() {
	line, err := r.from.ReadSlice('\n')
	r.take(line, err)
	if errors.Is(err, bufio.ErrBufferFull) {
		r.err = damaged("record %d of a city log is not a line", r.progress.done.Records)
	}
	if r.err == nil {
		r.progress.add(line)
		r.lines = append(r.lines, line...)
	}
}

// finish verifies the checksum, and that nothing follows it. On success, it sets r.err to io.EOF.
func (r *Reader) finish() {
	computed := r.hasher.Sum(nil)
	if stored := r.read(sha256.Size); r.err != nil {
		return
	} else if !bytes.Equal(computed, stored) {
		r.err = damaged("its checksum is wrong")
		return
	}
	switch _, err := r.from.ReadByte(); {
	case err == nil:
		r.err = damaged("there is extra data after its end")
	case errors.Is(err, io.EOF):
		r.err = io.EOF
	default:
		r.err = fmt.Errorf("read backup: %w", err)
	}
}

// length reads the length of a piece.
func (r *Reader) length() int {
	if data := r.read(4); r.err == nil {
		return int(binary.LittleEndian.Uint32(data))
	}
	return 0
}

// read returns the next count bytes, which are valid until the next call. count must not exceed lineBytes.
func (r *Reader) read(count int) []byte {
	if r.err != nil {
		return nil
	}
	data, err := r.from.Peek(count)
	r.take(data, err)
	_, _ = r.from.Discard(len(data)) // they are in the buffer
	return data
}

// take adds data, which was just read, to the size and the checksum. It records err, the error of that read, in r.err.
func (r *Reader) take(data []byte, err error) {
	r.size += int64(len(data))
	_, _ = r.hasher.Write(data) // never fails
	switch {
	case errors.Is(err, io.EOF):
		r.err = damaged("it is truncated")
	case err != nil:
		r.err = fmt.Errorf("read backup: %w", err)
	}
}

// skipRest reads to the end. It returns nil if everything was right.
func (r *Reader) skipRest() error {
	for r.err == nil {
		if r.head.Parts {
			r.nextPart()
		} else {
			_, _, _ = r.Records() // r.err has the error
		}
	}

	if errors.Is(r.err, io.EOF) {
		return nil
	}
	return r.err
}
