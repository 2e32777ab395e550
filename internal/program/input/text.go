// Package input reads text as people type and save it: files, streams, single values and lists. It also reads and
// edits files of environment variables.
//
// It belongs at the edge. Stored data and messages between servers never pass through it. It starts
// no goroutine.
package input

import (
	"bufio"
	"bytes"
	"io"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const byteOrderMark = "\ufeff"

// ReadFile is os.ReadFile followed by Decode.
func ReadFile(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Decode(data), nil
}

// Decode returns what NewReader reads from data. Text that needs no change is not copied.
func Decode(data []byte) []byte {
	if isPlain(data) {
		return data
	}

	// Reading from memory cannot fail, and the decoders replace what they cannot decode.
	decoded, _ := io.ReadAll(NewReader(bytes.NewReader(data)))
	return decoded
}

func isPlain(data []byte) bool {
	if len(data) > 0 && mayBeUTF16(data[0]) || bytes.HasPrefix(data, []byte(byteOrderMark)) {
		return false
	}
	return bytes.IndexByte(data, '\r') < 0 && !bytes.Contains(data, []byte("\n"+byteOrderMark))
}

// NewReader returns a reader of the text in UTF-8, with LF for every CRLF and CR. A byte order mark
// selects UTF-8 or UTF-16. Text without one is taken as UTF-8, and invalid bytes stay as they
// are. Marks are dropped at the start of every line, where concatenated files have them.
//
// The reader passes on a line as soon as it is complete, so it suits a dialogue through pipes.
func NewReader(source io.Reader) io.Reader {
	return &reader{source: bufio.NewReader(source)}
}

type reader struct {
	source  *bufio.Reader
	decoded io.Reader // nil until the encoding is known
}

func (r *reader) Read(buffer []byte) (int, error) {
	if r.decoded == nil {
		start, err := r.source.Peek(1)
		if err != nil {
			return 0, err
		}

		// BOMOverride waits for three bytes, which would hold back a short first line.
		var decoded io.Reader = r.source
		if mayBeUTF16(start[0]) {
			decoded = transform.NewReader(r.source, unicode.BOMOverride(transform.Nop))
		}
		r.decoded = transform.NewReader(decoded, &lines{})
	}
	return r.decoded.Read(buffer)
}

// mayBeUTF16 reports whether a byte order mark of UTF-16 can begin with first.
func mayBeUTF16(first byte) bool { return first == 0xfe || first == 0xff }

// lines is a transform.Transformer that ends every line with LF and drops the marks at its start.
type lines struct {
	inLine  bool
	afterCR bool
}

func (l *lines) Reset() { *l = lines{} }

func (l *lines) Transform(target, source []byte, atEOF bool) (written, read int, err error) {
	for read < len(source) {
		rest := source[read:]

		switch {
		case !l.inLine && bytes.HasPrefix(rest, []byte(byteOrderMark)):
			read += len(byteOrderMark)
			continue
		case !l.inLine && !atEOF && bytes.HasPrefix([]byte(byteOrderMark), rest):
			return written, read, transform.ErrShortSrc
		case l.afterCR && rest[0] == '\n':
			l.afterCR = false
			read++
			continue
		case written == len(target):
			return written, read, transform.ErrShortDst
		}

		if plain := plainPrefix(rest[:min(len(rest), len(target)-written)]); len(plain) > 0 {
			written += copy(target[written:], plain)
			read += len(plain)
			l.inLine, l.afterCR = true, false
			continue
		}

		l.inLine, l.afterCR = false, rest[0] == '\r'
		target[written] = '\n'
		written++
		read++
	}
	return written, read, nil
}

// plainPrefix returns the bytes before the first CR or LF.
func plainPrefix(text []byte) []byte {
	for i, b := range text {
		if b == '\r' || b == '\n' {
			return text[:i]
		}
	}
	return text
}
