package sheet

import (
	"bufio"
	"io"
	"slices"
	"strconv"
	"strings"

	"dems"
	"dems/internal/field"
	"dems/internal/input"
)

// Writer writes a table of events or of bookings, so that Open reads back the same values.
type Writer struct {
	kind   dems.ExportKind
	target encoder
}

// encoder writes one format.
type encoder interface {
	write(command *dems.Command) error
	// finish completes the file.
	finish() error
	// release frees temporary files.
	release()
}

// The columns of exported tables.
var (
	eventColumns = slices.AppendSeq(
		[]dems.Parameter{dems.ParamEventID, dems.ParamEventType, dems.ParamCapacity},
		dems.ParameterSet(field.Parameters).All(),
	)
	bookingColumns = []dems.Parameter{dems.ParamCustomerID, dems.ParamEventID, dems.ParamEventType}
)

// NewWriter returns a writer of the lines of one kind, dems.ExportEvent or dems.ExportBooking. Call
// Finish after the last line, and Close in any case.
func NewWriter(target io.Writer, format Format, kind dems.ExportKind) (*Writer, error) {
	columns, title := eventColumns, "Events"
	if kind == dems.ExportBooking {
		columns, title = bookingColumns, "Bookings"
	}

	w := &Writer{kind: kind}
	var err error
	switch format {
	case XLSX:
		w.target, err = newWorkbookWriter(target, title, columns)
	case NDJSON:
		w.target = &lineWriter{bufio.NewWriterSize(target, 64<<10)}
	default:
		w.target = newCSVWriter(target, columns)
	}
	return w, err
}

// Write adds a row if the line is of the writer's kind.
func (w *Writer) Write(line dems.ExportLine) error {
	if line.Kind != w.kind {
		return nil
	}

	command := dems.Command{Op: line.Kind.Op(), Event: line.Event.Key, Customer: line.Customer}
	if line.Kind == dems.ExportEvent {
		command.Capacity, command.Patch = line.Event.Capacity, dems.NewPatch(line.Event.Body().Details)
	}
	return w.target.write(&command)
}

// Finish writes what is left. Without it the output is incomplete, and empty if it is short.
func (w *Writer) Finish() error { return w.target.finish() }

// Close frees temporary files.
func (w *Writer) Close() { w.target.release() }

// cellText returns the value of an exported column.
func cellText(command *dems.Command, p dems.Parameter) string {
	switch p {
	case dems.ParamCustomerID:
		return command.Customer.String()
	case dems.ParamEventID:
		return command.Event.ID.String()
	case dems.ParamEventType:
		return command.Event.Type.String()
	case dems.ParamCapacity:
		return strconv.FormatUint(uint64(command.Capacity), 10)
	}

	if command.Patch == nil {
		return ""
	}
	return command.Patch.Details.Text(p)
}

// lineWriter writes the operations of a batch stream. They have no keys: a key would make the import
// into the same cluster a replay that restores nothing.
type lineWriter struct{ *bufio.Writer }

func (w *lineWriter) write(command *dems.Command) error {
	text := append(w.AvailableBuffer(), `{"op":"`...)
	text = append(text, command.Op.String()...)
	text = command.AppendMembers(append(text, '"'), command.Op.Parameters())

	_, err := w.Write(append(text, "}\n"...))
	return err
}

func (w *lineWriter) finish() error { return w.Flush() }
func (w *lineWriter) release()      {}

// csvWriter ends rows with LF, so that a CR in a description is read back. Its buffer keeps the first
// error, and the write that ends a row returns it.
type csvWriter struct {
	*bufio.Writer
	columns []dems.Parameter
}

func newCSVWriter(target io.Writer, columns []dems.Parameter) *csvWriter {
	w := &csvWriter{bufio.NewWriterSize(target, 64<<10), columns}
	_ = w.writeRow(dems.Parameter.String) // it fits into the buffer
	return w
}

func (w *csvWriter) write(command *dems.Command) error {
	return w.writeRow(func(p dems.Parameter) string { return cellText(command, p) })
}

func (w *csvWriter) writeRow(text func(dems.Parameter) string) error {
	for i, p := range w.columns {
		if i > 0 {
			_ = w.WriteByte(',')
		}
		_, _ = w.WriteString(csvCell(text(p)))
	}
	return w.WriteByte('\n')
}

// csvCell guards and quotes a text. It quotes more than encoding/csv does: a spreadsheet that splits
// at semicolons would make a formula of the end of "a;=1+1", and import trims unquoted cells.
func csvCell(text string) string {
	if needsGuard(text) {
		text = "'" + text
	}

	if strings.ContainsAny(text, separators+"\"\r\n") || text != input.Trim(text) {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

func (w *csvWriter) finish() error { return w.Flush() }
func (w *csvWriter) release()      {}
