package backup

import (
	"crypto/sha256"
	"errors"
	"io"

	"dems"
	"dems/cluster"
)

// InspectAny is Inspect for a program that only keeps the backup. It accepts one whose format or state is
// newer than this program if it is whole, and sets Contents.Newer. docs/internals/formats.md says what
// later formats keep for that.
//
// It checks the state's digest as the records pass, and so needs little memory. It does not check the invariants.
func InspectAny(from io.Reader) (Contents, error) {
	r := newReader(from)
	contents, err := r.inspect(outlineState)
	if !errors.Is(err, cluster.ErrNewer) {
		return contents, err
	}

	if r.level == 0 { // the format is newer; a newer state has been read to the end
		r.readNewerHead()
		r.skipToChecksum()
	}
	if !errors.Is(r.err, io.EOF) {
		return Contents{}, r.err
	}
	return Contents{Head: r.head, Bytes: r.size, Level: r.level, Newer: true}, nil
}

// readNewerHead takes the cities and the ID from the head of a newer format, if it still begins with them.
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

// skipToChecksum reads bytes of unknown meaning up to the last 32 of the source, and checks the end.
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
