package backup

import (
	"bufio"
	"bytes"
	"cmp"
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

// Reader reads a backup and checks it: the head, then the state, then the records, and that nothing
// follows. Data that it returned before it found damage may be damaged, too. Only io.EOF of Records
// says that everything was right. Errors wrap ErrDamaged, or are those of the source.
type Reader struct {
	from     *bufio.Reader
	hasher   hash.Hash // of everything read
	size     int64     // of that, in bytes
	head     Head
	progress progress
	piece    int    // what is left of the current piece of the state, in bytes
	records  bool   // the state is read
	lines    []byte // returned last
	err      error  // the first one; io.EOF after the end

	converter *converter // nil unless the source is a backup of 0efb4f2
}

// NewReader reads the head. It converts a backup of commit 0efb4f2 to level 1, which changes the digest and
// takes as much memory as the state.
func NewReader(from io.Reader) (*Reader, error) {
	r := &Reader{from: bufio.NewReaderSize(from, lineBytes), hasher: sha256.New()}
	if err := r.convertLegacy(); err != nil {
		return nil, err
	}

	start := r.read(len(magic))
	switch name := magic[:len(magic)-1]; {
	case r.err != nil:
		return nil, r.err
	case string(start[:len(name)]) != name:
		return nil, damaged("this is no backup")
	case start[len(name)] > magic[len(name)]:
		return nil, newerError{fmt.Errorf("the backup has version %d of the format: %w", start[len(name)],
			cluster.ErrNewer)}
	case string(start) != magic:
		return nil, damaged("it has version %d of the format, and this program reads only version %d", start[len(name)],
			magic[len(name)])
	}
	length := r.length()
	if length > headBytes {
		return nil, damaged("its head has %d bytes", length)
	}
	data := r.read(length)
	if r.err != nil {
		return nil, r.err
	}
	var err error
	if r.head, err = cluster.Decode(data, "its head", headFields); err != nil {
		return nil, damaged("%v", err)
	}
	r.progress.logs = r.head.Logs
	return r, nil
}

// Head returns the content that the backup claims to have.
func (r *Reader) Head() Head { return r.head }

// State returns the source of the state. It ends where the state does.
func (r *Reader) State() io.Reader { return stateReader{r} }

type stateReader struct{ *Reader }

// Read implements io.Reader.
func (s stateReader) Read(data []byte) (int, error) {
	r := s.Reader
	if !r.records && r.piece == 0 && r.err == nil {
		r.piece = r.length()
		r.records = r.piece == 0
	}
	switch {
	case r.err != nil:
		return 0, r.err
	case r.records:
		return 0, io.EOF
	}
	count := copy(data, r.read(min(len(data), r.piece, lineBytes)))
	r.piece -= count
	return count, r.err
}

// Records returns the next records: whole lines of a city's log, which are valid until the next
// call. It skips what is left of the state. At the end, if everything was right, it returns io.EOF.
func (r *Reader) Records() (city dems.City, lines []byte, err error) {
	if !r.records {
		_, _ = io.Copy(io.Discard, r.State()) // r.err has the error
	}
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

// line reads a record.
func (r *Reader) line() {
	line, err := r.from.ReadSlice('\n')
	r.take(line, err)
	if errors.Is(err, bufio.ErrBufferFull) {
		r.err = damaged("record %d of a city log is no line", r.progress.done.Records)
	}
	if r.err == nil {
		r.progress.add(line)
		r.lines = append(r.lines, line...)
	}
}

// finish checks the end. It sets the error to io.EOF if everything was right.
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
		r.err = damaged("something follows on its end")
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

// read returns the next bytes, at most lineBytes. They are valid until the next call.
func (r *Reader) read(count int) []byte {
	if r.err != nil {
		return nil
	}
	data, err := r.from.Peek(count)
	r.take(data, err)
	_, _ = r.from.Discard(len(data)) // they are in the buffer
	return data
}

// take counts and hashes what was read, and keeps the error.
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
func (r *Reader) skipRest() (err error) {
	for err == nil {
		_, _, err = r.Records()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Verify checks all of a backup, and that a cluster can be restored from it. It returns the head
// and the size in bytes. It takes as much memory as the state.
func Verify(from io.Reader) (Head, int64, error) {
	r, err := NewReader(from)
	if err != nil {
		return Head{}, 0, err
	}
	machine, err := fsm.Restore(r.State(), r.head.Cities)
	if err == nil && machine.Cities().String() != r.head.Cities.String() { // from level 2 on, it has its own
		err = damaged("its head and its state differ about the cities")
	}
	if err == nil {
		err = r.head.Describes(machine.BackupID(), machine.Logs())
	}
	switch {
	case r.err != nil:
		err = r.err // the more precise error
	case errors.Is(err, cluster.ErrNewer):
		// Only the checksum tells a newer state from one whose version is damaged.
		err = cmp.Or(r.skipRest(), error(newerError{fmt.Errorf("the state in the backup: %w", cluster.ErrNewer)}))
	case errors.Is(err, fsm.ErrSnapshot):
		err = damaged("its state: %v", err)
	}
	if err == nil {
		err = r.skipRest()
	}
	if err != nil {
		return Head{}, 0, err
	}
	return r.head, r.sourceSize(), nil
}
