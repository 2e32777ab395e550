package sheet

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"slices"
	"strconv"

	"github.com/xuri/excelize/v2"
)

// causeHeading is that of the column in which rejected rows have their causes. Import ignores it.
const causeHeading = "importProblem"

// CheckRejects returns an error if the rejected rows cannot be written in a format.
func (f *File) CheckRejects(format Format) error {
	differs := func(t *table) bool { return !slices.Equal(t.headings(), f.tables[0].headings()) }

	switch {
	case f.Format == NDJSON && format == XLSX:
		return errors.New("NDJSON lines cannot be saved as a workbook; specify a file that does not end with .xlsx")
	case format != XLSX && slices.ContainsFunc(f.tables, differs):
		return errors.New("the sheets have different columns; specify a file that ends with .xlsx")
	}
	return nil
}

// WriteRejects writes some rows under their headings, each with its cause, as CSV or xlsx. The causes are by
// Row.Index. Lines of NDJSON are written as they are, since they have no place for a cause.
func (f *File) WriteRejects(target io.Writer, format Format, causes map[int]string) error {
	if format == XLSX {
		return f.writeRejectedSheets(target, causes)
	}

	w := bufio.NewWriter(target) // it keeps the first error for Flush
	if f.Format == NDJSON {
		err := f.eachRejected(causes, func(r *record, _ string) error {
			_, err := w.WriteString(r.JSON + "\n")
			return err
		})
		return cmp.Or(err, w.Flush())
	}

	// The separator is kept, because it decides how numbers are read. The byte order mark makes Excel show accents.
	separator := cmp.Or(f.tables[0].separator, ',')
	_, _ = w.WriteString(byteOrderMark)
	_ = writeCSVRow(w, separator, f.tables[0].withCause(f.tables[0].headings(), causeHeading))

	err := f.eachRejected(causes, func(r *record, cause string) error {
		return writeCSVRow(w, separator, f.tables[r.Table].withCause(r.Cells, cause))
	})
	return cmp.Or(err, w.Flush())
}

func (f *File) writeRejectedSheets(target io.Writer, causes map[int]string) error {
	book := excelize.NewFile()
	defer book.Close() // only removes its temporary files

	rows := make(map[string]int) // so far, by sheet
	add := func(sheet string, cells []string) error {
		for i, text := range cells {
			if needsGuard(text) && text[0] == '\'' { // import removes one leading apostrophe
				cells[i] = "'" + text
			}
		}

		rows[sheet]++
		return book.SetSheetRow(sheet, "A"+strconv.Itoa(rows[sheet]), &cells)
	}

	err := f.eachRejected(causes, func(r *record, cause string) (err error) {
		t := f.tables[r.Table]
		sheet := cmp.Or(t.sheet, "Rejected")

		if len(rows) == 0 {
			err = book.SetSheetName(book.GetSheetName(0), sheet)
		} else if rows[sheet] == 0 {
			_, err = book.NewSheet(sheet)
		}
		if err == nil && rows[sheet] == 0 {
			err = add(sheet, t.withCause(t.headings(), causeHeading))
		}
		return cmp.Or(err, add(sheet, t.withCause(r.Cells, cause)))
	})
	if err != nil {
		return err
	}
	return book.Write(target)
}

func (f *File) eachRejected(causes map[int]string, each func(r *record, cause string) error) error {
	index := 0
	for r, err := range f.all() {
		if cause, rejected := causes[index]; rejected && err == nil {
			err = each(r, cause)
		}
		if err != nil {
			return err
		}
		index++
	}
	return nil
}

func (t *table) headings() []string {
	texts := make([]string, len(t.cells))
	for i, c := range t.cells {
		texts[i] = c.trimmed()
	}
	return texts
}

// withCause returns the cells of a row with a cause after the header's last column, or in place of an earlier one.
// Cells beyond the header stay beyond it, so that a shifted row is still rejected.
func (t *table) withCause(cells []string, cause string) []string {
	row := slices.Clone(cells)
	row = append(row, make([]string, max(0, len(t.cells)-len(row)))...)

	if at := slices.Index(t.headings(), causeHeading); at >= 0 {
		row[at] = cause
		return row
	}
	return slices.Insert(row, len(t.cells), cause)
}
