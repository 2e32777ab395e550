package sheet

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"dems/internal/program/input"
)

// Texts is a table in memory whose columns only the caller knows. The sheets of a workbook that have the same header
// are one table, with the sheet's name as a last column.
type Texts struct {
	Format Format
	Sheets []string
	Notes  []string
	// Document is the whole file in UTF-8 if its format is JSON. There is no table then.
	Document []byte

	Header   Location
	Headings []string // a column without a heading has its letters here
	Rows     []TextRow

	// Proceed is File.Proceed.
	Proceed func() error

	table *table
}

// TextRow is a row of Texts.
type TextRow struct {
	Location
	Cells   []string       // on one line each, and without the .0 of a whole number
	Faults  map[int]string // why cells have no value, by their index
	Problem *Problem       // of the whole row, or nil
}

// Cell returns a cell, or "" if the row is shorter.
func (r *TextRow) Cell(index int) string {
	if index < len(r.Cells) {
		return r.Cells[index]
	}
	return ""
}

// TextOptions say how OpenTexts reads a file.
type TextOptions struct {
	IsHeading func(string) bool // recognises the caller's headings
	Shared    *Options          // only --encoding is used
}

// OpenTexts reads a file as Open does, within lower limits. The header is the first of the rows that have the most
// known headings, or else the first that is as wide as most.
func OpenTexts(ctx context.Context, source io.Reader, sheet string, options TextOptions) (*Texts, error) {
	limits := fileLimits
	limits.Rows = maxTextRows
	limits.Cells = maxTextCells
	limits.TextBytes = maxTextBytes
	limits.Columns = maxTextColumns
	return textsOf((&File{limits: limits, isHeading: options.IsHeading, encoding: options.Shared.encoding}).openSource(ctx, source, sheet))
}

// OpenTexts is the function of that name with other limits, for a file that is in memory.
func (l Limits) OpenTexts(ctx context.Context, data []byte, sheet string, options TextOptions) (*Texts, error) {
	return textsOf((&File{limits: l, isHeading: options.IsHeading, encoding: options.Shared.encoding}).openBytes(ctx, data, sheet))
}

func textsOf(f *File, err error) (*Texts, error) {
	if err != nil {
		return nil, err
	}
	defer f.Close()

	t := &Texts{Format: f.Format, Sheets: f.Sheets, Notes: f.Notes, Document: f.document, Proceed: f.Proceed}
	if f.Format == JSON {
		return t, nil
	}
	if err := t.takeHeader(f.tables); err != nil {
		return nil, err
	}
	if f.Rows*len(t.Headings) > f.limits.Cells || f.cells > f.limits.Cells {
		return nil, f.limits.tooManyCells()
	}

	for record, err := range f.all() {
		if err != nil {
			return nil, err
		}

		row := f.textRow(record)
		if last := len(t.Headings) - 1; len(f.tables) > 1 {
			cells := make([]string, last, last+1)
			copy(cells, row.Cells)
			row.Cells = append(cells, row.Sheet)
		}
		t.Rows = append(t.Rows, row)
	}
	return t, nil
}

func (t *Texts) takeHeader(tables []*table) error {
	t.table = tables[0]
	t.Header = Location{Sheet: t.table.sheet, Row: t.table.number}

	var sheets profile
	for _, other := range tables {
		if !slices.EqualFunc(other.cells, t.table.cells, func(a, b cell) bool { return foldName(a.text) == foldName(b.text) }) {
			return fmt.Errorf("the sheets %s and %s have different columns; choose one with --sheet",
				Excerpt(t.table.sheet), Excerpt(other.sheet))
		}
		sheets.add(other.sheet)
	}
	if len(tables) > 1 {
		t.table.cells, t.table.profiles = append(t.table.cells, cell{text: "sheet"}), append(t.table.profiles, sheets)
	}

	for i := range t.table.cells {
		t.Headings = append(t.Headings, Cut(t.table.heading(i), maxHeadingBytes))
	}
	return nil
}

func (f *File) textRow(r *record) TextRow {
	row := TextRow{Location: f.location(r), Cells: make([]string, len(r.Cells)), Problem: r.Problem}
	for i, text := range r.Cells {
		if strings.ContainsFunc(text, input.IsSpace) {
			text = oneLine(text)
		}
		if !isPlaceholder(text) {
			row.Cells[i] = bareName(text)
		}
	}

	if row.Problem != nil {
		row.Problem.Location = row.Location
	}
	if len(r.Faults) > 0 {
		row.Faults = make(map[int]string)
	}
	for _, fault := range r.Faults {
		row.Faults[fault.Index] = f.causes[fault.Cause]
	}
	return row
}

func (f *File) readDocument(source text) error {
	size := source.file.Size()
	if size > maxDocumentBytes {
		return Beyond("the JSON is too large: the limit is %s", spellBytes(maxDocumentBytes))
	}

	document := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	_, err := document.ReadFrom(source.open())
	f.Format, f.document = JSON, document.Bytes()
	return err
}

// findTextsHeader returns the position of the likeliest header, and its weight. A candidate gets one point for each row
// that has at least two filled cells and is no wider than it. Each known heading adds more than all rows together can.
func (f *File) findTextsHeader(rows []line) (best, weight int) {
	widths, ofWidth := make([]int, len(rows)), make(map[int]int)
	for i, row := range rows {
		widths[i] = len(slices.DeleteFunc(slices.Clone(row.cells), func(c cell) bool { return !filled(c) }))
		ofWidth[widths[i]]++
	}

	for i, row := range rows {
		own := 0
		for width := 2; width <= widths[i]; width++ {
			own += ofWidth[width]
		}
		for _, c := range row.cells {
			if len(c.text) <= maxHeadingBytes && f.isHeading(c.text) {
				own += headerRows + 1
			}
		}

		// A row with numbers is data, even if it has a word such as "seat".
		isData := slices.ContainsFunc(row.cells, func(c cell) bool { return isNumber(c.trimmed()) })
		if own > weight && !isData {
			best, weight = i, own
		}
	}
	return best, weight
}

func (f *File) textsHeaderAmong(rows []line, foreign bool) (int, error) {
	at, weight := f.findTextsHeader(rows)
	known := weight / (headerRows + 1)
	switch {
	case len(rows) == 0:
		return 0, errNoRows
	case weight == 0, known < 2 && !foreign:
		return 0, fmt.Errorf("%w: row %d has %s, but a header row must name the columns, such as section, row and "+
			"place, followed by one line for each seat, range or row", errNoHeader, rows[0].number, listCells(rows[0].cells))
	}

	if at > 0 {
		f.note("ignoring the rows above the header in row %d", rows[at].number)
	}
	return at, nil
}

// Fold returns a heading as it is compared with others: without letter case, accents, spaces and marks.
func Fold(heading string) string { return foldName(heading) }

// CategoryName returns the name of a category as people write it: Early Bird is early-bird. It may not be valid.
func CategoryName(text string) string {
	return strings.Join(wordsOf(ligatures.Replace(strings.ToLower(text))), "-")
}

// Find returns the index of the column that a flag names by its heading or its letters.
func (t *Texts) Find(heading string) (int, error) {
	found := newMapping(input.Trim(heading), colIgnored).find(t.table.cells)
	if len(found) == 0 {
		return 0, fmt.Errorf("there is no column %q; row %d has %s", heading, t.table.number, listCells(t.table.cells))
	}
	return found[0], nil
}

// Samples returns the first different values of a column.
func (t *Texts) Samples(index int) []string { return t.table.profiles[index].samples }

// Examples quotes the first values of a column.
func (t *Texts) Examples(index int) string { return t.table.profiles[index].examples() }

// Describe describes the column at index, which the caller reads as meaning.
func (t *Texts) Describe(index int, meaning string) Column { return t.table.describeAs(index, meaning) }

// ChoiceFlag returns the flag that chooses the rows with some values in a column.
func (t *Texts) ChoiceFlag(index int, values []string, why string) *Flag {
	return t.table.choiceFlag(index, values, why)
}

// Chooser returns a function that gives the index of a column in which a row has no chosen value, or -1.
func (t *Texts) Chooser(choices []Choice) (unmet func(*TextRow) int, err error) {
	for _, choice := range choices {
		_, missing := t.Find(choice.column.heading)
		err = cmp.Or(err, missing)
	}

	chosen := findChosen(t.table.cells, choices)
	return func(row *TextRow) int { return firstUnmet(chosen, row.Cell) }, err
}
