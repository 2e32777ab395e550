package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/cli"
)

func ticketCommand(p *cli.Program) *cobra.Command {
	cancel := operation(p, dems.CancelTicket, "cancel TICKET", "Cancel one booked seat", `
  demsctl --user TORM2345 ticket cancel 2`, func(c *dems.Command, arguments []string) (err error) {
		c.Ticket, err = parseTicket(arguments[0])
		return err
	})
	cancel.Long = `Cancel the ticket with a number, as order show, booking and event bookings --tickets print it.
The customer's other seats stay. Only a manager cancels a ticket that is checked in.`

	command := &cobra.Command{Use: "ticket", Short: "Cancel single tickets, and save their QR codes", Example: cancel.Example}
	command.AddCommand(cancel, ticketQRCommand(p))
	return command
}

// parseTicket parses the number of a ticket. The error does not repeat the text, which may be a code.
func parseTicket(text string) (uint64, error) {
	number, err := strconv.ParseUint(strings.TrimPrefix(text, "#"), 10, 64)
	if err != nil || number == 0 {
		return 0, errors.New("write the number of the ticket, as in 812, and not its code")
	}
	return number, nil
}

// addTicketsFlag gives a command the flag --tickets.
func addTicketsFlag(p *cli.Program, command *cobra.Command) {
	command.Flags().BoolVar(&p.AllTickets, "tickets", false,
		"show the tickets even if all are single seats without category, order and check-in")
}

// ticketCells returns a ticket as cells of a table. It has a cell for the code only if there is one.
func ticketCells(ticket *dems.TicketBody) string {
	return fmt.Sprintf("ticket %d%s\t%s", ticket.Number, cli.Prefixed("\t", ticket.Code.String()),
		cli.JoinParts(ticket.Category, cli.Prefixed("order ", ticket.OrderID), checkedInAt(ticket.CheckedIn)))
}

// checkedInAt says when a ticket was checked in. It returns "" for the zero time.
func checkedInAt(when time.Time) string {
	if when.IsZero() {
		return ""
	}
	return "checked in " + cli.Instant(when)
}

// describeTicket returns the ticket of an answer in one line.
func describeTicket(result *client.Result) string {
	ticket := cmp.Or(result.Ticket, new(dems.TicketBody))
	event := dems.EventKey{Type: ticket.Type, TypeName: ticket.TypeName, ID: ticket.ID}

	subject := fmt.Sprintf("ticket %d of %s for %s", ticket.Number, cli.EventText(result.Unknown, "/ticket", event),
		result.Unknown.Text("/ticket/customerID", ticket.Customer))
	return cli.JoinParts(subject, ticket.Category, cli.Prefixed("order ", ticket.OrderID))
}

// ticketsOf returns the tickets of a booking. Below level 3 there are none.
func ticketsOf(booking *dems.BookingBody) []dems.TicketBody {
	if booking.Tickets == nil {
		return nil
	}
	return *booking.Tickets
}

// needsTickets reports whether there is more to say about a booking than that it is one seat.
func needsTickets(booking dems.BookingBody) bool {
	isCheckedIn := func(ticket dems.TicketBody) bool { return !ticket.CheckedIn.IsZero() }
	return !cli.IsPlain(booking.Party) || slices.ContainsFunc(ticketsOf(&booking), isCheckedIn)
}

// writeGuests prints a page of a guest list or of the holds, a line for each seat.
func writeGuests(p *cli.Program, page io.Writer, result *client.Result) {
	event := &result.Event
	isTicketed := event.SeatsPerCustomer > 1 || event.CheckedIn > 0 ||
		slices.ContainsFunc(result.Bookings, needsTickets)

	for i, seat := range result.Bookings {
		fmt.Fprint(page, result.Unknown.Text(cli.Element("bookings", i)+"/customerID", seat.Customer))

		switch {
		case !seat.Expires.IsZero():
			fmt.Fprintf(page, "\theld%s\t%s", cli.Until(seat.Expires),
				cli.JoinParts(seat.Category, cli.Prefixed("order ", seat.OrderID)))
		case seat.Ticket != 0 && (isTicketed || p.AllTickets):
			fmt.Fprint(page, "\t", ticketCells(&dems.TicketBody{
				Number: seat.Ticket, Category: seat.Category, OrderID: seat.OrderID, CheckedIn: seat.CheckedIn,
			}))
		}
		fmt.Fprintln(page)
	}
}
