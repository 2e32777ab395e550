package sheet

import (
	"cmp"
	"encoding/xml"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// cellKind says why the raw value of a workbook's cell needs care.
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

// storedCell is a cell with a value or a formula, as a sheet has it.
type storedCell struct {
	index  int
	text   string // empty if it is shared
	shared extent
	kind   cellKind
	format int32 // of a number
}

// span is the first and the last row of a range of merged cells.
type span struct{ top, bottom int }

// usage counts what the sheets of a workbook have together.
type usage struct {
	cells       int // including the empty cells before a value, and one for each row
	sharedBytes int // that cells get from shared texts
}

// sheetParser reads the XML of a sheet, and holds one row. It checks the limits at each cell.
type sheetParser struct {
	book *workbook
	part *partReader
	used *usage

	number   int          // of the row
	cells    []storedCell // of the row
	index    int          // of its last cell
	rowBytes int          // of its text
	isHidden bool

	hidden int            // the number of hidden rows
	merged map[int][]span // by the index of their first column; nil: they are not wanted
	ranges int            // in merged
}

// nextRow reads the next row, or returns io.EOF.
func (p *sheetParser) nextRow() error {
	for {
		element, err := p.part.nextElement()
		if err != nil {
			return err
		}

		switch name := element.Name; {
		case name.Local == "row" && (name.Space == "" || strings.Contains(name.Space, "/main")): // drawings have rows, too
			return p.readRow(element)
		case name.Local == "mergeCell" && p.merged != nil:
			if err := p.addMerged(attribute(element, "ref")); err != nil {
				return err
			}
		}
	}
}

// readAll reads to the end of the sheet.
func (p *sheetParser) readAll() error {
	for {
		if err := p.nextRow(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (p *sheetParser) addMerged(corners string) error {
	first, last, _ := strings.Cut(corners, ":")
	left, top, _ := excelize.CellNameToCoordinates(first)
	_, bottom, _ := excelize.CellNameToCoordinates(last)
	if bottom <= top || left > p.book.limits.Columns { // a cell beyond that has no value
		return nil
	}

	p.merged[left-1] = append(p.merged[left-1], span{top, bottom})
	p.ranges++
	if p.ranges > maxMergedRanges {
		return beyond("the sheet has too many merged cells: the limit is %d", maxMergedRanges)
	}
	return nil
}

func (p *sheetParser) readRow(element xml.StartElement) error {
	number, _ := strconv.Atoi(cmp.Or(attribute(element, "r"), "0"))
	number = cmp.Or(number, p.number+1)
	if number <= p.number || number > excelize.TotalRows {
		return errors.New("its rows are out of order, or beyond the limit of 1048576 rows a sheet")
	}
	hidden := attribute(element, "hidden")
	p.isHidden = hidden == "1" || hidden == "true"
	if p.isHidden {
		p.hidden++
	}

	p.used.cells += number - p.number
	p.number = number
	p.cells = p.cells[:0]
	p.index = -1
	p.rowBytes = 0
	if err := p.checkLimits(); err != nil {
		return err
	}

	return p.part.children(func(child xml.StartElement) error {
		switch child.Name.Local {
		case "c":
			return p.addCell(child)
		case "row":
			return errors.New("a row is inside another")
		}
		return nil
	})
}

// width returns how many cells the row has, up to the last with a value.
func (p *sheetParser) width() int {
	if len(p.cells) == 0 {
		return 0
	}
	return p.cells[len(p.cells)-1].index + 1
}

func (p *sheetParser) addCell(element xml.StartElement) error {
	index := p.index + 1
	if name := attribute(element, "r"); name != "" {
		number, _, _ := excelize.CellNameToCoordinates(name)
		index = number - 1
	}
	if index <= p.index || index >= excelize.MaxColumns {
		return errors.New("its cells are out of order")
	}
	p.index = index

	contents, err := p.readContents()
	if err != nil {
		return err
	}
	added, err := p.interpret(contents, attribute(element, "t"), attribute(element, "s"))
	size := len(added.text) + int(added.shared.size)
	if err != nil || size == 0 && !contents.hasFormula {
		return err
	}

	p.used.cells += index + 1 - p.width()
	p.used.sharedBytes += int(added.shared.size)
	p.cells, p.rowBytes = append(p.cells, added), p.rowBytes+size
	return p.checkLimits()
}

func (p *sheetParser) checkLimits() error {
	switch limits := p.book.limits; {
	case p.rowBytes > limits.RowBytes:
		return Beyond("row %d has too much text: the limit is %s", p.number, spellBytes(limits.RowBytes))
	case p.width() > limits.Columns:
		return limits.tooManyColumns(p.number)
	case p.used.sharedBytes > limits.repeatedBytes():
		return limits.tooMuchRepeated()
	case p.used.cells > limits.Cells:
		return limits.tooManyCells()
	}
	return nil
}

// cellContents are the children of a cell.
type cellContents struct {
	value, inline                   string
	hasValue, hasInline, hasFormula bool
}

func (p *sheetParser) readContents() (c cellContents, err error) {
	err = p.part.children(func(child xml.StartElement) (err error) {
		switch child.Name.Local {
		case "v":
			c.hasValue = true
			c.value, err = p.part.text()
		case "is":
			c.hasInline = true
			c.inline, err = p.part.richText()
		case "f":
			c.hasFormula = true
		case "c":
			err = errors.New("a cell is inside another")
		}
		return err
	})
	return c, err
}

// interpret returns the current cell, given its type and its style.
func (p *sheetParser) interpret(c cellContents, cellType, style string) (stored storedCell, err error) {
	stored = storedCell{index: p.index, text: c.value}
	if cellType == "inlineStr" && c.hasInline {
		stored.text = c.inline
	}
	mayBeEmpty := (c.hasValue || c.hasInline) && (cellType == "str" || cellType == "inlineStr")

	switch {
	case c.value == "" && c.hasFormula && !mayBeEmpty:
		stored.kind = uncomputedCell
	case c.value == "":
	case cellType == "s":
		stored.text = ""
		stored.shared, err = p.book.texts.find(c.value)
	case cellType == "b":
		stored.kind = booleanCell
	case c.hasFormula && c.value == "0":
		stored.kind = zeroFormulaCell
	case cellType == "e":
		stored.kind = errorCell
	case cellType == "" || cellType == "n" || cellType == "d":
		stored.format, stored.kind = p.book.styles.ofNumber(style)
		if stored.kind == plainCell && len(c.value) > shownDigits {
			stored.kind = longCell
		}
	}
	return stored, err
}
