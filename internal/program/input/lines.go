package input

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// Lines reads the lines that are not blank from a text, as NewReader decodes it. Its memory is
// bounded however long they are.
type Lines struct {
	text    *bufio.Reader
	number  int
	tooLong bool // the rest of the last line is still to be skipped
}

// NewLines returns a reader of lines of at most limit bytes, without their ends.
func NewLines(source io.Reader, limit int) *Lines {
	return &Lines{text: bufio.NewReaderSize(NewReader(bufio.NewReaderSize(source, limit)), limit+1)}
}

// Next returns the next line without its end, and its number, which counts blank lines, too. The line is valid until
// the next call. If a line is too long, Next returns its first limit+1 bytes as soon as they have arrived, and skips
// the rest.
//
// The error is io.EOF after the last line, which needs no end. A line that another error cuts short
// is not returned.
func (l *Lines) Next() (line []byte, number int, err error) {
	for {
		line, err = l.text.ReadSlice('\n')
		isRest := l.tooLong
		l.tooLong = errors.Is(err, bufio.ErrBufferFull)
		if err != nil && !l.tooLong && (err != io.EOF || len(line) == 0) {
			return nil, l.number + 1, err
		}
		if isRest {
			continue
		}

		l.number++
		if l.tooLong || len(bytes.TrimFunc(line, IsSpace)) > 0 {
			return bytes.TrimSuffix(line, []byte("\n")), l.number, nil
		}
	}
}
