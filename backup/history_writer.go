package backup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"

	"dems/fsm"
)

// ErrSource means that a source has failed or has other records than the state. The backup can go on,
// with the records of another source or without them.
var ErrSource = errors.New("the records are unusable")

// Level1 adds the level-1 records of a city to a backup whose head has Parts. The source yields whole
// lines from the first record on, and may have more than the log counts. The error wraps ErrSource if
// it is the source's.
func (w *Writer) Level1(log fsm.CityLog, source iter.Seq2[[]byte, error]) error {
	w.beginPart()

	err := w.copyRecords(log, source)
	if err != nil {
		w.part(voidPart, log.City[:], nil)
	}

	switch {
	case w.err != nil:
		return w.err
	case err != nil:
		return fmt.Errorf("%w: %w", ErrSource, err)
	}
	return nil
}

func (w *Writer) copyRecords(log fsm.CityLog, source iter.Seq2[[]byte, error]) error {
	var piece []byte
	copied := progress{logs: []fsm.CityLog{log}}

	for lines, err := range source {
		if err := errors.Join(err, w.err); err != nil {
			return err
		}

		for line := range bytes.Lines(lines) {
			if !isRecord(line) {
				return fmt.Errorf("record %d of %s is no line", copied.done.Records, log.City)
			}
			if len(piece)+len(line) > pieceBytes {
				w.part(recordsPart, log.City[:], piece)
				piece = piece[:0]
			}

			piece = append(piece, line...)
			copied.add(line)
			if copied.done.Records == log.Records {
				w.part(recordsPart, log.City[:], piece)
				_, _, err := copied.next()
				return err
			}
		}
	}
	return fmt.Errorf("the log of %s ends after %d of %d records", log.City, copied.done.Records, log.Records)
}

// Segment adds a packed segment to a backup whose head has Parts. Numbers have to ascend. Nil says that
// the backup lacks the segment, as leaving it out does, but shows a reader that the backup goes on.
func (w *Writer) Segment(number uint64, packed []byte) error {
	w.beginPart()
	w.part(segmentPart, binary.LittleEndian.AppendUint64(nil, number), packed)
	return w.err
}

func (w *Writer) beginPart() {
	w.endState()
	if !w.parts {
		w.fail(errors.New("its head says that it has no parts"))
	}
}

func (w *Writer) part(kind byte, subject, data []byte) {
	w.write(binary.LittleEndian.AppendUint32(append([]byte{kind}, subject...), uint32(len(data))))
	for piece := range slices.Chunk(data, pieceBytes) {
		w.write(piece)
	}
}
