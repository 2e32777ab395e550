package sheet

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// FlagEncoding names the encoding of a text file that is not UTF-8 and has no byte order mark.
const FlagEncoding = "encoding"

const (
	byteOrderMark = "\ufeff"
	saveAsUTF8    = "save the file as UTF-8"
)

// parseEncoding returns the encoding that browsers know by name. It returns nil for UTF-8, which is the default.
func parseEncoding(name string) (encoding.Encoding, error) {
	if foldName(name) == "macroman" {
		return charmap.Macintosh, nil
	}

	named, err := htmlindex.Get(name)
	if err != nil {
		return nil, errors.New("use the name of an encoding, such as windows-1252 or macintosh")
	}
	if named == unicode.UTF8 {
		return nil, nil
	}
	return named, nil
}

// EncodingError is the error for a text file that can be read only if --encoding specifies its encoding.
type EncodingError struct{ problem Problem }

// Problem returns the question about the encoding. It advises no answer, because a wrong one garbles names.
func (e *EncodingError) Problem() *Problem { return &e.problem }

func (e *EncodingError) Error() string {
	text := e.problem.Error()
	for _, answer := range e.problem.Answers {
		text += fmt.Sprintf("; %s %s", &answer, answer.Why)
	}
	return text
}

func askEncoding(line int, cause string, answers ...Flag) error {
	return &EncodingError{Problem{Location: Location{Line: line}, Cause: cause, Answers: answers}}
}

// text is a text file whose encoding is known. Unlike input.NewReader, it keeps line ends, which may be part of a
// description.
type text struct {
	file     *io.SectionReader
	encoding encoding.Encoding // nil for UTF-8, and for UTF-16 with a byte order mark
}

func (t text) bytes() io.Reader { return io.NewSectionReader(t.file, 0, t.file.Size()) }

// open returns a new reader of the text in UTF-8, without a byte order mark.
func (t text) open() *bufio.Reader {
	decoder := unicode.BOMOverride(encoding.UTF8Validator)
	if t.encoding != nil {
		decoder = t.encoding.NewDecoder()
	}
	reader := bufio.NewReaderSize(transform.NewReader(t.bytes(), decoder), 64<<10)

	for {
		start, _ := reader.Peek(len(byteOrderMark)) // the next read reports an error again
		if string(start) != byteOrderMark {
			return reader
		}
		_, _ = reader.Discard(len(start))
	}
}

// decode checks that all of file, which begins with start, can be decoded. It uses named, which may be nil, only for a
// file that is not UTF-8, so that a job that always passes --encoding does not garble one that is.
func decode(file *io.SectionReader, start []byte, named encoding.Encoding) (text, error) {
	plain := text{file: file}
	if wide, err := checkWide(start, named); wide || err != nil {
		return text{file, named}, err
	}

	// BOMOverride does not validate what follows the mark of UTF-8.
	_, err := io.Copy(io.Discard, transform.NewReader(plain.open(), encoding.UTF8Validator))
	if !errors.Is(err, encoding.ErrInvalidUTF8) {
		return plain, err
	}

	found, err := surveyText(plain.bytes(), false)
	_, isSingleByte := named.(*charmap.Charmap) // other encodings have sequences that look like UTF-8
	switch {
	case err != nil:
		return plain, err
	case bytes.HasPrefix(start, []byte(byteOrderMark)):
		return plain, fmt.Errorf("the file begins with the byte order mark of UTF-8, but line %d has bytes that are not "+
			"UTF-8; correct that line, and %s", found.invalidLine, saveAsUTF8)
	case found.utf8Line != 0 && (named == nil || isSingleByte):
		return plain, fmt.Errorf("the file mixes encodings: line %d has UTF-8, and line %d has bytes that are not; %s",
			found.utf8Line, found.invalidLine, saveAsUTF8)
	case named == nil:
		word := wordAt(file, found.invalidOffset)
		return plain, askEncoding(found.invalidLine, "the file is not UTF-8, so its encoding is unknown; choose the one "+
			"that spells the word correctly, or "+saveAsUTF8,
			Flag{Name: FlagEncoding, Value: "windows-1252", Why: readingOf(word, charmap.Windows1252) + " (Windows-1252)"},
			Flag{Name: FlagEncoding, Value: "macintosh", Why: readingOf(word, charmap.Macintosh) + " (Mac Roman)"})
	}

	decoded := text{file, named}
	if found, err = surveyText(decoded.open(), true); err == nil && found.invalidLine != 0 {
		err = fmt.Errorf("line %d has bytes that are not %s; pass another --encoding, or %s", found.invalidLine, named, saveAsUTF8)
	}
	return decoded, err
}

// checkWide handles a file that has NUL bytes in start, and no byte order mark of UTF-16. It reports whether named is
// UTF-16, which explains them, and otherwise rejects the file.
func checkWide(start []byte, named encoding.Encoding) (isNamed bool, err error) {
	const unmarked = "the file is UTF-16 without a byte order mark; choose its encoding, or " + saveAsUTF8

	var shape []byte
	for _, b := range start[:min(len(start), 4)] {
		shape = append(shape, "0x"[min(b, 1)])
	}
	hasMark := func(mark string) bool { return bytes.HasPrefix(start, []byte(mark)) }
	name, _ := htmlindex.Name(cmp.Or(named, unicode.UTF8)) // parseEncoding returns only encodings that have names

	switch {
	case hasMark("\xff\xfe\x00\x00"), hasMark("\x00\x00\xfe\xff"), string(shape) == "x000", string(shape) == "000x":
		return false, errors.New("the file is UTF-32, which cannot be imported; " + saveAsUTF8)
	case hasMark("\xff\xfe"), hasMark("\xfe\xff"), bytes.IndexByte(start, 0) < 0:
		return false, nil
	case string(shape) == "x0x0" && name != "utf-16le":
		return false, askEncoding(1, unmarked, Flag{Name: FlagEncoding, Value: "utf-16le", Why: "reads it as UTF-16"})
	case string(shape) == "0x0x" && name != "utf-16be":
		return false, askEncoding(1, unmarked, Flag{Name: FlagEncoding, Value: "utf-16be", Why: "reads it as UTF-16"})
	case strings.HasPrefix(name, "utf-16"):
		return true, nil
	}
	return false, errors.New("the file contains NUL characters, so it is neither text nor a workbook; " + saveAs)
}

// survey says where a text first has invalid bytes, and where it first has a character that only UTF-8 explains. A line
// number is 0 if there is no such line.
type survey struct {
	invalidLine, utf8Line int
	invalidOffset         int64
}

// surveyText reads source as UTF-8. If isDecoded is true, U+FFFD counts as invalid, because decoders write it for
// undefined bytes.
func surveyText(source io.Reader, isDecoded bool) (found survey, err error) {
	reader := bufio.NewReader(source)
	line, offset, previous := 1, int64(0), rune(0)

	for found.invalidLine == 0 || found.utf8Line == 0 {
		r, size, err := reader.ReadRune()
		switch {
		case err == io.EOF:
			return found, nil
		case err != nil:
			return found, err
		case r == '\r', r == '\n' && previous != '\r':
			line++
		case r == utf8.RuneError && (size == 1 || isDecoded) && found.invalidLine == 0:
			found.invalidLine, found.invalidOffset = line, offset
		case r >= 'á' && r <= 'ú', r >= '‐' && r <= '…': // other sequences occur by chance, such as ’é in Mac Roman
			found.utf8Line = cmp.Or(found.utf8Line, line)
		}
		offset += int64(size)
		previous = r
	}
	return found, nil
}

// wordAt returns the bytes of the word in file that includes the byte at offset, which is not ASCII.
func wordAt(file io.ReaderAt, offset int64) []byte {
	const reach = 20 // bytes on each side

	at := int(min(offset, reach))
	around, _ := head(io.NewSectionReader(file, offset-int64(at), 2*reach), 2*reach) // surveyText has read these bytes
	endsWord := func(r rune) bool { return r < 'A' || r > 'Z' && r < 'a' || r > 'z' && r < utf8.RuneSelf }

	at = min(at, len(around))
	if length := bytes.IndexFunc(around[at:], endsWord); length >= 0 {
		around = around[:at+length]
	}
	return around[bytes.LastIndexFunc(around[:at], endsWord)+1:]
}

func readingOf(word []byte, candidate encoding.Encoding) string {
	decoded, _ := candidate.NewDecoder().Bytes(word) // it replaces what it cannot decode
	return fmt.Sprintf("reads the word as %q", decoded)
}
