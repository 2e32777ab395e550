package sheet

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// sampleBytes is how much text is looked at to find format and separator.
const sampleBytes = 256 << 10

// separators are the candidates. The first wins a tie, as in a file with one column.
const separators = ",;\t|"

// separatorLine is the first line by which a file tells Excel its separator.
var separatorLine = regexp.MustCompile(`(?i)^"?sep=([\t!#-/:-@|^~])"?[,;\t ]*[\r\n]`)

// findSeparator returns the separator that a file names, or else the one that gives the best header.
// Counting characters would not do: titles above the header and descriptions have commas, too.
func (f *File) findSeparator(sample []byte) byte {
	if named := separatorLine.FindSubmatch(sample); named != nil {
		return named[1][0]
	}

	best := separators[0]
	var most, widest int
	for _, separator := range []byte(separators) {
		reader := &csvReader{source: bufio.NewReader(bytes.NewReader(sample)), separator: separator, limits: &fileLimits}
		rows, _ := firstRows(reader) // the reader that follows reports errors

		if f.isHeading != nil {
			if _, weight := f.findTextsHeader(rows); weight > most {
				best, most = separator, weight
			}
			continue
		}
		if _, known := f.mappings.findUndatedHeader(append(rows, line{})); known > most {
			best, most = separator, known
		}
		if at := f.findForeignHeader(rows); most == 0 && at >= 0 && len(rows[at].cells) > widest {
			best, widest = separator, len(rows[at].cells)
		}
	}
	return best
}

// csvReader reads text with separators. encoding/csv does not serve: it either rejects the quote in
// `5" disks` or lets an unclosed quote swallow the rest of the file, and it drops CR from cells.
type csvReader struct {
	source    *bufio.Reader
	separator byte
	limits    *Limits

	number int    // of the row that is being read
	size   int    // its bytes so far
	buffer []byte // the cell so far
	width  int    // cells of the row before it

	again []byte // input that giveBack has returned; it is read before source

	endsWithCR bool // the most recent line end was CR or CRLF
}

// endOfFile stands for the byte after the last one.
const endOfFile = -1

func (r *csvReader) next() (line, error) {
	if _, err := r.source.Peek(1); err != nil && len(r.again) == 0 {
		return line{}, err
	}
	r.number++
	r.size = 0

	row := line{number: r.number, cells: make([]cell, 0, r.width)}
	for {
		next, end, err := r.readCell(len(row.cells))
		if stray, ok := err.(strayQuote); ok {
			row.problem = &Problem{Column: columnLetters(len(row.cells)), Value: next.text, Cause: string(stray)}
			err = nil
		}
		if err != nil {
			return line{}, &Problem{Location: Location{Row: r.number}, Column: columnLetters(len(row.cells)),
				Value: string(r.buffer), Cause: err.Error()}
		}
		if len(row.cells) == r.limits.Columns {
			return line{}, r.limits.tooManyColumns(r.number)
		}
		row.cells = append(row.cells, next)

		if end != int(r.separator) {
			if row.problem == nil {
				r.width = len(row.cells)
			}
			r.endRow(row, end)
			return row, nil
		}
	}
}

// endRow consumes the rest of a line end. Where rows end with CR or CRLF, so do the lines within cells,
// and these become LF. Elsewhere a CR is part of the text.
func (r *csvReader) endRow(row line, end int) {
	if end != endOfFile {
		r.endsWithCR = end == '\r'
	}
	if !r.endsWithCR {
		return
	}

	r.skip('\n')
	for i := range row.cells {
		row.cells[i].text = plainLineEnds(row.cells[i].text)
	}
}

// strayQuote is the error for a cell that opens a quote and does not close it properly. Only that row is invalid.
type strayQuote string

func (s strayQuote) Error() string { return string(s) }

const (
	neverClosed    strayQuote = "the quote that opens this cell is never closed"
	textAfterQuote strayQuote = "text follows the closing quote; put the whole cell in quotes, and double those in it"
)

// readCell reads the next cell, which is in the column index. It also returns the byte that ended the cell.
func (r *csvReader) readCell(index int) (cell, int, error) {
	r.buffer = r.buffer[:0]

	spaced := false
	for r.skip(' ') {
		spaced = true
	}

	quoted := r.skip('"')
	if quoted {
		switch err := r.readQuoted(); {
		case err == neverClosed && bytes.HasPrefix(r.buffer, []byte(strings.Trim(IncompleteLine, "\"\n"))):
			return cell{}, 0, errors.New("the export was cut off here; export again")
		case err == neverClosed, err != nil && r.size > r.limits.RowBytes && r.hasSwallowedRows(index):
			return r.giveBack(len(r.buffer), "", neverClosed)
		case err != nil:
			return cell{}, 0, err
		case r.hasSwallowedRows(index):
			return r.giveBack(len(r.buffer), `"`, neverClosed)
		}
	}

	inner := len(r.buffer)
	end, err := r.readPlain()
	if err != nil {
		return cell{}, 0, err
	}

	inside, after := r.buffer[:inner], r.buffer[inner:]
	switch {
	case !quoted:
		return cell{text: string(after), spaced: spaced}, end, nil
	case len(bytes.TrimSpace(after)) == 0:
		return cell{text: string(inside), exact: true}, end, nil
	case !bytes.ContainsAny(inside, "\"\r\n"+string(r.separator)) && bytes.Count(after, []byte(`"`))%2 == 0 &&
		!bytes.HasSuffix(after, []byte(`"`)):
		// TSV and typed files have no quoting, so the quotes of `"Hamlet" live` are text.
		return cell{text: `"` + string(inside) + `"` + string(after)}, end, nil
	}

	tail := `"` + string(after)
	if end != endOfFile {
		tail += string(rune(end))
	}
	return r.giveBack(inner, tail, textAfterQuote)
}

// hasSwallowedRows reports whether the quoted cell in r.buffer, in the column index, seems to have run on into the
// following rows: its first line has enough separators to complete this row, and its second enough for the next. A
// separator before a space is not counted, because commas in prose look like that.
func (r *csvReader) hasSwallowedRows(index int) bool {
	const fewestColumns = 3

	end := bytes.IndexAny(r.buffer, "\r\n")
	if end < 0 || r.width < fewestColumns {
		return false
	}
	count := func(text []byte) int {
		return bytes.Count(text, []byte{r.separator}) - bytes.Count(text, []byte{r.separator, ' '})
	}

	second, wanted := bytes.TrimLeft(r.buffer[end:], "\r\n"), max(index, 1)
	if next := bytes.IndexAny(second, "\r\n"); next >= 0 {
		second, wanted = second[:next], r.width-1
	}
	return index+count(r.buffer[:end]) >= r.width-1 && count(second) >= wanted
}

// giveBack recovers from a stray quote. It returns the rest of the quote's line as one cell, and arranges for the
// following lines to be read again. The first quoted bytes of r.buffer were read inside the quote, and tail after them.
func (r *csvReader) giveBack(quoted int, tail string, cause strayQuote) (cell, int, error) {
	r.again = slices.Concat(bytes.ReplaceAll(r.buffer[:quoted], []byte(`"`), []byte(`""`)), []byte(tail), r.again)
	r.buffer, r.size = append(r.buffer[:0], '"'), 0

	for {
		end, err := r.readPlain()
		if err != nil || end != int(r.separator) {
			return cell{text: string(r.buffer)}, end, cmp.Or(err, error(cause))
		}
		r.buffer = append(r.buffer, r.separator)
	}
}

// readQuoted reads up to and including the closing quote.
func (r *csvReader) readQuoted() error {
	for {
		next, err := r.readByte()
		switch {
		case err != nil:
			return err
		case next == endOfFile:
			return neverClosed
		case next == '"' && !r.skip('"'):
			return nil
		}
		r.buffer = append(r.buffer, byte(next))
	}
}

// readPlain reads up to and including the byte that ends the cell, and returns that byte.
func (r *csvReader) readPlain() (int, error) {
	for {
		next, err := r.readByte()
		if err != nil || next == int(r.separator) || next == '\n' || next == '\r' || next == endOfFile {
			return next, err
		}
		r.buffer = append(r.buffer, byte(next))
	}
}

func (r *csvReader) readByte() (int, error) {
	r.size++
	if r.size > r.limits.RowBytes {
		return 0, fmt.Errorf("the row is too long: the limit is %s; is a quote not closed?", spellBytes(r.limits.RowBytes))
	}

	if len(r.again) > 0 {
		next := r.again[0]
		r.again = r.again[1:]
		return int(next), nil
	}

	next, err := r.source.ReadByte()
	if err == io.EOF {
		return endOfFile, nil
	}
	return int(next), err
}

// skip consumes the next byte if it is the wanted one.
func (r *csvReader) skip(wanted byte) bool {
	if len(r.again) > 0 {
		rest, found := bytes.CutPrefix(r.again, []byte{wanted})
		r.again = rest
		return found
	}

	next, _ := r.source.Peek(1) // the next read reports an error again
	if len(next) == 0 || next[0] != wanted {
		return false
	}

	_, _ = r.source.Discard(1)
	return true
}

func (r *csvReader) value(row line, index int, _ column) (string, error) {
	return unguard(row.cells[index].trimmed()), nil
}

func (r *csvReader) merged(line) []int { return nil }

func plainLineEnds(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}
