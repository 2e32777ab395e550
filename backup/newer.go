package backup

import (
	"crypto/sha256"
	"errors"
	"io"

	"dems"
	"dems/cluster"
)

// InspectAny is like Inspect, for callers that store a backup but do not restore it. It also accepts a backup whose
// format or state is newer than this binary, if its checksum is right, and then sets Contents.Newer.
// docs/internals/formats.md says what later formats must preserve to allow that.
//
// It computes the state's digest while it reads the records, and so needs little memory. It does not check the invariants.
func InspectAny(from io.Reader) (Contents, error) {
	r := newReader(from)
	contents, err := r.inspect(outlineState)
	if !errors.Is(err, cluster.ErrNewer) {
		return contents, err
	}

	// If only the state is newer, checkState has set r.level and read to the end. If the format is newer, reading has
	// stopped after the version.
	if r.level == 0 {
		r.readNewerHead()
		r.skipToChecksum()
	}
	if !errors.Is(r.err, io.EOF) {
		return Contents{}, r.err
	}
	return Contents{Head: r.head, Bytes: r.size, Level: r.level, Newer: true}, nil
}

// readNewerHead takes the cities and the ID from the header of a newer format, if it still begins with them.
// It consumes nothing.
func (r *Reader) readNewerHead() {
	const lengthBytes = 4

	data, err := r.from.Peek(lengthBytes + headBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		r.take(nil, err)
		return
	}

	var (
		text string
		id   cluster.BackupID
	)
	c := cluster.NewReader(data[min(lengthBytes, len(data)):])
	cluster.Text(c, &text, headBytes)
	cluster.BackupIDFields(c, &id)

	cities, err := dems.ParseCities(text)
	if c.Err() == nil && err == nil && cities.String() == text {
		r.head = Head{ID: id, Cities: cities}
	}
}

// skipToChecksum reads the rest of the source without interpreting it, and verifies the checksum in its last 32 bytes.
func (r *Reader) skipToChecksum() {
	for r.err == nil {
		data, err := r.from.Peek(lineBytes)
		if err != nil && !errors.Is(err, io.EOF) {
			r.take(nil, err)
			return
		}

		r.read(max(0, len(data)-sha256.Size))
		if err != nil {
			r.finish()
		}
	}
}
