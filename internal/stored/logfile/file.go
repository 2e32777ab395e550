package logfile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"dems/cluster"
)

const (
	magic         = "DEMSRLOG"
	formatVersion = 1
	// prefixBytes covers the magic, the format version, and the length of the whole file.
	prefixBytes = len(magic) + 1 + 4

	// MaxEntriesBytes limits the entries of one file, which writers and readers hold in memory. With a file every two
	// seconds, it is enough for more than 30,000 orders a second.
	MaxEntriesBytes = 12 << 20
	// maxFileBytes leaves room for the prefix, the head and the checksum.
	maxFileBytes = MaxEntriesBytes + 1<<10
)

var (
	// ErrDamaged means that a file is not as it was written.
	ErrDamaged = errors.New("it is damaged")
	// ErrIncomplete means that a file ends early, as it does after an interrupted copy.
	ErrIncomplete = errors.New("it is incomplete")
	// ErrForeign means that a file has another format.
	ErrForeign = errors.New("it is not a file of a DEMS log archive")
)

// Encode returns the name and the content of the file that holds r. The content comes in pieces, so that the entries
// are not copied.
func (r *Range) Encode() (name Name, pieces [][]byte) {
	head := cluster.Append(nil, &r.Head, headFields)
	length := prefixBytes + len(head) + len(r.Encoded) + sha256.Size
	start := binary.LittleEndian.AppendUint32(append([]byte(magic), formatVersion), uint32(length))
	start = append(start, head...)

	hash := sha256.New()
	hash.Write(start)
	hash.Write(r.Encoded)
	checksum := hash.Sum(nil)
	return r.name(checksum), [][]byte{start, r.Encoded, checksum}
}

// Decode checks the content of a file, and returns its range, which shares memory with data. The error wraps
// ErrDamaged, ErrIncomplete, ErrForeign or cluster.ErrNewer.
func Decode(data []byte) (*Range, error) {
	if err := checkEnvelope(data); err != nil {
		return nil, err
	}

	r := new(Range)
	c := cluster.NewReader(data[prefixBytes : len(data)-sha256.Size])
	headFields(c, &r.Head)
	r.Encoded = c.Data()
	if err := cmp.Or(c.Err(), r.checkEntries()); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return r, nil
}

// checkEnvelope checks the prefix and the checksum, which every version of the format has.
func checkEnvelope(data []byte) error {
	if !bytes.HasPrefix([]byte(magic), data[:min(len(data), len(magic))]) {
		return ErrForeign
	}
	if len(data) < prefixBytes+sha256.Size {
		return fmt.Errorf("%w: it has only %d bytes", ErrIncomplete, len(data))
	}

	length := int64(binary.LittleEndian.Uint32(data[len(magic)+1:]))
	end := len(data) - sha256.Size
	switch version := data[len(magic)]; {
	case int64(len(data)) < length:
		return fmt.Errorf("%w: it has %d of %d bytes", ErrIncomplete, len(data), length)
	case int64(len(data)) > length:
		return fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, len(data), length)
	case sha256.Sum256(data[:end]) != [sha256.Size]byte(data[end:]):
		return fmt.Errorf("%w: its checksum is wrong", ErrDamaged)
	case version != formatVersion:
		return fmt.Errorf("it has format version %d: %w", version, cluster.ErrNewer)
	}
	return nil
}

// Read is Decode for the file at path. If the file has a Name, that must match its content.
func Read(path string) (*Range, error) {
	data, err := readBounded(path)
	if err != nil {
		return nil, err
	}
	r, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	actual := r.name(data[len(data)-sha256.Size:])
	if name, isNamed := ParseName(filepath.Base(path)); isNamed && name != actual {
		return nil, fmt.Errorf("%s: %w: it has the content of %s", path, ErrDamaged, actual)
	}
	return r, nil
}

func readBounded(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular(): // opening a pipe would block
		return nil, fmt.Errorf("%s: %w", path, ErrForeign)
	case info.Size() > maxFileBytes:
		return nil, fmt.Errorf("%s: %w: it is too large, with %d bytes where the limit is %d", path, ErrForeign,
			info.Size(), maxFileBytes)
	}

	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close() // only read

	data := make([]byte, info.Size())
	if _, err := io.ReadFull(file, data); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, nil
}
