//go:build linux

package browser

// This file names the CSS selectors of the console whose meaning isn't obvious. The tests also rely on these conventions
// of its markup:
//
//   - data-do names the action of a button, and data-submit that of a form.
//   - data-key identifies an element from one rendering to the next.
//   - The class main marks the primary button of a form, and the class note marks a message.

// Every view.
const (
	accountLink  = ".me" // shows who is signed in
	failureNote  = ".note.no"
	blockingNote = ".note.blocks" // blocks the forms while a request's outcome is unknown
	ticketCard   = ".pass"        // one ticket, with its QR code (.qr)
	seatMapArea  = ".floor"
)

// The customer's view.
const (
	eventRow         = ".ev" // an event in the programme
	notOnSaleLabel   = ".ev .shut"
	partySizeField   = "#party"
	bookingCard      = ".ticket"  // all of the customer's seats at one event
	customerNotice   = ".news li" // reports a change to their bookings
	monthlyLimitNote = ".away"
)

// The manager's view.
const (
	calendarEvent     = ".entry"
	bookedSeatRow     = ".people li" // under "Who has booked"
	panelRow          = ".lines li"  // one of a guest's tickets, or an event type
	reportTable       = ".roll"      // a printable list, such as that of guests or refunds
	counterSeatsField = "#sell0"     // the first number of seats in a sale
	soldTicketQR      = ".handout .qr"
	doorListButton    = "[data-do=door]" // downloads the bookings as a workbook
	unsentEmails      = ".untold"
)

// The door's view.
const (
	doorEventList = ".candidates" // the events that the door can choose
	scanResults   = ".round"
)
