package sheet

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/xuri/excelize/v2"
)

// workbookWriter writes text as cells of the type text, which no spreadsheet computes. A table that is longer than a sheet
// continues in another. It keeps the compressed file in memory, so that an error leaves the target untouched.
//
// It doesn't use the writer of excelize, which looks up methods by reflection. The linker would then keep every method of
// the program, and demsd would be 9 MB larger.
type workbookWriter struct {
	target       io.Writer
	title        string
	columns      []outputColumn
	rowsPerSheet int

	file        bytes.Buffer
	archive     *zip.Writer
	sheet       *bufio.Writer // of the current sheet; it keeps the first error for Flush
	sheets, row int
}

func newWorkbookWriter(target io.Writer, title string, columns []outputColumn, rowsPerSheet int) (*workbookWriter, error) {
	w := &workbookWriter{target: target, title: title, columns: columns, rowsPerSheet: rowsPerSheet}
	w.archive = zip.NewWriter(&w.file)
	return w, w.startSheet()
}

func (w *workbookWriter) startSheet() error {
	w.sheets++
	part, err := w.archive.Create(fmt.Sprintf("xl/worksheets/sheet%d.xml", w.sheets))
	if err != nil {
		return err
	}
	w.sheet = bufio.NewWriter(part)
	fmt.Fprintf(w.sheet, sheetHead, len(w.columns))

	headings := make([]any, len(w.columns))
	for i, c := range w.columns {
		headings[i] = c.name
	}

	w.row = 0
	return w.writeValues(headings)
}

func (w *workbookWriter) endSheet() error {
	fmt.Fprint(w.sheet, sheetTail)
	return w.sheet.Flush()
}

// ExceedsCell reports whether text is too long for a cell of a workbook.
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

// writeValues adds a row of strings, numbers and nils.
func (w *workbookWriter) writeValues(values []any) error {
	if w.row == w.rowsPerSheet {
		if err := w.endSheet(); err != nil {
			return err
		}
		if err := w.startSheet(); err != nil {
			return err
		}
	}

	w.row++
	fmt.Fprintf(w.sheet, `<row r="%d">`, w.row)
	for i, value := range values {
		name, err := excelize.CoordinatesToCellName(i+1, w.row)
		if err != nil {
			return err
		}

		switch text, isText := value.(string); {
		case value == nil, value == "": // a spreadsheet would count an empty text as a filled cell
		case isText:
			fmt.Fprintf(w.sheet, `<c r="%s" s="1" t="inlineStr"><is><t xml:space="preserve">%s</t></is></c>`, name, escapeCell(text))
		default:
			fmt.Fprintf(w.sheet, `<c r="%s"><v>%v</v></c>`, name, value)
		}
	}
	_, err := w.sheet.WriteString("</row>")
	return err
}

func (w *workbookWriter) finish() error {
	if err := w.endSheet(); err != nil {
		return err
	}

	for _, part := range workbookParts(w.title, w.sheets) {
		content, err := w.archive.Create(part.name)
		if err != nil {
			return err
		}
		if _, err := io.WriteString(content, xml.Header+part.text); err != nil {
			return err
		}
	}

	if err := w.archive.Close(); err != nil {
		return err
	}
	_, err := w.file.WriteTo(w.target)
	return err
}

// In a workbook, _x0041_ stands for A. So text that looks like that must be escaped, as must what XML cannot contain.
var escapeStart = regexp.MustCompile(`_(x[0-9A-Fa-f]{4})`)

func escapeCell(text string) string {
	if strings.Contains(text, "_x") { // most cells don't, and the regular expression is slow
		text = escapeStart.ReplaceAllString(text, "_x005F_$1")
	}

	legal := make([]byte, 0, len(text))
	for _, r := range text {
		if isXMLCharacter(r) {
			legal = utf8.AppendRune(legal, r)
		} else {
			legal = fmt.Appendf(legal, "_x%04X_", r)
		}
	}

	var escaped strings.Builder
	_ = xml.EscapeText(&escaped, legal) // a strings.Builder never fails
	return escaped.String()
}

func isXMLCharacter(r rune) bool {
	if r < ' ' {
		return r == '\t' || r == '\n' || r == '\r'
	}
	return r != 0xfffe && r != 0xffff
}
