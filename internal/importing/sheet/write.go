package sheet

import (
	"bufio"
	"encoding/gob"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"dems"
	"dems/internal/field"
	"dems/internal/program/input"
)

// IncompleteLine ends a table that broke off after some rows were written. Its open quote is neither CSV nor JSON,
// so import rejects the file.
const IncompleteLine = "\"INCOMPLETE: the export broke off here\n"

// Writer writes a table of events, bookings or plans, so that Open reads back the same values.
//
// A table has its last columns only if a row needs them, so programs that read the table of a cluster without such
// rows see no change. Until that is known, the rows wait in a temporary store.
type Writer struct {
	kind   dems.ExportKind
	format Format
	output io.Writer
	target encoder // nil while rows wait

	title   string         // of a sheet
	columns []outputColumn // all that the table may have
	widths  []int          // the numbers of columns that are still possible; the first is enough so far

	waiting spool
	encoder *gob.Encoder // writes to waiting, through buffer
	buffer  *bufio.Writer
	count   int // of the rows that wait

	lines *lineWriter // for NDJSON, which needs nothing of the above

	rowsPerSheet int
}

// encoder writes one format of tables.
type encoder interface {
	write(cells []string) error
	// finish completes the file.
	finish() error
}

// newEncoder writes the header of a table. Release the result even after an error.
func newEncoder(target io.Writer, format Format, title string, columns []outputColumn, rowsPerSheet int) (encoder, error) {
	if format == XLSX {
		return newWorkbookWriter(target, title, columns, rowsPerSheet)
	}
	return newCSVWriter(target, columns), nil
}

// outputColumn is a column of an exported table.
type outputColumn struct {
	name      string
	isNumber  bool
	parameter dems.Parameter // that it shows of an event or a booking
}

func columnsFor(parameters []dems.Parameter, heading func(dems.Parameter) string) (columns []outputColumn) {
	for _, p := range parameters {
		columns = append(columns, outputColumn{heading(p), p.IsNumber(), p})
	}
	return columns
}

// bookingHeading returns the heading of p in a table of bookings. Import would read "places" as a number of seats.
func bookingHeading(p dems.Parameter) string {
	switch p {
	case dems.ParamPlaces:
		return colPlace.String()
	case dems.ParamTicketTypes:
		return colTicketType.String()
	}
	return p.String()
}

// The columns of exported tables, and the numbers of columns that such a table can have.
var (
	eventColumns = slices.AppendSeq(
		[]dems.Parameter{dems.ParamEventID, dems.ParamEventType, dems.ParamCapacity},
		dems.ParameterSet(field.Parameters).All(),
	)
	eventWidths = []int{
		slices.Index(eventColumns, dems.ParamDate), slices.Index(eventColumns, dems.ParamEndDate) + 1,
		slices.Index(eventColumns, dems.ParamPlan), slices.Index(eventColumns, dems.ParamTicketTypes), len(eventColumns),
	}

	bookingColumns = []dems.Parameter{
		dems.ParamCustomerID, dems.ParamEventID, dems.ParamEventType, dems.ParamSeats, dems.ParamCategory, dems.ParamOrderID,
		dems.ParamPlaces, dems.ParamTicketTypes,
	}
	bookingWidths = []int{
		slices.Index(bookingColumns, dems.ParamSeats), slices.Index(bookingColumns, dems.ParamPlaces),
		slices.Index(bookingColumns, dems.ParamTicketTypes), len(bookingColumns),
	}
)

// isExportHeader reports whether a header begins as that of exported events does, or is that of exported orders.
func isExportHeader(cells []cell) bool {
	isNamed := func(c cell, p dems.Parameter) bool { return c.text == bookingHeading(p) }
	released := eventWidths[0]

	ofEvents := len(cells) >= released && slices.EqualFunc(cells[:released], eventColumns[:released], isNamed)
	ofOrders := slices.Contains(bookingWidths[1:], len(cells)) && slices.EqualFunc(cells, bookingColumns[:len(cells)], isNamed)
	return ofEvents || ofOrders
}

// NewWriter returns a writer of the lines of one kind: events, bookings or plans. Call
// Finish after the last line, and Close in any case.
func NewWriter(target io.Writer, format Format, kind dems.ExportKind) (*Writer, error) {
	w := &Writer{kind: kind, format: format, output: target, rowsPerSheet: excelize.TotalRows}
	switch kind {
	case dems.ExportBooking:
		w.title = "Bookings"
		w.columns = columnsFor(bookingColumns, bookingHeading)
		w.widths = bookingWidths
	case dems.ExportPlan:
		w.title = "Plans"
		w.columns = planColumns
		w.widths = planWidths
	default:
		w.title = "Events"
		w.columns = columnsFor(eventColumns, dems.Parameter.String)
		w.widths = eventWidths
	}

	if format == NDJSON {
		w.lines = &lineWriter{Writer: bufio.NewWriterSize(target, 64<<10)}
		return w, nil
	}

	w.buffer = bufio.NewWriterSize(&w.waiting, 64<<10)
	w.encoder = gob.NewEncoder(w.buffer)
	return w, nil
}

// begin writes the header, and the rows that have waited for it.
func (w *Writer) begin() (err error) {
	w.columns = w.columns[:w.widths[0]]
	w.target, err = newEncoder(w.output, w.format, w.title, w.columns, w.rowsPerSheet)
	if err != nil {
		return err
	}

	err = w.buffer.Flush()
	decoder := gob.NewDecoder(bufio.NewReader(w.waiting.contents()))
	for ; err == nil && w.count > 0; w.count-- {
		var cells []string
		if err = decoder.Decode(&cells); err == nil {
			err = w.target.write(cells[:len(w.columns)])
		}
	}
	return err
}

// commandFor returns the command that makes what a line of an export describes.
func commandFor(line *dems.ExportLine) *dems.Command {
	command := &dems.Command{Op: line.Kind.Op(), Event: line.Event.Key, Customer: line.Customer, Label: line.Label, Plan: line.Plan}
	if line.Kind == dems.ExportEvent {
		command.Capacity, command.Patch = line.Event.Capacity, dems.NewPatch(line.Event.Body().Details)
		hasSeats := command.Patch.Changes(dems.ParamPlan) || command.Patch.Changes(dems.ParamCategories)
		command.CapacityFollows = line.Event.CapacityFollows
		if command.CapacityFollows && hasSeats {
			command.Capacity = 0
		}
	}

	isPlainSeat := line.Count() == 1 && line.Category == "" && line.OrderID == "" && line.Places == "" && line.TicketTypes == ""
	if !isPlainSeat {
		command.Party = dems.Party{Seats: line.Count(), Category: line.Category, OrderID: line.OrderID, Places: line.Places}
		command.TicketTypes = line.TicketTypes
	}
	return command
}

// Write adds a row if the line is of the writer's kind. Events in NDJSON have the types and plans before them.
func (w *Writer) Write(line dems.ExportLine) error {
	if line.Kind == dems.ExportType && w.kind == dems.ExportEvent && w.lines != nil {
		w.lines.types = append(w.lines.types, commandFor(&line))
	}
	isForEvents := line.Kind == dems.ExportPlan && w.kind == dems.ExportEvent && w.lines != nil
	if line.Kind != w.kind && !isForEvents {
		return nil
	}

	command := commandFor(&line)
	if w.lines != nil {
		return w.lines.write(command)
	}
	if line.Kind == dems.ExportPlan {
		return w.writePlan(line.Plan)
	}

	cells := make([]string, len(w.columns))
	for i, c := range w.columns {
		cells[i] = cellText(command, c.parameter)
		for cells[i] != "" && i >= w.widths[0] && !isImplied(command, c.parameter) {
			w.widths = w.widths[1:]
		}
	}
	return w.writeRow(cells)
}

// WriteFollowing adds the line of NDJSON that makes the capacity of event automatic.
func (w *Writer) WriteFollowing(event dems.EventKey) error { return w.lines.writeFollowing(event) }

func (w *Writer) writeRow(cells []string) error {
	if w.target != nil {
		return w.target.write(cells)
	}

	w.count++
	if err := w.encoder.Encode(cells); err != nil || len(w.widths) > 1 {
		return err
	}
	return w.begin()
}

// HoldsMuch reports whether more rows wait than a buffer would hold.
func (w *Writer) HoldsMuch() bool { return w.count > 0 && w.waiting.size > 0 }

// Finish writes what is left. Without it the output is incomplete, and may be empty.
func (w *Writer) Finish() error {
	if w.lines != nil {
		return w.lines.finish()
	}

	if w.target == nil {
		if err := w.begin(); err != nil {
			return err
		}
	}
	return w.target.finish()
}

// Close frees temporary files.
func (w *Writer) Close() {
	w.waiting.close()
}

// isImplied reports whether the value of p follows from the rest of the row, so that it needs no column.
func isImplied(command *dems.Command, p dems.Parameter) bool {
	return p == dems.ParamDate && !command.Event.ID.IsOwn() || p == dems.ParamSeats && command.Count() == 1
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
		return SpellCapacity(command.Capacity, command.CapacityFollows)
	case dems.ParamSeats:
		return strconv.FormatUint(uint64(command.Count()), 10)
	case dems.ParamCategory:
		return command.Category
	case dems.ParamOrderID:
		return command.OrderID
	case dems.ParamPlaces:
		return string(command.Places)
	}

	if p == dems.ParamTicketTypes && command.TicketTypes != "" {
		return command.TicketTypes.String()
	}
	if p == dems.ParamDate && !command.Event.ID.IsOwn() {
		return command.Event.ID.Date.String()
	}
	if command.Patch == nil {
		return ""
	}
	return command.Patch.Details.Text(p)
}

// lineWriter writes the operations of a batch stream. They have no idempotency keys: with those, an import into the
// same cluster would be a replay that restores nothing.
//
// An item of an order is a bookEvent with an orderID, which only import accepts. A putOrder would drop the items in
// other cities.
type lineWriter struct {
	*bufio.Writer
	types []*dems.Command // that are not written yet
}

func (w *lineWriter) write(command *dems.Command) error {
	w.writeTypes()
	if err := w.writeLine(command); err != nil || command.Capacity == 0 || !command.CapacityFollows {
		return err
	}
	return w.writeFollowing(command.Event)
}

func (w *lineWriter) writeFollowing(event dems.EventKey) error {
	return w.writeLine(&dems.Command{Op: dems.AddEvent, Event: event, CapacityFollows: true})
}

func (w *lineWriter) writeTypes() {
	// Sort in reverse, so that plurals go first: after "play", adding "plays" would only change that type's label.
	slices.SortFunc(w.types, func(a, b *dems.Command) int { return strings.Compare(b.Event.TypeString(), a.Event.TypeString()) })
	for _, command := range w.types {
		_ = w.writeLine(command) // the buffer keeps the error
	}
	w.types = nil
}

func (w *lineWriter) writeLine(command *dems.Command) error {
	text := append(w.AvailableBuffer(), `{"op":"`...)
	text = append(text, command.Op.String()...)
	text = command.AppendMembers(append(text, '"'), command.Op.Parameters().With(dems.ParamOrderID))
	if command.TicketTypes != "" {
		list, _ := command.TicketTypes.MarshalJSON() // it never fails
		text = append(append(text, `,"ticketTypes":`...), list...)
	}

	_, err := w.Write(append(text, "}\n"...))
	return err
}

func (w *lineWriter) finish() error {
	w.writeTypes()
	return w.Flush()
}

// csvWriter ends rows with LF, so that a CR in a description is read back. Its buffer keeps the first
// error, and the write that ends a row returns it.
type csvWriter struct{ *bufio.Writer }

func newCSVWriter(target io.Writer, columns []outputColumn) *csvWriter {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.name
	}

	w := &csvWriter{bufio.NewWriterSize(target, 64<<10)}
	_ = w.write(names) // it fits into the buffer
	return w
}

func (w *csvWriter) write(cells []string) error { return writeCSVRow(w.Writer, ',', cells) }

func writeCSVRow(w *bufio.Writer, separator byte, cells []string) error {
	for i, text := range cells {
		if i > 0 {
			_ = w.WriteByte(separator)
		}
		_, _ = w.WriteString(csvCell(text))
	}
	return w.WriteByte('\n')
}

// csvCell guards and quotes a text. It quotes more than encoding/csv does, because a spreadsheet may split at other
// separators too, and import trims unquoted cells.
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
