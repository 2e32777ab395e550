package sheet

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/xuri/excelize/v2"
)

// workbookWriter writes text as cells of the type text, which no spreadsheet computes. A table that
// is longer than a sheet continues in another.
type workbookWriter struct {
	target  io.Writer
	file    *excelize.File
	title   string
	columns []outputColumn

	textStyle    int
	rowsPerSheet int
	stream       *excelize.StreamWriter
	sheets, row  int
	pause        func() // is called regularly while the file is compressed
}

func newWorkbookWriter(
	target io.Writer, title string, columns []outputColumn, rowsPerSheet int, options ...excelize.Options,
) (*workbookWriter, error) {
	const textFormat = 49 // with it a cell stays text when somebody edits it

	w := &workbookWriter{
		target: target, file: excelize.NewFile(options...), title: title, columns: columns, rowsPerSheet: rowsPerSheet, pause: func() {},
	}
	w.file.SetZipWriter(func(buffer io.Writer) excelize.ZipWriter { return underscoreArchive{zip.NewWriter(buffer), w.pause} })

	err := w.file.SetAppProps(&excelize.AppProperties{Application: application})
	if err == nil {
		w.textStyle, err = w.file.NewStyle(&excelize.Style{NumFmt: textFormat})
	}
	if err == nil {
		err = w.file.SetSheetName(w.file.GetSheetName(0), title)
	}
	if err == nil {
		err = w.startSheet()
	}
	return w, err
}

func (w *workbookWriter) startSheet() (err error) {
	w.sheets++
	name := w.title
	if w.sheets > 1 {
		name = fmt.Sprintf("%s %d", w.title, w.sheets)
		_, err = w.file.NewSheet(name)
	}

	if err == nil {
		w.stream, err = w.file.NewStreamWriter(name)
	}
	if err == nil {
		err = w.stream.SetColWidth(1, len(w.columns), 20)
	}
	if err != nil {
		return err
	}

	headings := make([]any, len(w.columns))
	for i, c := range w.columns {
		headings[i] = c.name
	}

	w.row = 0
	return w.writeValues(headings)
}

// ExceedsCell reports whether text is too long for a cell of a workbook. excelize would silently truncate it.
func ExceedsCell(text string) bool {
	return len(text) > excelize.TotalCellChars && len(utf16.Encode([]rune(text))) > excelize.TotalCellChars
}

func (w *workbookWriter) write(cells []string) error {
	values := make([]any, len(w.columns))
	for i, c := range w.columns {
		switch text := cells[i]; {
		case ExceedsCell(text):
			return fmt.Errorf("the column %s of %s is too long for a cell of a workbook; use --format csv", c.name, cells[0])
		case c.isNumber && text != "" && !strings.Contains(text, Following):
			values[i], _ = strconv.Atoi(text)
		default:
			values[i] = text
		}
	}
	return w.writeValues(values)
}

// writeValues adds a row of strings, numbers and nils. It overwrites values.
func (w *workbookWriter) writeValues(values []any) error {
	if w.row == w.rowsPerSheet {
		if err := w.stream.Flush(); err != nil {
			return err
		}
		if err := w.startSheet(); err != nil {
			return err
		}
	}

	for i, value := range values {
		switch text, isText := value.(string); {
		case isText && text == "":
			values[i] = nil // a spreadsheet would count an empty text as a filled cell
		case isText:
			values[i] = excelize.Cell{StyleID: w.textStyle, Value: escapeCell(text)}
		}
	}

	w.row++
	return w.stream.SetRow("A"+strconv.Itoa(w.row), values)
}

func (w *workbookWriter) finish() error {
	if err := w.stream.Flush(); err != nil {
		return err
	}
	return w.file.Write(w.target)
}

func (w *workbookWriter) release() { _ = w.file.Close() }

// In a workbook _x0041_ stands for A, so text that looks like it must be escaped. The escaping of excelize drops
// _xD800_ and changes _x0041_x0042_. So escapeCell does the escaping, and hides all underscores from excelize as a
// control character that no event has. underscoreArchive restores them.
const hiddenUnderscore = "\x7f"

var (
	escapeStart = regexp.MustCompile(`_(x[0-9A-Fa-f]{4})`)
	notInXML    = strings.NewReplacer("\ufffe", "_xFFFE_", "\uffff", "_xFFFF_")
)

func escapeCell(text string) string {
	if strings.Contains(text, "_x") {
		text = escapeStart.ReplaceAllString(text, "_x005F_$1")
	}
	return strings.ReplaceAll(notInXML.Replace(text), "_", hiddenUnderscore)
}

type underscoreArchive struct {
	*zip.Writer
	pause func()
}

func (a underscoreArchive) Create(name string) (io.Writer, error) {
	part, err := a.Writer.Create(name)
	return underscoreWriter{part, a.pause}, err
}

type underscoreWriter struct {
	part  io.Writer
	pause func()
}

// Write works in pieces, because data can be a whole sheet.
func (w underscoreWriter) Write(data []byte) (int, error) {
	for piece := range slices.Chunk(data, 32<<10) {
		if _, err := w.part.Write(bytes.ReplaceAll(piece, []byte(hiddenUnderscore), []byte("_"))); err != nil {
			return 0, err
		}
		w.pause()
	}
	return len(data), nil
}
