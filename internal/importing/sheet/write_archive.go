package sheet

import (
	"bufio"
	"bytes"
	"slices"
	"strconv"
	"time"

	"dems"
	"dems/internal/field"
)

// guestColumns are the columns that every row of an archived list has.
var guestColumns = []string{
	"eventType", "eventID", "date", "title", "customerID", "orderID", "category", "place", "ticket", "checkedIn",
}

// ArchivedList writes an event with its guests as CSV, with a row for each ticket. The first row also has the capacity
// and the other details of the event, so an event without guests has one row, too. A last column has the ticket types,
// if the event or a guest has any.
type ArchivedList struct {
	event   []string // the cells with which each row begins
	details []string // the cells with which the next row ends

	ends     []int    // of the header and of each row in content, before the line feed
	types    []string // of the rows
	hasTypes bool

	content bytes.Buffer
	writer  *bufio.Writer // writes to content, so it never fails
}

// NewArchivedList returns the list of an event, without guests.
func NewArchivedList(event *dems.EventBody) *ArchivedList {
	l := &ArchivedList{
		event:    eventCells(event),
		details:  []string{strconv.FormatUint(uint64(event.Capacity), 10)},
		hasTypes: event.TicketTypes != "",
	}

	header := append(slices.Clone(guestColumns), dems.ParamCapacity.String())
	for p := range dems.ParameterSet(field.Parameters).All() {
		if text := event.Details.Text(p); text != "" && !slices.Contains(header, p.String()) {
			header, l.details = append(header, p.String()), append(l.details, text)
		}
	}

	l.writer = bufio.NewWriter(&l.content)
	_, _ = l.writer.WriteString(byteOrderMark) // it makes Excel show accents
	l.write(header, colTicketType.String())
	return l
}

// Add adds a line of the guest list.
func (l *ArchivedList) Add(seat *dems.BookingBody) {
	l.hasTypes = l.hasTypes || seat.TicketType != ""
	l.addRow(seat.TicketType, seatCells(seat)...)
}

// eventCells returns the first values of guestColumns, and seatCells the others.
func eventCells(event *dems.EventBody) []string {
	return []string{event.Key().TypeString(), event.ID.String(), dems.StartOf(event.ID, &event.Details).Date.String(), event.Title}
}

func seatCells(seat *dems.BookingBody) []string {
	ticket, checkedIn := strconv.FormatUint(seat.Ticket, 10), ""
	if !seat.CheckedIn.IsZero() {
		checkedIn = seat.CheckedIn.UTC().Format(time.RFC3339Nano)
	}
	return []string{seat.Customer.String(), seat.OrderID, seat.Category, seat.Place, ticket, checkedIn}
}

func (l *ArchivedList) addRow(ticketType string, guest ...string) {
	l.write(slices.Concat(l.event, guest, l.details), ticketType)
	clear(l.details)
}

// write adds a row, and keeps its last cell back until it is known whether the list has that column.
func (l *ArchivedList) write(cells []string, ticketType string) {
	_ = writeCSVRow(l.writer, ',', cells)
	l.ends, l.types = append(l.ends, l.content.Len()+l.writer.Buffered()-1), append(l.types, ticketType)
}

// Finish returns the file.
func (l *ArchivedList) Finish() []byte {
	if len(l.ends) == 1 {
		l.addRow("", make([]string, len(guestColumns)-len(l.event))...)
	}

	_ = l.writer.Flush()
	content := l.content.Bytes()
	if !l.hasTypes {
		return content
	}

	var file []byte
	start := 0
	for i, end := range l.ends {
		file, start = append(append(append(file, content[start:end]...), ','), csvCell(l.types[i])...), end
	}
	return append(file, '\n')
}
