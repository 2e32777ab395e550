package sheet

import (
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/xuri/excelize/v2"

	"dems"
)

// WaitingGuest is a customer who waits for seats or has been offered some, with their contact.
type WaitingGuest struct {
	Customer    dems.UserID
	Position    uint32    // 0 with an offer
	HeldUntil   time.Time // zero without an offer
	Seats       uint32
	Category    string
	Name, Email string
}

// waitlistColumns begins with the columns of eventCells. The console writes the same file, in manager/waitlistfile.js.
var waitlistColumns = []string{
	"eventType", "eventID", "date", "title", "customerID", "status", "position", "heldUntil", "seats", "category", "name", meaningEmail,
}

// WriteWaitlist writes the waiting list of event as CSV or XLSX.
func WriteWaitlist(target io.Writer, format Format, event *dems.EventBody, guests []*WaitingGuest) error {
	var columns []outputColumn
	for _, name := range waitlistColumns {
		columns = append(columns, outputColumn{name: name})
	}

	table, err := newEncoder(target, format, "Waiting list", columns, excelize.TotalRows)
	if err != nil {
		return err
	}

	ofEvent := eventCells(event)
	for _, g := range guests {
		if err := table.write(slices.Concat(ofEvent, g.cells(), contactCells(format, g.Name, g.Email))); err != nil {
			return err
		}
	}
	return table.finish()
}

// cells returns the values from customerID to category. An import takes neither status for a booking.
func (g *WaitingGuest) cells() []string {
	customer := g.Customer.String()
	seats := strconv.FormatUint(uint64(g.Seats), 10)
	if g.Position == 0 {
		return []string{customer, "pending", "", g.HeldUntil.UTC().Format(time.RFC3339Nano), seats, g.Category}
	}
	return []string{customer, "waiting", strconv.FormatUint(uint64(g.Position), 10), "", seats, g.Category}
}
