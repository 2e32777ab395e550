package sheet

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const (
	byteOrderMark = "\ufeff"
	saveAsUTF8    = "save the file as UTF-8"
)

// text is a text file whose encoding is known. It differs from input.NewReader in two ways: it recognises encodings
// without a byte order mark, and it keeps line ends, which may be part of a description.
type text struct {
	file     *io.SectionReader
	encoding encoding.Encoding
}

// open returns a new reader of the text in UTF-8, without a byte order mark.
func (t text) open() *bufio.Reader {
	source := io.NewSectionReader(t.file, 0, t.file.Size())
	reader := bufio.NewReaderSize(t.encoding.NewDecoder().Reader(source), 64<<10)

	for {
		start, _ := reader.Peek(len(byteOrderMark)) // the next read reports an error again
		if string(start) != byteOrderMark {
			return reader
		}
		_, _ = reader.Discard(len(start))
	}
}

// decode finds the encoding of a text file that begins with start.
func decode(file *io.SectionReader, start []byte) (text, error) {
	if wide := wideEncoding(start); wide != nil {
		return text{file, wide}, nil
	}
	if bytes.IndexByte(start, 0) >= 0 {
		return text{}, errors.New("the file contains NUL characters, so it is neither text nor a workbook; " + saveAs)
	}

	narrow, err := narrowEncoding(io.NewSectionReader(file, 0, file.Size()))
	return text{file, narrow}, err
}

// wideEncoding recognises UTF-16 and UTF-32 by their byte order mark, or UTF-16 by the zero bytes that Latin letters
// have. It returns nil for anything else.
func wideEncoding(start []byte) encoding.Encoding {
	var zeros [2]int
	for i, b := range start {
		if b == 0 {
			zeros[i%2]++
		}
	}
	mostlyAt := func(parity int) bool { return zeros[parity] > len(start)/4 && zeros[1-parity] <= len(start)/32 }

	switch {
	case bytes.HasPrefix(start, []byte("\xff\xfe\x00\x00")):
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(start, []byte("\x00\x00\xfe\xff")):
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(start, []byte("\xff\xfe")) || mostlyAt(1):
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case bytes.HasPrefix(start, []byte("\xfe\xff")) || mostlyAt(0):
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
}

var (
	// typicalUTF8 matches the accents and punctuation of UTF-8. Text in Windows-1252 rarely has these byte sequences.
	typicalUTF8 = regexp.MustCompile("[À-ÿ\u2010-\u2027\ufeff]")
	// quotedTilde matches a quotation in Windows-1252 that ends in Ã, such as “AMANHÃ”. Its last two bytes are also a
	// letter in UTF-8. The opening quote must not follow a byte outside ASCII, or it could be part of a UTF-8 character.
	quotedTilde = regexp.MustCompile(`(?:^|[[:ascii:]])(?:“[^”]*Ã”|‘[^’]*Ã’|«[^»]*Ã»)`)
	// accidentalUTF8 matches Windows-1252 that is valid UTF-8, too: a word that ends in a capital with an
	// accent or in ß, and then punctuation. CAFÉ’S would be read as CAFɒS.
	accidentalUTF8 = regexp.MustCompile(`(?:[A-Z]{2}[ÈÉËÓÖÚÜ]|[a-z]ß)[…‘’“”–—\x{a0}«»®]`)
	// otherCodePage matches what is left when another code page is read as Windows-1252: undefined
	// bytes, the accents of Mac Roman and DOS, and words of another alphabet.
	otherCodePage = regexp.MustCompile(`[\x{80}-\x{9f}\x{fffd}]|\p{Ll}[Ž‚ƒˆŠ]|\pL[‡„]\pL|[À-ÖØ-öø-ÿ]{5}|` +
		`Ò\S*Ó|\p{Ll}[ÉÐÑ]|(?:^|[ \d])[ÐÑ][ \d]`)
	// macQuotes matches the quotes and the apostrophe of Mac Roman, read as Windows-1252.
	macQuotes = regexp.MustCompile(`Ò.*[\p{Ll}\d.,!?]Ó|\p{Ll}Õ|Õs\b`)
)

var errTooLong = errors.New("too long")

// narrowEncoding detects whether source is in UTF-8, Windows-1252 or Mac Roman. It reads the whole file, because the
// first accent may be on the last line. It rejects a file that mixes UTF-8 with another encoding, because part of it
// would be misread.
func narrowEncoding(source io.Reader) (encoding.Encoding, error) {
	var firstUTF8, firstOther, firstUnknown int
	accidents, isOfMac := false, false

	lines := newLineScanner(source, maxRowBytes)
	number := 1
	for ; lines.Scan(); number++ {
		line := lines.Bytes()
		if utf8.Valid(line) {
			switch {
			case firstUTF8 != 0 || isASCII(line):
			case isASCII(accidentalUTF8.ReplaceAll(fromWindows1252(line), nil)):
				accidents = true
			default:
				firstUTF8 = number
			}
			continue
		}

		if firstOther == 0 {
			firstOther = number
		}
		if firstUTF8 == 0 && hasSomeUTF8(line) {
			firstUTF8 = number
		}
		isOfMac = isOfMac || macQuotes.Match(fromWindows1252(line))
		if firstUnknown == 0 && otherCodePage.Match(fromWindows1252(line)) {
			firstUnknown = number
		}
	}

	switch {
	case errors.Is(lines.Err(), bufio.ErrTooLong):
		return nil, fmt.Errorf("line %d is %w: the limit is %d MiB", number, errTooLong, maxRowBytes>>20)
	case lines.Err() != nil:
		return nil, lines.Err()
	case firstOther == 0 && (firstUTF8 != 0 || !accidents):
		return encoding.Nop, nil
	case firstUTF8 != 0:
		return nil, fmt.Errorf("the file mixes encodings: line %d has UTF-8, and line %d has bytes that are not; %s",
			firstUTF8, firstOther, saveAsUTF8)
	case isOfMac:
		return charmap.Macintosh, nil
	case firstUnknown != 0:
		return nil, fmt.Errorf("line %d is neither UTF-8 nor Windows-1252; %s", firstUnknown, saveAsUTF8)
	}
	return charmap.Windows1252, nil
}

// hasSomeUTF8 reports whether a part of line, which is not valid UTF-8 as a whole, was written in UTF-8. Each quotedTilde
// explains one match of typicalUTF8.
func hasSomeUTF8(line []byte) bool {
	typical := len(typicalUTF8.FindAll(line, -1))
	return typical > 0 && typical > len(quotedTilde.FindAll(fromWindows1252(line), -1))
}

// isASCII reports whether valid UTF-8 has only characters of one byte.
func isASCII(text []byte) bool { return utf8.RuneCount(text) == len(text) }

func fromWindows1252(text []byte) []byte {
	decoded, _ := charmap.Windows1252.NewDecoder().Bytes(text) // it replaces what it cannot decode
	return decoded
}

// newLineScanner returns a scanner of lines that end with LF, CRLF or CR.
func newLineScanner(source io.Reader, longest int) *bufio.Scanner {
	scanner := bufio.NewScanner(source)
	scanner.Buffer(make([]byte, 64<<10), longest+len("\r\n"))

	scanner.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		end := bytes.IndexAny(data, "\r\n")
		switch {
		case end < 0 && atEOF && len(data) > 0:
			return len(data), data, nil
		case end < 0 || !atEOF && string(data[end:]) == "\r":
			return 0, nil, nil
		case bytes.HasPrefix(data[end:], []byte("\r\n")):
			return end + 2, data[:end], nil
		}
		return end + 1, data[:end], nil
	})
	return scanner
}
