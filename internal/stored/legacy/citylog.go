package legacy

import (
	"bufio"
	"bytes"
	"io"
	"slices"

	"dems"
)

// IndexHeader begins the index of a city log.
const IndexHeader = "dems city log index 1 "

// maxLineBytes is more than any record has.
const maxLineBytes = 64 << 10

// endings are the ends of the records that level 1 has reworded. Digests cover both wordings, so they are
// spelled out here, and do not follow the advice that clients get.
var endings = []ending{
	endingOf("Managers add and remove events of their own city only; ask a manager of the event's city.",
		"A manager adds and removes events of the own city only; ask a manager of the event's city."),
	endingOf("Customers act for themselves only; ask a manager to act for another customer.",
		"A customer acts for itself only; ask a manager to act for somebody else."),
	endingOf("This key was used for another request; use a new key for a new request.",
		"This key came with another request before; use a new key for a new request."),
}

type ending struct{ level1, legacy []byte }

func endingOf(level1, legacy string) ending {
	const end = "\"}}\n"
	return ending{level1: []byte(level1 + end), legacy: []byte(legacy + end)}
}

// Reword returns a record of level 1 as the prototype wrote it. It does not change its argument.
func Reword(record []byte) []byte {
	for _, e := range endings {
		if start, found := bytes.CutSuffix(record, e.level1); found {
			return slices.Concat(start, e.legacy)
		}
	}
	return record
}

// OrderedRecords returns the whole lines of a city log that record changes. It skips the lines between them that record
// reads served by this node. A line that is too long ends it with bufio.ErrBufferFull.
func OrderedRecords(file io.Reader) io.Reader {
	return &orderedRecords{lines: bufio.NewReaderSize(file, maxLineBytes)}
}

type orderedRecords struct {
	lines *bufio.Reader
	rest  []byte // of the current record
}

func (r *orderedRecords) Read(data []byte) (int, error) {
	for len(r.rest) == 0 {
		line, err := r.lines.ReadSlice('\n')
		if err != nil {
			return 0, err
		}
		if isOrdered(line) {
			r.rest = line
		}
	}

	count := copy(data, r.rest)
	r.rest = r.rest[count:]
	return count, nil
}

func isOrdered(line []byte) bool {
	_, rest, _ := bytes.Cut(line, []byte(`,"op":"`))
	name, _, _ := bytes.Cut(rest, []byte{'"'})
	op, known := dems.ParseOp(string(name))
	return known && op.Mutates()
}
