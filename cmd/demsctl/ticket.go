package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func ticketCommand(p *cli.Program) *cobra.Command {
	show := operation(p, dems.GetTicket, "show TICKET", "Look up a ticket and its code by ticket number", `
  demsctl --user TORC:48213 ticket show 2`, readTicket)

	replace := operation(p, dems.ReplaceTicket, "replace TICKET", "Replace a ticket with one that has a new "+
		"number and code", `
  demsctl --user TORC:48213 ticket replace 2`, readTicket)
	replace.Long = `Replace a ticket with one that has a new number and code, for example if the code has leaked. The
old code stops working immediately. The seat still belongs to the same customer and order. You
cannot replace a ticket that has been used.`

	command := &cobra.Command{
		Use: "ticket", Short: "Find, show, change, transfer and cancel individual tickets", Example: show.Example,
	}
	command.AddCommand(ticketFindCommand(p), show, ticketSetTypeCommand(p), ticketReseatCommand(p), replace,
		ticketTransferCommand(p), ticketCancelCommand(p), ticketQRCommand(p))
	return command
}

func ticketCancelCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.CancelTicket, "cancel TICKET", "Cancel a single ticket", `
  demsctl --user TORM2345 ticket cancel 2
  demsctl --user TORS:webshop ticket cancel 2 --customer TORC:48213`,
		func(c *dems.Command, arguments []string) (err error) {
			holder, isGiven := given(command.Flags(), "customer")
			if isGiven && holder == "" { // probably an unset shell variable
				return errors.New("--customer cannot be empty; omit it to cancel the ticket whoever has it")
			}
			if isGiven {
				if c.Customer, err = cli.ParseCustomer(holder, dems.UserID{}); err != nil {
					return err
				}
			}
			return readTicket(c, arguments)
		})
	command.Long = `Cancel a single ticket, leaving the customer's other seats booked. TICKET is the ticket number,
which you can find with "ticket find", "order show" or "event bookings --tickets". Once a ticket has
been used, only a manager in the event's city can cancel it.

If the number comes from your own records, also pass --customer. After a rollback, the same number
can belong to somebody else.`

	command.Flags().String("customer", "", "cancel the ticket only if it belongs to this `customer`")
	return command
}

func ticketReseatCommand(p *cli.Program) *cobra.Command {
	var exchange bool
	var place string
	command := operation(p, dems.ReseatTicket, "reseat TICKET [PLACE]", "Move a ticket to another numbered seat", `
  demsctl --user TORM2345 ticket reseat 4 Stalls/B/4
  demsctl --user TORM2345 ticket reseat 4 Stalls/A/1 --exchange`,
		func(c *dems.Command, arguments []string) error {
			places, _ := dems.ParsePlaceList(strings.Join(append(slices.Clip(arguments[1:]), place), ","))
			if places.Len() != 1 {
				return errors.New("specify one seat by section, row and number, for example: ticket reseat 812 " +
					"Stalls/B/4")
			}
			c.Place, c.Exchange = string(places), exchange
			return readTicket(c, arguments)
		})
	command.Long = `Move a ticket to another numbered seat in the same category. PLACE is the new seat number. The
ticket keeps its number, code and check-in, but a printed copy will still show the old seat.

Shops and managers can use this command. Customers can also move their own tickets, unless the event
is marked as paid.`

	command.Flags().StringVar(&place, "place", "", "new seat `number`, as an alternative to the PLACE argument")
	command.Flags().BoolVar(&exchange, "exchange", false,
		"swap seats with the ticket that currently has the seat PLACE (managers only)")
	return command
}

func ticketTransferCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.ReplaceTicket, "transfer TICKET [CUSTOMER]", "Transfer a ticket to another customer", `
  demsctl --user TORM2345 ticket transfer 2 TORC:50007
  demsctl --user TORS:webshop ticket transfer 2 --customer TORC:50007 --order gift-12`,
		func(c *dems.Command, arguments []string) error {
			if err := readTicket(c, arguments); err != nil {
				return err
			}
			return readReceiver(c, arguments[1:], command)
		})
	command.Long = `Transfer a ticket to another customer. Only shops and managers can do this. The ticket gets a new
number and code, and the old code stops working. The seat goes directly to the recipient, so it is
never offered to the waiting list.

The recipient's booking limits apply, but you can transfer a ticket even outside the event's sales
window.`

	command.Flags().String("customer", "", "the recipient, as an alternative to the CUSTOMER argument")
	command.Flags().String("order", "",
		"the recipient's booked `order` to add the ticket to; it is created if necessary (default: ticket-NUMBER)")
	return command
}

// readReceiver parses the recipient and the --order flag of ticket transfer. named holds the arguments after TICKET.
func readReceiver(c *dems.Command, named []string, command *cobra.Command) (err error) {
	if text, isGiven := given(command.Flags(), "customer"); isGiven {
		named = append(slices.Clip(named), text)
	}
	if len(named) != 1 || named[0] == "" { // without a recipient, the ticket would only get a new code
		return errors.New("specify exactly one recipient, for example: ticket transfer 812 TORC:50007")
	}

	c.Customer, err = cli.ParseCustomer(named[0], dems.UserID{})
	if order, isGiven := given(command.Flags(), "order"); isGiven && err == nil {
		err = readOrderID(c, []string{order})
	}
	return err
}

// readTicket parses the first argument.
func readTicket(c *dems.Command, arguments []string) (err error) {
	c.Ticket, err = parseTicket(arguments[0])
	return err
}

// writeTicket prints the result of an operation on a ticket.
func writeTicket(page io.Writer, asked *dems.Command, result *client.Result) {
	if result.Count != nil {
		fmt.Fprintf(page, "Checked out: all %d who were inside %s\n", *result.Count, asked.Event)
		return
	}

	heads := map[dems.Op]string{
		dems.GetTicket: "Booked:", dems.ReplaceTicket: fmt.Sprintf("Replaced: ticket %d by", asked.Ticket),
		dems.CheckIn: "Checked in:", dems.CheckOut: "Checked out:", dems.UndoCheckIn: "No longer checked in:",
	}
	fmt.Fprintln(page, cmp.Or(heads[asked.Op], result.Outcome.Title()+":"), describeTicket(result))

	for _, moved := range []*dems.TicketBody{result.Ticket, result.Exchanged} {
		if moved != nil && moved.Split {
			fmt.Fprintf(page, "  the party of ticket %d is not side by side\n", moved.Number)
		}
	}
	if ticket := result.Ticket; ticket != nil && ticket.Code != (dems.TicketCode{}) {
		fmt.Fprintf(page, "  code %s\n", cli.JoinParts(ticket.Code.String(), describeUse(ticket)))
	}
}

// parseTicket parses a ticket number. The error does not quote text, which may be a secret ticket code.
func parseTicket(text string) (uint64, error) {
	number, err := strconv.ParseUint(strings.TrimPrefix(text, "#"), 10, 64)
	if err != nil || number == 0 {
		return 0, errors.New("specify the ticket number, such as 812, not the ticket code")
	}
	return number, nil
}

// addTicketsFlag gives a command the flag --tickets.
func addTicketsFlag(p *cli.Program, command *cobra.Command) {
	command.Flags().BoolVar(&p.AllTickets, "tickets", false,
		"show ticket details even if the list contains only ordinary single-seat bookings")
}

// ticketCells returns a ticket as cells of a table. It has a cell for the code only if there is one.
func ticketCells(ticket *dems.TicketBody) string {
	return fmt.Sprintf("ticket %d%s\t%s", ticket.Number, cli.Prefixed("\t", ticket.Code.String()),
		describeListed(ticket))
}

// describeListed returns ticket's type, seat and check-in status for a list, and says if its party is seated apart.
func describeListed(ticket *dems.TicketBody) string {
	split := ""
	if ticket.Split {
		split = "not side by side"
	}
	return cli.JoinParts(ticket.TicketType, describeSeat(ticket), split, describeUse(ticket))
}

// describeSeat returns ticket's category, seat number and order.
func describeSeat(ticket *dems.TicketBody) string {
	return cli.JoinParts(ticket.Category, cli.Prefixed("seat ", ticket.Place), cli.Prefixed("order ", ticket.OrderID))
}

// describeUse says when ticket was checked in, and whether it has been checked out. It returns "" if it is unused.
func describeUse(ticket *dems.TicketBody) string {
	if ticket.CheckedIn.IsZero() {
		return ""
	}

	text := "checked in " + cli.Instant(ticket.CheckedIn)
	if ticket.Outside {
		text += ", now outside"
	}
	return text
}

// describeTicket formats the ticket in result as one line. The ticket type comes first, so that door staff notice it.
func describeTicket(result *client.Result) string {
	ticket := cmp.Or(result.Ticket, new(dems.TicketBody))
	event := dems.EventKey{Type: ticket.Type, TypeName: ticket.TypeName, ID: ticket.ID}

	subject := fmt.Sprintf("ticket %d of %s for %s", ticket.Number, cli.EventText(result.Unknown, "/ticket", event),
		result.Unknown.Text("/ticket/customerID", ticket.Customer))
	if ticket.TicketType != "" {
		subject = "[" + ticket.TicketType + "] " + subject
	}
	if result.Again {
		subject += ", back again"
	}
	return cli.JoinParts(subject, describeSeat(ticket))
}

// ticketsOf returns the tickets of a booking.
func ticketsOf(booking *dems.BookingBody) []dems.TicketBody {
	if booking.Tickets == nil {
		return nil
	}
	return *booking.Tickets
}

// needsTickets reports whether booking's tickets are worth listing: it is not a plain single seat, or has been used.
func needsTickets(booking dems.BookingBody) bool {
	isCheckedIn := func(ticket dems.TicketBody) bool { return !ticket.CheckedIn.IsZero() }
	return !cli.IsPlain(booking.Party) || booking.TicketType != "" || slices.ContainsFunc(ticketsOf(&booking), isCheckedIn)
}

// writeGuests prints a page of a guest list or of the holds, a line for each seat.
func writeGuests(p *cli.Program, page io.Writer, result *client.Result) {
	event := &result.Event
	isTicketed := event.SeatsPerCustomer > 1 || event.CheckedIn > 0 || event.Plan != "" ||
		slices.ContainsFunc(result.Bookings, needsTickets)

	for i, seat := range result.Bookings {
		ticket := &dems.TicketBody{
			Number: seat.Ticket, Category: seat.Category, Place: seat.Place, OrderID: seat.OrderID,
			CheckedIn: seat.CheckedIn, Outside: seat.Outside, Split: seat.Split, TicketType: seat.TicketType,
		}
		fmt.Fprint(page, result.Unknown.Text(cli.Element("bookings", i)+"/customerID", seat.Customer))

		switch {
		case !seat.Expires.IsZero():
			fmt.Fprintf(page, "\theld%s\t%s", cli.Until(seat.Expires), describeListed(ticket))
		case seat.Ticket != 0 && (isTicketed || p.AllTickets):
			fmt.Fprint(page, "\t", ticketCells(ticket))
		}
		fmt.Fprintln(page)
	}
}
