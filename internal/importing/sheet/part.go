package sheet

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"unicode/utf16"

	"golang.org/x/text/encoding/htmlindex"
)

var errTextSize = Beyond("a text is too large: the limit is %s", spellBytes(maxRowBytes))

// partReader reads the XML of one part of a workbook, token by token. It holds no more than one token and the
// elements that are open, and rejects those when they get too large.
type partReader struct {
	name    string
	source  io.Closer
	bounded *tokenLimit
	decoder *xml.Decoder
	depth   int    // how many elements are open
	buffer  []byte // for text
}

func (w *workbook) openPart(part *zip.File) (*partReader, error) {
	if part == nil {
		return nil, errors.New("a part is missing")
	}
	if err := w.countMarkup(part); err != nil {
		return nil, err
	}

	source, err := part.Open()
	if err != nil {
		return nil, err
	}

	p := &partReader{name: part.Name, source: source, bounded: &tokenLimit{source: source, proceed: w.proceed}}
	p.decoder = xml.NewDecoder(p.bounded)
	p.decoder.CharsetReader = p.decodeCharset
	return p, nil
}

func (p *partReader) close() { _ = p.source.Close() } // the part was only read

// decodeCharset converts XML that declares an encoding other than UTF-8. It rejects a second declaration, because each
// would add another decoder.
func (p *partReader) decodeCharset(label string, source io.Reader) (io.Reader, error) {
	p.decoder.CharsetReader = func(string, io.Reader) (io.Reader, error) {
		return nil, errors.New("it names its encoding twice")
	}

	encoding, err := htmlindex.Get(label)
	if err != nil {
		return nil, err
	}
	return encoding.NewDecoder().Reader(source), nil
}

// next returns the next token, or io.EOF at the end of a part that is whole and well-formed.
func (p *partReader) next() (xml.Token, error) {
	token, err := p.decoder.Token()
	if err == io.EOF {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.name, err)
	}
	p.bounded.sinceToken = 0

	switch token := token.(type) {
	case xml.StartElement:
		p.depth++
		if p.depth > maxDepth {
			return nil, fmt.Errorf("%s is nested too deeply", p.name)
		}
		if len(token.Attr) > maxAttributes { // the decoder keeps the namespaces of all open elements
			return nil, fmt.Errorf("%s has an element with more than %d attributes", p.name, maxAttributes)
		}
	case xml.EndElement:
		p.depth--
	}
	return token, nil
}

// nextElement returns the next element that begins, at any depth.
func (p *partReader) nextElement() (xml.StartElement, error) {
	for {
		token, err := p.next()
		if element, begins := token.(xml.StartElement); begins || err != nil {
			return element, err
		}
	}
}

// children calls visit for each child of the element that has just begun, and reads to that element's end. What visit
// leaves of a child is passed over.
func (p *partReader) children(visit func(xml.StartElement) error) error {
	for depth := p.depth; p.depth >= depth; {
		token, err := p.next()
		if child, begins := token.(xml.StartElement); begins && p.depth == depth+1 {
			err = visit(child)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendText adds the characters of the element that has just begun to the buffer.
func (p *partReader) appendText() error {
	for depth := p.depth; p.depth >= depth; {
		token, err := p.next()
		if err != nil {
			return err
		}

		if text, isText := token.(xml.CharData); isText && p.depth == depth {
			p.buffer = append(p.buffer, text...)
		}
		if len(p.buffer) > maxRowBytes {
			return errTextSize
		}
	}
	return nil
}

// text returns the characters of the element that has just begun.
func (p *partReader) text() (string, error) {
	p.buffer = p.buffer[:0]
	err := p.appendText()
	return string(p.buffer), err
}

// richText returns the shared or inline text that has just begun. It joins the runs, and leaves out phonetic hints.
func (p *partReader) richText() (string, error) {
	p.buffer = p.buffer[:0]
	err := p.children(p.appendRun)
	return escapes.ReplaceAllStringFunc(string(p.buffer), unescape), err
}

func (p *partReader) appendRun(element xml.StartElement) error {
	switch element.Name.Local {
	case "t":
		return p.appendText()
	case "r":
		return p.children(p.appendRun)
	}
	return nil
}

// escapes matches the way in which a workbook writes characters that XML cannot hold, as _x000D_.
var escapes = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_(?:_x[0-9A-Fa-f]{4}_)*`)

func unescape(text string) string {
	var units []uint16
	for ; text != ""; text = text[len("_x000D_"):] {
		unit, _ := strconv.ParseUint(text[2:6], 16, 16) // escapes has matched four hexadecimal digits
		units = append(units, uint16(unit))
	}
	return string(utf16.Decode(units))
}

// tokenLimit is a reader that fails when one XML token exceeds maxRowBytes, before the decoder holds all of it in
// memory. It also fails once proceed does.
type tokenLimit struct {
	source     io.Reader
	proceed    func() error
	sinceToken int // bytes
}

func (t *tokenLimit) Read(buffer []byte) (int, error) {
	if err := t.proceed(); err != nil {
		return 0, err
	}
	read, err := t.source.Read(buffer)

	t.sinceToken += read
	if t.sinceToken > maxRowBytes {
		return 0, errTextSize
	}
	return read, err
}

func attribute(element xml.StartElement, name string) string {
	for _, candidate := range element.Attr {
		if candidate.Name.Local == name {
			return candidate.Value
		}
	}
	return ""
}
