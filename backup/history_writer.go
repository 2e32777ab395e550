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

// ErrSource means that the source passed to Level1 has failed, or that its records do not match the state. The backup
// can continue, with the records from another source or without them.
var ErrSource = errors.New("the records are unusable")

// Level1 copies the level-1 records that log describes from source. The header must have Parts set. source
// yields whole lines from the first record on, and any beyond log.Records are ignored. If source is at fault,
// the error wraps ErrSource.
func (w *Writer) Level1(log fsm.CityLog, source iter.Seq2[[]byte, error]) error {
	w.beginPart()

	err := w.copyRecords(log, source)
	if err != nil {
		// Some records may have been written already, and a stream cannot be rewound. This tells readers to discard them.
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
				_, _, err := copied.next() // checks the chain digest
				return err
			}
		}
	}
	return fmt.Errorf("the log of %s ends after %d of %d records", log.City, copied.done.Records, log.Records)
}

// Segment adds a packed segment. The header must have Parts set, and numbers must ascend. A nil packed marks the segment
// as missing. Leaving out the call means the same, but the mark shows a reader that the backup is still making progress.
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
