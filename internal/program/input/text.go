// Package input reads text as people type and save it: files, streams, single values and lists. It also reads and
// edits files of environment variables.
//
// It belongs at the edge. Stored data and messages between servers never pass through it. It starts
// no goroutine.
package input

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

// marks lists the byte order marks. That of UTF-32LE begins with that of UTF-16LE, so it comes first.
// unicode.BOMOverride is not suitable: it lacks UTF-32, and it holds back a stream's first two bytes.
var marks = []struct {
	bytes    string
	encoding encoding.Encoding
}{
	{"\xef\xbb\xbf", encoding.Nop},
	{"\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{"\xfe\xff", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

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
	for _, mark := range marks {
		if bytes.HasPrefix(data, []byte(mark.bytes)) {
			return false
		}
	}
	return bytes.IndexByte(data, '\r') < 0 && !bytes.Contains(data, []byte("\n"+byteOrderMark))
}

// NewReader returns a reader of the text in UTF-8, with LF for every CRLF and CR. A byte order mark
// selects UTF-8, UTF-16 or UTF-32. Text without one is taken as UTF-8, and invalid bytes stay as they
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
		found, err := detect(r.source)
		if err != nil {
			return 0, err
		}
		r.decoded = transform.NewReader(found.NewDecoder().Reader(r.source), &lines{})
	}
	return r.decoded.Read(buffer)
}

// detect returns the encoding of a stream. It consumes nothing.
func detect(source *bufio.Reader) (encoding.Encoding, error) {
	for _, mark := range marks {
		found, err := beginsWith(source, mark.bytes)
		if found || err != nil {
			return mark.encoding, err
		}
	}
	return encoding.Nop, nil
}

// beginsWith waits for another byte only while all bytes so far match.
func beginsWith(source *bufio.Reader, prefix string) (bool, error) {
	for i := range len(prefix) {
		start, err := source.Peek(i + 1)
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		if err != nil || start[i] != prefix[i] {
			return false, err
		}
	}
	return true, nil
}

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
