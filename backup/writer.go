package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"dems"
	"dems/cluster"
	"dems/fsm"
)

// Writer writes a backup: first the state, then the records of each city's log, in the order of the cities. If the header
// has Parts, Level1 and Segment take the place of Records. No single write is much larger than 256 KiB. After an error
// it writes nothing more.
type Writer struct {
	to         io.Writer
	hasher     hash.Hash
	progress   progress
	parts      bool  // as Head.Parts
	stateBegun bool  // some of the state was written
	stateEnded bool  // the state is complete
	err        error // the first one
}

// NewWriter writes the header.
func NewWriter(to io.Writer, head Head) (*Writer, error) {
	w := &Writer{to: to, hasher: sha256.New(), parts: head.Parts}
	version := byte(partsVersion)
	switch {
	case !head.Later.IsEmpty() && !head.Parts:
		return nil, errors.New("backup: a list of later changes needs the format with parts")
	case !head.Later.IsEmpty():
		version = laterVersion
	case !head.Parts:
		version, w.progress.logs = plainVersion, head.Logs
	}

	w.write(append([]byte(magic), version))
	w.piece(cluster.Append(nil, &head, headFields))
	if version == laterVersion {
		w.piece(cluster.Append(nil, &head.Later, fsm.CarryOverFields))
	}
	return w, w.err
}

// State returns the writer that takes the state, as one whole snapshot.
func (w *Writer) State() io.Writer { return stateWriter{w} }

type stateWriter struct{ *Writer }

// Write implements io.Writer.
func (s stateWriter) Write(data []byte) (int, error) {
	if s.stateEnded {
		s.fail(errors.New("the state comes before the records"))
	}
	for piece := range slices.Chunk(data, pieceBytes) {
		s.stateBegun = true
		s.piece(piece)
	}
	if s.err != nil {
		return 0, s.err
	}
	return len(data), nil
}

// endState writes the end of the state, once.
func (w *Writer) endState() {
	if !w.stateBegun {
		w.fail(errors.New("the state comes before the records, and there is no state"))
	}
	if !w.stateEnded {
		w.stateEnded = true
		w.piece(nil)
	}
}

// Records adds whole lines to a city's log.
func (w *Writer) Records(city dems.City, lines []byte) error {
	w.endState()
	for line := range bytes.Lines(lines) {
		next, more, err := w.progress.next()
		switch {
		case err != nil:
			w.fail(err)
		case !more || next != city:
			w.fail(fmt.Errorf("a record of %s is not the next one", city))
		case !isRecord(line):
			w.fail(fmt.Errorf("record %d of %s is no line", w.progress.done.Records, city))
		default:
			w.progress.add(line)
		}
	}
	for piece := range slices.Chunk(lines, pieceBytes) {
		w.write(piece)
	}
	return w.err
}

// Close finishes the backup with its checksum. Without Parts, all records that the header counts must have been
// written. It does not close the underlying writer.
func (w *Writer) Close() error {
	w.endState()
	if city, more, err := w.progress.next(); err != nil {
		w.fail(err)
	} else if more {
		w.fail(fmt.Errorf("records of %s are missing", city))
	}
	if w.parts {
		w.write([]byte{endPart})
	}

	w.write(w.hasher.Sum(nil))
	err := w.err
	w.fail(errors.New("it is closed"))
	return err
}

// fail keeps the first error.
func (w *Writer) fail(err error) {
	if w.err == nil {
		w.err = fmt.Errorf("backup: %w", err)
	}
}

// piece writes data with its length before it.
func (w *Writer) piece(data []byte) {
	w.write(append(binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(data)), uint32(len(data))), data...))
}

func (w *Writer) write(data []byte) {
	if w.err != nil {
		return
	}
	_, _ = w.hasher.Write(data) // never fails
	if _, err := w.to.Write(data); err != nil {
		w.err = fmt.Errorf("write backup: %w", err)
	}
}
