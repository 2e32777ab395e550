package sheet

import (
	"io"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"

	"dems/internal/program/input"
)

// grid is a source of rows: a text file, or one sheet of a workbook.
type grid interface {
	// next returns the next row, or io.EOF.
	next() (line, error)
	// value returns the cell at index in row, as the text that the parser for the column as expects. It is called for
	// rows in their order.
	value(row line, index int, as column) (string, error)
	// merged returns the indexes of the cells that are merged with those above them.
	merged(row line) []int
}

// line is a row of a grid.
type line struct {
	number  int // from 1
	cells   []cell
	problem *Problem // why its cells cannot be told apart, or nil
	hidden  bool
}

type cell struct {
	text   string
	exact  bool // spaces around the text belong to it
	spaced bool // a space stood between the separator and the text

	// Only a workbook has these.
	kind   cellKind
	format int32 // of a number
}

// trimmed returns the text without spaces that are only layout.
func (c cell) trimmed() string {
	text := input.Trim(c.text)
	if c.exact && text != "" {
		return c.text
	}
	return text
}

// filled reports whether a cell has text. Old programs end a file with Ctrl-Z.
func filled(c cell) bool {
	text := input.Trim(c.text)
	return text != "" && text != "\x1a"
}

// isBlank reports whether a row has nothing, or only a comment.
func (l line) isBlank() bool {
	first := slices.IndexFunc(l.cells, filled)
	if first < 0 {
		return true
	}

	text := l.cells[first].trimmed()
	return first == 0 && (text == "#" || strings.HasPrefix(text, "# ")) && !slices.ContainsFunc(l.cells[1:], filled)
}

// firstRows returns the rows that may be the header. With an error it returns the rows before it.
func firstRows(source grid) ([]line, error) {
	var rows []line
	for len(rows) < headerRows {
		row, err := source.next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return rows, err
		}

		if !row.isBlank() {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// eachRow calls add for the rows in first, which were already read, and then for the remaining non-blank rows of
// source.
func eachRow(source grid, first []line, add func(line) error) error {
	for _, row := range first {
		if err := add(row); err != nil {
			return err
		}
	}

	for {
		row, err := source.next()
		if err == io.EOF {
			return nil
		}

		if err == nil && !row.isBlank() {
			err = add(row)
		}
		if err != nil {
			return err
		}
	}
}

// columnLetters returns a spreadsheet's name for the column with an index: A for 0.
func columnLetters(index int) string {
	letters, _ := excelize.ColumnNumberToName(min(index+1, excelize.MaxColumns))
	return letters
}
