package sheet

import (
	"io"
	"slices"

	"github.com/xuri/excelize/v2"

	"dems"
)

// Guest is a ticket, with the contact of its customer.
type Guest struct {
	Seat        *dems.BookingBody
	Name, Email string
}

// WriteGuests writes the guest list of event as CSV or XLSX. It begins with the columns of an archived list, by which
// an import knows that DEMS has written it.
func WriteGuests(target io.Writer, format Format, event *dems.EventBody, guests []*Guest) error {
	var columns []outputColumn
	for _, name := range slices.Concat(guestColumns, []string{colTicketType.String(), "name", meaningEmail}) {
		columns = append(columns, outputColumn{name: name})
	}

	table, err := newEncoder(target, format, "Guests", columns, excelize.TotalRows)
	if err != nil {
		return err
	}

	ofEvent := eventCells(event)
	for _, g := range guests {
		row := slices.Concat(ofEvent, seatCells(g.Seat), []string{g.Seat.TicketType}, contactCells(format, g.Name, g.Email))
		if err := table.write(row); err != nil {
			return err
		}
	}
	return table.finish()
}

func contactCells(format Format, name, email string) []string {
	if format == XLSX { // a workbook has cells of the type text
		return []string{name, email}
	}
	return []string{guardInside(name), guardInside(email)}
}
