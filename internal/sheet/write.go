package sheet

import (
	"bufio"
	"encoding/gob"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"dems"
	"dems/internal/field"
	"dems/internal/input"
)

// Writer writes a table of events or of bookings, so that Open reads back the same values.
//
// A table of events has the columns date and endDate only if an event needs them, so programs that read the table
// of a cluster without such events see no change. Until that is known, the events wait in a temporary store.
type Writer struct {
	kind   dems.ExportKind
	format Format
	output io.Writer
	target encoder // nil while events wait

	waiting spool
	encoder *gob.Encoder // writes to waiting, through buffer
	buffer  *bufio.Writer
	count   int // of the events that wait

	types []dems.Command // for NDJSON: those that are not written yet

	rowsPerSheet int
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
	datedEventColumns = slices.AppendSeq(
		[]dems.Parameter{dems.ParamEventID, dems.ParamEventType, dems.ParamCapacity},
		dems.ParameterSet(field.Parameters).All(),
	)
	eventColumns = slices.DeleteFunc(slices.Clone(datedEventColumns), func(p dems.Parameter) bool {
		return p == dems.ParamDate || p == dems.ParamEndDate
	})
	bookingColumns = []dems.Parameter{dems.ParamCustomerID, dems.ParamEventID, dems.ParamEventType}
)

// isExportHeader reports whether a header begins as that of exported events does.
func isExportHeader(cells []cell) bool {
	const released = 3 + field.First

	return len(cells) >= released && slices.EqualFunc(cells[:released], eventColumns[:released],
		func(c cell, p dems.Parameter) bool { return c.text == p.String() })
}

// NewWriter returns a writer of the lines of one kind, dems.ExportEvent or dems.ExportBooking. Call
// Finish after the last line, and Close in any case.
func NewWriter(target io.Writer, format Format, kind dems.ExportKind) (*Writer, error) {
	w := &Writer{kind: kind, format: format, output: target, rowsPerSheet: excelize.TotalRows}
	if kind == dems.ExportBooking || format == NDJSON {
		return w, w.begin(bookingColumns)
	}

	w.buffer = bufio.NewWriterSize(&w.waiting, 64<<10)
	w.encoder = gob.NewEncoder(w.buffer)
	return w, nil
}

// begin writes the header, and the events that have waited for it.
func (w *Writer) begin(columns []dems.Parameter) (err error) {
	title := "Events"
	if w.kind == dems.ExportBooking {
		title = "Bookings"
	}

	switch w.format {
	case XLSX:
		w.target, err = newWorkbookWriter(w.output, title, columns, w.rowsPerSheet)
	case NDJSON:
		w.target = &lineWriter{bufio.NewWriterSize(w.output, 64<<10)}
	default:
		w.target = newCSVWriter(w.output, columns)
	}
	if err != nil || w.count == 0 {
		return err
	}

	err = w.buffer.Flush()
	decoder := gob.NewDecoder(bufio.NewReader(w.waiting.contents()))
	for ; err == nil && w.count > 0; w.count-- {
		var event waitingEvent
		if err = decoder.Decode(&event); err == nil {
			key := dems.EventKeyFromOrder(event.Order)
			err = w.target.write(addEvent(dems.KeyOf(event.Type, key.ID), event.Capacity, event.details()))
		}
	}
	return err
}

// waitingEvent is an event with a short ID in the temporary store.
type waitingEvent struct {
	Order    uint64
	Type     string
	Capacity uint32
	Details  []byte // JSON
}

func (e *waitingEvent) details() (details dems.Details) {
	_ = json.Unmarshal(e.Details, &details) // wait has encoded it
	return details
}

func (w *Writer) wait(event dems.EventView) error {
	details, err := json.Marshal(event.Details)
	if err != nil {
		return err
	}

	w.count++
	return w.encoder.Encode(waitingEvent{event.Key.Order(), event.Key.TypeString(), event.Capacity, details})
}

func addEvent(key dems.EventKey, capacity uint32, details dems.Details) *dems.Command {
	return &dems.Command{Op: dems.AddEvent, Event: key, Capacity: capacity, Patch: dems.NewPatch(details)}
}

// Write adds a row if the line is of the writer's kind. Events in NDJSON have their types before them.
func (w *Writer) Write(line dems.ExportLine) error {
	if line.Kind == dems.ExportType && w.kind == dems.ExportEvent && w.format == NDJSON {
		w.types = append(w.types, dems.Command{Op: dems.AddType, Event: line.Event.Key, Label: line.Label})
	}
	if line.Kind != w.kind {
		return nil
	}
	if line.Kind == dems.ExportBooking {
		return w.target.write(&dems.Command{Op: dems.BookEvent, Event: line.Event.Key, Customer: line.Customer})
	}

	event, details := line.Event, line.Event.Body().Details
	if w.target == nil && !event.Key.ID.IsOwn() && !details.EndDate.Valid() {
		return w.wait(event)
	}
	if err := w.catchUp(datedEventColumns); err != nil {
		return err
	}
	return w.target.write(addEvent(event.Key, event.Capacity, details))
}

// catchUp writes all that was held back.
func (w *Writer) catchUp(columns []dems.Parameter) error {
	if w.target == nil {
		return w.begin(columns)
	}

	// A plural that came after its singular would only relabel it.
	slices.SortFunc(w.types, func(a, b dems.Command) int { return strings.Compare(b.Event.TypeString(), a.Event.TypeString()) })
	for ; len(w.types) > 0; w.types = w.types[1:] {
		if err := w.target.write(&w.types[0]); err != nil {
			return err
		}
	}
	return nil
}

// HoldsMuch reports whether more events wait than a buffer would hold.
func (w *Writer) HoldsMuch() bool { return w.count > 0 && w.waiting.size > 0 }

// Finish writes what is left. Without it the output is incomplete, and may be empty.
func (w *Writer) Finish() error {
	if err := w.catchUp(eventColumns); err != nil {
		return err
	}
	return w.target.finish()
}

// Close frees temporary files.
func (w *Writer) Close() {
	w.waiting.close()
	if w.target != nil {
		w.target.release()
	}
}

// cellText returns the value of an exported column.
func cellText(command *dems.Command, p dems.Parameter) string {
	switch p {
	case dems.ParamCustomerID:
		return command.Customer.String()
	case dems.ParamEventID:
		return command.Event.ID.String()
	case dems.ParamEventType:
		return command.Event.TypeString()
	case dems.ParamCapacity:
		return strconv.FormatUint(uint64(command.Capacity), 10)
	}

	if p == dems.ParamDate && !command.Event.ID.IsOwn() {
		return command.Event.ID.Date.String()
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
	cells := make([]string, len(w.columns))
	for i, p := range w.columns {
		cells[i] = text(p)
	}
	return writeCSVRow(w.Writer, ',', cells)
}

func writeCSVRow(w *bufio.Writer, separator byte, cells []string) error {
	for i, text := range cells {
		if i > 0 {
			_ = w.WriteByte(separator)
		}
		_, _ = w.WriteString(csvCell(text))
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
