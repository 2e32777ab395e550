package sheet

import (
	"cmp"
	"errors"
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
	name   string
	survey *survey

	raw    *excelize.Rows
	number int // of the last row of raw

	// The rows as they are shown. They are read only as far as a cell needs them.
	formatted   *excelize.Rows
	shownNumber int
	shownCells  []string
}

func (w *workbook) openSheet(name string) (*sheetReader, error) {
	found, err := w.survey(name)
	if err != nil {
		return nil, err
	}

	rows, err := w.file.Rows(name)
	if err != nil {
		return nil, damaged(err)
	}
	return &sheetReader{book: w, name: name, survey: found, raw: rows}, nil
}

func (r *sheetReader) close() {
	_ = r.raw.Close() // only read
	if r.formatted != nil {
		_ = r.formatted.Close()
	}
}

func (r *sheetReader) next() (line, error) {
	if !r.raw.Next() {
		return line{}, cmp.Or(r.raw.Error(), io.EOF)
	}
	r.number++

	texts, err := r.raw.Columns(excelize.Options{RawCellValue: true})
	if err != nil {
		return line{}, damaged(err)
	}

	if len(texts) > r.book.limits.Columns {
		return line{}, r.book.limits.tooManyColumns(r.number)
	}

	row := line{number: r.number, cells: make([]cell, len(texts))}
	for i, text := range texts {
		switch {
		case text == "" && r.survey.kind(r.number, i) == uncomputedCell:
			text = "=…" // a row of formulas is not empty
		case !r.book.exact:
			text = plainLineEnds(text)
		}
		row.cells[i] = cell{text: text, exact: r.book.exact}
	}
	return row, nil
}

func (r *sheetReader) merged(row line) (indexes []int) {
	for index := range r.survey.merged {
		if r.survey.continues(row.number, index) {
			indexes = append(indexes, index)
		}
	}
	return indexes
}

func (r *sheetReader) value(row line, index int, as column) (string, error) {
	text := row.cells[index].trimmed()
	kind := r.survey.kind(row.number, index)
	formatted := kind == formattedCell || kind == momentCell
	if as == colIgnored && kind == momentCell { // --column may be advised for it
		as = colDate
	}
	isText := slices.Contains(textColumns, as)
	isID := as == colEventID || as == colCustomer || as == colOrder || as == colCategory

	switch {
	case kind == errorCell:
		return text, errors.New("the formula of this cell has failed")
	case kind == uncomputedCell, kind == zeroFormulaCell && (r.book.uncomputed || isText || isID):
		return "", errors.New("the result of the formula was not saved; open the file in a spreadsheet and save it")
	case kind == momentCell && slices.Contains(numberColumns, as): // 4 March 2031 is not 47911 seats
		shown, _ := r.shown(row.number, index)
		return cmp.Or(shown, text), errors.New("the cell is a date or a time; format it as a number and write one")
	case kind == booleanCell, formatted && isText, kind == momentCell && as == colDuration:
		return r.shown(row.number, index)
	case isID && kind == longCell:
		return text, errors.New("a spreadsheet keeps only 15 digits of a number; format the column as text and enter it again")
	case isID && formatted: // 007 has its zeros, but 48,213 has no comma
		shown, err := r.shown(row.number, index)
		if kind == formattedCell && strings.TrimLeft(shown, "0") != text {
			return text, err
		}
		return shown, err
	case !r.book.exact: // a spreadsheet that opens an export in CSV keeps the apostrophe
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
		return r.shown(row.number, index)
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
func (r *sheetReader) shown(number, index int) (text string, err error) {
	if r.formatted == nil {
		r.formatted, err = r.book.file.Rows(r.name)
	}

	for err == nil && r.shownNumber < number && r.formatted.Next() {
		r.shownNumber++
		r.shownCells, err = r.formatted.Columns()
	}
	if err != nil || r.shownNumber != number || index >= len(r.shownCells) {
		return "", errors.New("the cell cannot be shown in its format; format it as text")
	}
	return cell{text: r.shownCells[index]}.trimmed(), nil
}

// spellSerial spells the number by which a spreadsheet stores a time of day, or a day of this century
// with its time.
func spellSerial(text string, date1904 bool) (string, bool) {
	const secondsPerDay = 24 * 60 * 60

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
