package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func ticketFindCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "find QUERY...",
		Short: "Find tickets by code, ticket number, order ID or name",
		Long: fmt.Sprintf(`Find valid tickets. QUERY is a ticket code, a ticket number, an order ID, a customer ID, or words
of a guest's name or email address. Managers search the events in their own city.
Shops search all cities, but not by customer.

The command lists up to %d tickets, without their codes: exact matches first, and then upcoming
events before past ones. To see a customer's holds and waiting lists too, use "demsctl schedule".`, dems.MaxFoundTickets),
		Example: `  demsctl --user TORM2345 ticket find cart-7
  demsctl --user TORM2345 ticket find Müller`,
		RunE: func(command *cobra.Command, arguments []string) error {
			api, err := p.ConnectUser(command.Context())
			if err != nil {
				return err
			}
			found, err := api.SearchTickets(command.Context(), strings.Join(arguments, " "))
			if err != nil {
				return err
			}

			err = newNames(p, api).emit(command.Context(), found.Body, func(page io.Writer) { writeFound(page, found) })
			p.NoteUnknown(found.Unknown)
			return err
		},
	}
}

// writeFound prints a line for each ticket that a search has found.
func writeFound(page io.Writer, found *client.FoundTickets) {
	for i := range found.Tickets {
		ticket, at := &found.Tickets[i], cli.Element("tickets", i)
		event := dems.EventKey{Type: ticket.Type, TypeName: ticket.TypeName, ID: ticket.ID}
		fmt.Fprintf(page, "%s\t%s\t%s\n", found.Unknown.Text(at+"/customerID", ticket.Customer),
			cli.EventText(found.Unknown, at, event), ticketCells(ticket))
	}

	switch {
	case len(found.Tickets) == 0:
		fmt.Fprintln(page, "No tickets match.")
	case found.More:
		fmt.Fprintln(page, "More tickets match. Add another word of the name to narrow the search.")
	}
}
