package sheet

import (
	"cmp"
	"encoding/xml"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// A survey is what the row iterator of excelize does not tell about a sheet. That iterator ends
// silently at damaged XML, gives a formula without a result as an empty cell and an error as text,
// and knows no merged cells. Any of these would be misread.
type survey struct {
	marks  []mark         // in the order of the sheet
	merged map[int][]span // by the index of their first column, from top to bottom
	hidden int            // rows
}

// mark is a cell whose raw value needs care.
type mark struct {
	row   int32
	index int16
	kind  cellKind
}

type cellKind uint8

const (
	plainCell       cellKind = iota
	formattedCell            // a number with a format
	longCell                 // a number without a format, and with more digits than a spreadsheet shows
	momentCell               // a number with the format of a date or a time
	booleanCell              // stored as 0 or 1
	errorCell                // such as #N/A
	uncomputedCell           // a formula whose result was not saved
	zeroFormulaCell          // a formula with the result 0, which may be a placeholder
)

type span struct{ top, bottom int }

func (m mark) compare(other mark) int {
	return cmp.Or(cmp.Compare(m.row, other.row), cmp.Compare(m.index, other.index))
}

func (s *survey) kind(row, index int) cellKind {
	at, found := slices.BinarySearchFunc(s.marks, mark{row: int32(row), index: int16(index)}, mark.compare)
	if !found {
		return plainCell
	}
	return s.marks[at].kind
}

// continues reports whether a cell is merged with the one above it.
func (s *survey) continues(row, index int) bool {
	spans := s.merged[index]
	after, _ := slices.BinarySearchFunc(spans, row, func(s span, row int) int { return cmp.Compare(s.top, row) })
	return after > 0 && spans[after-1].bottom >= row
}

// surveyor makes a survey from the tokens of a sheet.
type surveyor struct {
	survey
	book    *workbook
	formats map[string]cellKind // of a number, by its style
	err     error

	ranges            int // of merged cells
	width, rowBytes   int // of the current row: its cells up to the last with a value, and their text
	cellBytes         int // of all in the current cell
	inCell, inFormula bool
	row, index        int // of the current cell
	cellType, style   string
	formula, inValue  bool
	hasValue          bool
	value             []byte
}

func (w *workbook) survey(sheet string) (*survey, error) {
	s := &surveyor{book: w, formats: make(map[string]cellKind)}
	s.merged = make(map[int][]span)

	if err := w.walk(w.sheets[sheet], s.visit); err != nil {
		return nil, damaged(err)
	}

	for _, spans := range s.merged {
		slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.top, b.top) })
	}
	return &s.survey, nil
}

func (s *surveyor) visit(token xml.Token) error {
	if s.inCell {
		s.cellBytes += sizeOf(token)
	}

	switch token := token.(type) {
	case xml.StartElement:
		s.start(token)
	case xml.CharData:
		if s.inValue {
			s.value = append(s.value, token...)
		}
		if s.inCell && !s.inFormula {
			s.rowBytes += len(token)
		}
	case xml.EndElement:
		s.inValue, s.inFormula = false, false
		if token.Name.Local == "c" {
			s.endCell()
		}
	}
	return cmp.Or(s.err, s.checkLimits())
}

func (s *surveyor) checkLimits() error {
	limits := s.book.limits

	switch {
	case s.cellBytes > maxRowBytes:
		return errTextSize
	case s.rowBytes > limits.RowBytes:
		return Beyond("row %d has too much text: the limit is %s", s.row, spellBytes(limits.RowBytes))
	case s.width > limits.Columns:
		return limits.tooManyColumns(s.row)
	case s.book.sharedBytes > limits.repeatedBytes():
		return limits.tooMuchRepeated()
	case s.book.cells > limits.Cells:
		return limits.tooManyCells()
	case s.ranges > maxMergedRanges:
		return beyond("the sheet has too many merged cells: the limit is %d", maxMergedRanges)
	}
	return nil
}

func (s *surveyor) start(element xml.StartElement) {
	switch element.Name.Local {
	case "row":
		if element.Name.Space == "" || strings.Contains(element.Name.Space, "/main") { // drawings have rows, too
			s.startRow(element)
		}
	case "c":
		s.startCell(element)
	case "f":
		s.formula, s.inFormula = true, true
	case "v", "is":
		s.hasValue, s.inValue = true, element.Name.Local == "v"
	case "mergeCell":
		first, last, _ := strings.Cut(attribute(element, "ref"), ":")
		left, top, _ := excelize.CellNameToCoordinates(first)
		_, bottom, _ := excelize.CellNameToCoordinates(last)
		if bottom > top && left <= s.book.limits.Columns { // a cell beyond that has no value
			s.merged[left-1] = append(s.merged[left-1], span{top, bottom})
			s.ranges++
		}
	}
}

func (s *surveyor) startRow(element xml.StartElement) {
	number, _ := strconv.Atoi(attribute(element, "r"))
	number = cmp.Or(number, s.row+1)
	if number <= s.row || number > excelize.TotalRows {
		s.err = errors.New("its rows are out of order, or beyond the limit of 1048576 rows a sheet")
	}
	s.book.cells += number - s.row
	s.row, s.index, s.width, s.rowBytes = number, -1, 0, 0

	if hidden := attribute(element, "hidden"); hidden == "1" || hidden == "true" {
		s.hidden++
	}
}

func (s *surveyor) startCell(element xml.StartElement) {
	index := s.index + 1
	if name := attribute(element, "r"); name != "" {
		number, _, _ := excelize.CellNameToCoordinates(name)
		index = number - 1
	}
	if index <= s.index || index >= excelize.MaxColumns {
		s.err = errors.New("its cells are out of order")
	}

	s.index, s.cellType, s.style = index, attribute(element, "t"), attribute(element, "s")
	s.formula, s.hasValue, s.value = false, false, s.value[:0]
	s.inCell, s.cellBytes = true, 0
}

func (s *surveyor) endCell() {
	s.inCell = false
	if s.hasValue || s.formula {
		s.book.cells += s.index + 1 - s.width
		s.width = s.index + 1
	}

	kind := plainCell
	switch {
	case s.formula && (!s.hasValue || len(s.value) == 0 && s.cellType != "str" && s.cellType != "inlineStr"):
		kind = uncomputedCell
	case len(s.value) == 0:
	case s.formula && string(s.value) == "0" && s.cellType != "b" && s.cellType != "s":
		kind = zeroFormulaCell
	case s.cellType == "e":
		kind = errorCell
	case s.cellType == "b":
		kind = booleanCell
	case s.cellType == "s":
		s.addSharedText()
	case s.cellType == "" || s.cellType == "n" || s.cellType == "d":
		kind = s.numberKind(s.style)
		if kind == plainCell && len(s.value) > shownDigits {
			kind = longCell
		}
	}

	if kind != plainCell && s.err == nil {
		s.marks = append(s.marks, mark{int32(s.row), int16(s.index), kind})
	}
}

// addSharedText counts the text that the current cell refers to.
func (s *surveyor) addSharedText() {
	index, err := strconv.Atoi(strings.TrimSpace(string(s.value)))
	if err != nil || index < 0 || index >= len(s.book.textSizes) {
		s.err = errors.New("the text of a cell is missing")
		return
	}

	size := int(s.book.textSizes[index])
	s.rowBytes += size
	s.book.sharedBytes += size
}

// numberKind returns the kind of a number that has a style.
func (s *surveyor) numberKind(style string) cellKind {
	kind, known := s.formats[style]
	if known {
		return kind
	}

	id, _ := strconv.Atoi(style)
	found, err := s.book.file.GetStyle(id)
	switch {
	case err != nil:
		return plainCell
	case showsMoment(found):
		kind = momentCell
	case found.NumFmt != 0 || found.CustomNumFmt != nil:
		kind = formattedCell
	}

	s.formats[style] = kind
	return kind
}

// formatLiterals matches the parts of a number format that stand for themselves, or name a colour or
// a country.
var formatLiterals = regexp.MustCompile(`"[^"]*"|[\\_*].|\[[^\]]*\]`)

// showsMoment reports whether a style shows numbers as dates or times.
func showsMoment(style *excelize.Style) bool {
	if style.CustomNumFmt == nil { // the numbers of the built-in formats are those of ECMA-376
		return style.NumFmt >= 14 && style.NumFmt <= 22 || style.NumFmt >= 45 && style.NumFmt <= 47
	}

	code := strings.ToLower(formatLiterals.ReplaceAllString(*style.CustomNumFmt, ""))
	return strings.ContainsAny(code, "dmyh") && !strings.ContainsAny(code, "0#?")
}
