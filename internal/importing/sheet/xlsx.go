package sheet

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"
)

// sheetReader reads the rows of one sheet. It takes raw values: the way a cell shows a date depends
// on the reader's country, and the way it shows a number may round.
type sheetReader struct {
	book   *workbook
	parser *sheetParser
	hidden int            // the number of hidden rows
	spans  map[int][]span // of merged cells, by the index of their first column, from top to bottom
}

// openSheet returns a reader for the sheet in part. It first makes an extra pass, because the merged cells are listed
// after the rows. That pass keeps no row, and also rejects a damaged or oversized sheet early.
func (w *workbook) openSheet(part *zip.File) (*sheetReader, error) {
	whole, err := w.openPart(part)
	if err != nil {
		return nil, damaged(err)
	}
	defer whole.close()

	first := &sheetParser{book: w, part: whole, used: &w.used, merged: make(map[int][]span)}
	if err := first.readAll(); err != nil {
		return nil, damaged(err)
	}
	for _, spans := range first.merged {
		slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.top, b.top) })
	}

	again, err := w.openPart(part)
	if err != nil {
		return nil, damaged(err)
	}
	parser := &sheetParser{book: w, part: again, used: new(usage)}
	return &sheetReader{book: w, parser: parser, hidden: first.hidden, spans: first.merged}, nil
}

func (r *sheetReader) close() { r.parser.part.close() }

func (r *sheetReader) next() (line, error) {
	if err := r.parser.nextRow(); err == io.EOF {
		return line{}, err
	} else if err != nil {
		return line{}, damaged(err)
	}

	row := line{number: r.parser.number, cells: make([]cell, r.parser.width()), hidden: r.parser.isHidden}
	for _, stored := range r.parser.cells {
		text, err := stored.text, error(nil)
		switch {
		case stored.shared.size > 0:
			text, err = r.book.texts.text(stored.shared)
		case stored.kind == uncomputedCell:
			text = cmp.Or(text, "=…") // a row of formulas is not empty
		}
		if err != nil {
			return line{}, fmt.Errorf("read the temporary copy of the texts: %w", err)
		}

		if !r.book.exact {
			text = plainLineEnds(text)
		}
		row.cells[stored.index] = cell{text: text, exact: r.book.exact, kind: stored.kind, format: stored.format}
	}
	return row, nil
}

func (r *sheetReader) merged(row line) (indexes []int) {
	for index, spans := range r.spans {
		after, _ := slices.BinarySearchFunc(spans, row.number, func(s span, row int) int { return cmp.Compare(s.top, row) })
		if after > 0 && spans[after-1].bottom >= row.number {
			indexes = append(indexes, index)
		}
	}
	return indexes
}

var errUncomputed = errors.New("the result of the formula was not saved; open the file in a spreadsheet and save it")

func (r *sheetReader) value(row line, index int, as column) (string, error) {
	c := row.cells[index]
	text, kind := c.trimmed(), c.kind
	formatted := kind == formattedCell || kind == momentCell
	if as == colIgnored && kind == momentCell { // spell it as a date, so that --column can be advised for it
		as = colDate
	}
	isText := slices.Contains(textColumns, as) || as == colTicketType || as == colTicketTypes
	isID := as == colEventID || as == colCustomer || as == colOrder || as == colCategory || as == colPlace

	switch {
	case kind == errorCell:
		return text, errors.New("the formula in this cell has an error")
	case kind == uncomputedCell, kind == zeroFormulaCell && r.book.uncomputed:
		return "", errUncomputed
	case kind == zeroFormulaCell && (isText || isID): // the text is returned too, for Texts whose callers expect a number
		return text, errUncomputed
	case kind == momentCell && slices.Contains(numberColumns, as): // 4 March 2031 is not 47911 seats
		shown, _ := r.shown(c)
		return cmp.Or(shown, text), errors.New("the cell is a date or a time; format it as a number and write one")
	case kind == booleanCell, formatted && isText, kind == momentCell && as == colDuration:
		return r.shown(c)
	case isID && kind == longCell:
		return text, errors.New("a spreadsheet keeps only 15 digits of a number; format the column as text and enter it again")
	case isID && formatted: // keep the leading zeros of 007, but not the comma of 48,213
		shown, err := r.shown(c)
		if kind == formattedCell && strings.TrimLeft(shown, "0") != text {
			return text, err
		}
		return shown, err
	case !r.book.exact: // an exported CSV file that was saved as a workbook keeps its apostrophes
		text = unguard(text)
	}

	if formatted || kind == longCell {
		text = shorten(text)
	}
	if !slices.Contains(momentColumns, as) {
		return text, nil
	}

	if spelled, ok := spellSerial(text, r.book.date1904); ok {
		return spelled, nil
	}
	if formatted && slices.Contains(clockColumns, as) { // 24:00, or 19.30 with two decimals
		return r.shown(c)
	}
	return text, nil
}

// shownDigits is the precision of a spreadsheet's numbers.
const shownDigits = 15

// shorten rounds a stored number to shownDigits. Excel stores a typed 1.1 as 1.1000000000000001, and
// the result of =100*1.1 as 110.00000000000001.
func shorten(text string) string {
	if len(text) <= shownDigits {
		return text
	}
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return text
	}

	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(number, 'g', shownDigits, 64), 64)
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// shown returns a cell as a spreadsheet shows it, such as 007 or 100%.
func (r *sheetReader) shown(c cell) (string, error) {
	switch {
	case c.kind == booleanCell && c.text == "1":
		return "TRUE", nil
	case c.kind == booleanCell && c.text == "0":
		return "FALSE", nil
	}

	text, err := r.book.styles.show(c.text, c.format, r.book.date1904)
	if err != nil {
		return "", errors.New("the cell cannot be shown in its format; format it as text")
	}
	return cell{text: text}.trimmed(), nil
}

const secondsPerDay = 24 * 60 * 60

// spellSerial spells the number by which a spreadsheet stores a time of day, or a day of this century
// with its time.
func spellSerial(text string, date1904 bool) (string, bool) {
	serial, err := strconv.ParseFloat(text, 64)
	if err != nil || !(serial >= 0 && serial < 100_000) {
		return "", false
	}

	// A fraction is not exact, so 19:00 may be stored as a moment before it.
	seconds := int64(math.Round(serial * secondsPerDay))
	days, clock := seconds/secondsPerDay, time.Duration(seconds%secondsPerDay)*time.Second
	if days == 0 {
		return time.Time{}.Add(clock).Format(time.TimeOnly), true
	}

	date, err := excelize.ExcelDateToTime(float64(days), date1904)
	switch {
	case err != nil || days < 10_000:
		return "", false
	case clock == 0:
		return date.Format(time.DateOnly), true
	}
	return date.Add(clock).Format(time.DateTime), true
}
