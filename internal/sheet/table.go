package sheet

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"dems"
)

// tableReader turns the rows below a header into records.
type tableReader struct {
	file   *File
	source grid
	table
	above   [columnCount]string // the cells of the last row that had them, for merged cells
	unnamed map[int]bool        // the columns without a heading that were noted
	opIndex int                 // of the column op, or -1
}

// readTable finds the header of a grid and adds the rows below it.
func (f *File) readTable(source grid, t table) error {
	rows, err := firstRows(source)
	if err != nil {
		return err
	}
	at, err := findHeader(rows)
	if err != nil {
		return err
	}

	t.header, err = newHeader(rows[at])
	if err != nil {
		return err
	}
	f.noteHeader(t.header, rows[:at])
	f.tables = append(f.tables, t)

	r := &tableReader{file: f, source: source, table: t, unnamed: make(map[int]bool)}
	r.opIndex = slices.IndexFunc(t.cells, func(c cell) bool { return foldName(c.text) == "op" })

	for _, row := range rows[at+1:] {
		if err := r.add(row); err != nil {
			return err
		}
	}
	return r.addRest()
}

func (f *File) noteHeader(h *header, above []line) {
	if len(h.ignored) > 0 {
		quoted := make([]string, len(h.ignored))
		for i, name := range h.ignored {
			quoted[i] = excerpt(name)
		}
		f.note("ignoring columns: %s", strings.Join(quoted, ", "))
	}

	if namesEvent(above) {
		f.note("ignoring the rows above the header in row %d", h.number)
	}
}

func (r *tableReader) addRest() error {
	for {
		row, err := r.source.next()
		if err == io.EOF {
			return nil
		}
		if err == nil && !row.isBlank() {
			err = r.add(row)
		}
		if err != nil {
			return err
		}
	}
}

func (r *tableReader) add(row line) error {
	if r.repeatedIn(row) {
		return nil
	}

	added := &record{Table: len(r.file.tables) - 1, Number: row.number}
	added.Problem = cmp.Or(r.checkWidth(row), r.checkOperation(row))

	for c, index := range r.index {
		var err error
		switch {
		case index < 0:
		case r.source.continues(row, index):
			added.Cells[c] = r.above[c]
			r.file.mergedBytes += len(r.above[c])
		case index < len(row.cells):
			added.Cells[c], err = r.source.value(row, index, column(c))
		}

		if err != nil && added.Problem == nil {
			added.Problem = &Problem{Column: r.name(column(c)), Value: added.Cells[c], Cause: err.Error()}
		}
	}

	if r.file.mergedBytes > maxRepeatedBytes {
		return errRepeatedText
	}

	r.above = added.Cells
	r.file.observeDates(added)
	return r.file.add(added)
}

// checkOperation refuses a row that names another operation than its table stands for, as a table
// made from NDJSON or from the changes may. A row that says cancelEvent must not book a seat.
func (r *tableReader) checkOperation(row line) *Problem {
	if r.opIndex < 0 || r.opIndex >= len(row.cells) {
		return nil
	}

	done := dems.AddEvent
	if r.hasBookings() {
		done = dems.BookEvent
	}

	text := row.cells[r.opIndex].trimmed()
	if named, known := dems.ParseOp(text); !known || named == done {
		return nil
	}
	return &Problem{Column: r.cells[r.opIndex].trimmed(), Value: text,
		Cause: fmt.Sprintf("every row of this table is %s; write other operations as NDJSON", done)}
}

// checkWidth looks at the cells without a heading. In text, a cell beyond the header means that an
// unquoted separator has shifted the row. Other such cells are remarks.
func (r *tableReader) checkWidth(row line) *Problem {
	if r.file.Format == CSV && len(row.cells) > len(r.cells) {
		if at := r.findSplit(row); at >= 0 {
			return r.tooWide(row, at)
		}
	}

	for i, c := range row.cells {
		if !filled(c) || i < len(r.cells) && filled(r.cells[i]) {
			continue
		}

		if !r.unnamed[i] {
			r.unnamed[i] = true
			r.file.note("ignoring column %s, which has no heading", columnLetters(i))
		}
	}
	return nil
}

var (
	leadingDigits = regexp.MustCompile(`^\d{1,3}$`)
	digitGroup    = regexp.MustCompile(`^\d{3}$`)
)

// findSplit returns the index of a cell that shows that a row is shifted, or -1. The cells beyond the
// header may all be empty: some programs end every row with a separator, and so does a shifted row
// whose last column is empty. Then the signs are the 200 of 1,200 and the space of "Jazz, Blues".
func (r *tableReader) findSplit(row line) int {
	if beyond := slices.IndexFunc(row.cells[len(r.cells):], filled); beyond >= 0 {
		return len(r.cells) + beyond
	}

	for _, c := range numberColumns {
		at := r.index[c]
		if at >= 0 && !r.decimalComma && leadingDigits.MatchString(row.cells[at].text) &&
			digitGroup.MatchString(row.cells[at+1].text) {
			return at + 1
		}
	}

	if slices.ContainsFunc(r.cells, func(c cell) bool { return c.spaced }) {
		return -1
	}
	for _, c := range textColumns {
		if at := r.index[c]; at >= 0 && row.cells[at+1].spaced && filled(row.cells[at+1]) {
			return at + 1
		}
	}
	return -1
}

func (r *tableReader) tooWide(row line, at int) *Problem {
	return &Problem{Column: columnLetters(at), Value: row.cells[at].trimmed(), Cause: fmt.Sprintf(
		"the row has more cells than the header's %d; put a cell that has the separator in quotes", len(r.cells))}
}

// observeDates looks for the first date that proves the order of day and month.
func (f *File) observeDates(r *record) {
	if f.orderShown != "" {
		return
	}

	for _, c := range momentColumns {
		text := r.text(c)
		if text == "" {
			continue
		}

		m, err := f.moments.parse(text)
		if err == nil && m.shows() != "" {
			f.orderShown, f.orderShownAt = m.shows(), f.place(r)
			return
		}
	}
}
