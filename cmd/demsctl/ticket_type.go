package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/feature"
)

func ticketSetTypeCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "set-type TICKET TYPE",
		Short: "Change a ticket's type, and keep its number and code",
		Long: `Change the type of one ticket, for example when a guest with a student ticket has no student ID and
pays the difference. The ticket keeps its number, code and seat. Pass "" to remove the type.

Below feature level 11, only tickets that are part of an order can have a type.`,
		Example: "  demsctl --user TORM2345 ticket set-type 4 Adult",
		RunE: func(command *cobra.Command, arguments []string) error {
			number, err := parseTicket(arguments[0])
			if err != nil {
				return err
			}
			api, err := p.ConnectUser(command.Context())
			if err != nil {
				return err
			}

			update, err := retyping(command.Context(), api, number, arguments[1])
			if err != nil {
				return err
			}
			if err := perform(p, command.Context(), api, update); err != nil {
				if failed, ok := errors.AsType[*client.Error](err); ok && cli.ExitStatus(err) == cli.ExitIndeterminate {
					// Don't advise retrying with the idempotency key. A second run may send a new revision, which makes
					// it a different request. Setting the same type twice is harmless anyway.
					failed.Key = ""
					failed.Detail = fmt.Sprintf("It is not known whether ticket %d has the new type. It is safe to run the same "+
						"command again.", number)
				}
				return err
			}

			if update.Op == dems.PutOrder { // the result is that of any updated order, so it looks like a sale
				p.Note(fmt.Sprintf("changed only the type of ticket %d; no additional seat was sold", number))
			}
			return nil
		},
	}
}

// retyping returns the command that sets the type of ticket number to name at the cluster's feature level.
func retyping(ctx context.Context, api *client.Client, number uint64, name string) (dems.Command, error) {
	canSetType, err := hasFeature(ctx, api, feature.WaitingTypes)
	if err != nil {
		return dems.Command{}, err
	}
	if !canSetType {
		return retypingOrder(ctx, api, number, name)
	}
	return dems.Command{Op: dems.SetTicketType, Ticket: number, Retyping: &dems.Retyping{TicketType: name}}, nil
}

// retypingOrder returns a putOrder that resubmits the order of ticket number, with that ticket's type set to name. Its
// precondition makes it fail if the order changes in the meantime, so it cannot undo a refund.
func retypingOrder(ctx context.Context, api *client.Client, number uint64, name string) (dems.Command, error) {
	found, err := api.Do(ctx, dems.Command{Op: dems.GetTicket, Party: dems.Party{Ticket: number}})
	if err != nil {
		return dems.Command{}, err
	}
	if found.Ticket == nil || found.Ticket.OrderID == "" {
		return dems.Command{}, cli.Failuref(dems.UpgradeRequired, "Ticket %d is not part of an order, so it can have a type only "+
			"from feature level 11. An operator can raise the cluster's level with demsctl cluster upgrade --yes.", number)
	}

	customer, id := found.Ticket.Customer, found.Ticket.OrderID
	current, err := api.GetOrder(ctx, customer, id)
	if err != nil {
		return dems.Command{}, err
	}

	var items []dems.Item
	hasTicket := false
	for _, body := range current.Order.Items {
		// An item without Places and TicketTypes keeps its current seats and types.
		item := dems.Item{Event: body.Item().Event, Seats: body.Seats, Category: body.Category}
		if at := slices.IndexFunc(body.Tickets, func(t dems.TicketBody) bool { return t.Number == number }); at >= 0 {
			names := typesOfTickets(body.Tickets)
			names[at] = name
			item.TicketTypes = dems.NewTicketTypes(names...)
			hasTicket = true
		}
		items = append(items, item)
	}
	if !hasTicket {
		return dems.Command{}, cli.Failuref(dems.UnknownTicket, "Ticket %d has just been cancelled or replaced.", number)
	}

	return dems.Command{
		Op: dems.PutOrder, Customer: customer, Party: dems.Party{OrderID: id}, Items: &items,
		If: dems.Precondition{Revision: current.Order.Revision},
	}, nil
}

func typesOfTickets(tickets []dems.TicketBody) []string {
	names := make([]string, len(tickets))
	for i := range tickets {
		names[i] = tickets[i].TicketType
	}
	return names
}

// keepTicketTypes rearranges the types in a putOrder so that the tickets that stay keep theirs. Below level 11, the
// cluster hands out types in ticket order, so Adult,Child would exchange the types of printed tickets for a child and an
// adult.
func keepTicketTypes(ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command) error {
	items := asked.OrderItems()
	isByTicket := func(item dems.Item) bool { return item.TicketTypes.Len() > 1 && item.Places == "" }
	if asked.Op != dems.PutOrder || !slices.ContainsFunc(items, isByTicket) {
		return nil
	}

	if keepsTypes, err := hasFeature(ctx, api, feature.KeptTypes); err != nil || keepsTypes {
		return err
	}

	current, err := api.GetOrder(ctx, asked.Customer, asked.OrderID)
	if cli.ExitStatus(err) == cli.ExitRefused { // the order is new, or the request itself will be rejected
		return nil
	}
	if err != nil {
		return err
	}

	for i := range items {
		item := &items[i]
		if !isByTicket(*item) {
			continue
		}

		event, err := cli.ResolveType(ctx, api, item.Event)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(current.Order.Items, func(has dems.ItemBody) bool {
			return has.Item().Event == event && has.Category == item.Category
		})
		if at < 0 {
			continue
		}

		types := dems.NewTicketTypes(inTicketOrder(slices.Collect(item.TicketTypes.All()), current.Order.Items[at].Tickets)...)
		if types != item.TicketTypes {
			item.TicketTypes = types
			p.Note(fmt.Sprintf("sending the types as %s, so that the tickets keep theirs; to change one ticket, use ticket set-type", types))
		}
	}
	return nil
}

// inTicketOrder reorders the ticket types in names so that as many of tickets as possible keep their types. For
// example, if the tickets are Child, Adult, then Adult,Adult,Child becomes Child,Adult,Adult.
//
// If the number of seats is unchanged but the mix of types differs, the user is deliberately changing particular
// tickets, so names is returned as it is.
func inTicketOrder(names []string, tickets []dems.TicketBody) []string {
	isRetyping := len(names) == len(tickets) &&
		!slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(typesOfTickets(tickets))))
	if isRetyping {
		return names
	}

	// Predict which tickets remain if there are now fewer seats. The cluster keeps used tickets first, then those whose
	// types are requested, and then the oldest. left holds the types that are not assigned yet.
	left := slices.Clone(names)
	keepsType := make(map[uint64]bool) // has a key for each remaining ticket; true if it keeps its type
	keep := func(isPreferred func(*dems.TicketBody) bool) {
		for i := range tickets {
			ticket := &tickets[i]
			if _, stays := keepsType[ticket.Number]; stays || len(keepsType) == len(names) || !isPreferred(ticket) {
				continue
			}

			at := slices.Index(left, ticket.TicketType)
			keepsType[ticket.Number] = at >= 0
			if at >= 0 {
				left = slices.Delete(left, at, at+1)
			}
		}
	}
	keep(func(t *dems.TicketBody) bool { return !t.CheckedIn.IsZero() })
	keep(func(t *dems.TicketBody) bool { return slices.Contains(left, t.TicketType) })
	keep(func(*dems.TicketBody) bool { return true })

	var ordered []string
	for _, ticket := range tickets {
		switch keeps, stays := keepsType[ticket.Number]; {
		case keeps:
			ordered = append(ordered, ticket.TicketType)
		case stays:
			ordered = append(ordered, left[0])
			left = left[1:]
		}
	}
	return append(ordered, left...) // for new seats
}
