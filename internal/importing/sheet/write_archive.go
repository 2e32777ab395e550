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
// and the other details of the event, so an event without guests has one row, too.
type ArchivedList struct {
	event   []string // the cells with which each row begins
	details []string // the cells with which the next row ends
	rows    int

	content bytes.Buffer
	writer  *bufio.Writer // writes to content, so it never fails
}

// NewArchivedList returns the list of an event, without guests.
func NewArchivedList(event *dems.EventBody) *ArchivedList {
	date := dems.PlaceOf(event.ID, &event.Details).Date
	l := &ArchivedList{
		event:   []string{event.Key().TypeString(), event.ID.String(), date.String(), event.Title},
		details: []string{strconv.FormatUint(uint64(event.Capacity), 10)},
	}

	header := append(slices.Clone(guestColumns), dems.ParamCapacity.String())
	for p := range dems.ParameterSet(field.Parameters).All() {
		if text := event.Details.Text(p); text != "" && !slices.Contains(header, p.String()) {
			header, l.details = append(header, p.String()), append(l.details, text)
		}
	}

	l.writer = bufio.NewWriter(&l.content)
	_, _ = l.writer.WriteString(byteOrderMark) // it makes Excel show accents
	_ = writeCSVRow(l.writer, ',', header)
	return l
}

// Add adds a line of the guest list.
func (l *ArchivedList) Add(seat *dems.BookingBody) {
	checkedIn := ""
	if !seat.CheckedIn.IsZero() {
		checkedIn = seat.CheckedIn.UTC().Format(time.RFC3339Nano)
	}
	l.addRow(seat.Customer.String(), seat.OrderID, seat.Category, seat.Place, strconv.FormatUint(seat.Ticket, 10), checkedIn)
}

func (l *ArchivedList) addRow(guest ...string) {
	_ = writeCSVRow(l.writer, ',', slices.Concat(l.event, guest, l.details))
	clear(l.details)
	l.rows++
}

// Finish returns the file.
func (l *ArchivedList) Finish() []byte {
	if l.rows == 0 {
		l.addRow(make([]string, len(guestColumns)-len(l.event))...)
	}

	_ = l.writer.Flush()
	return l.content.Bytes()
}
