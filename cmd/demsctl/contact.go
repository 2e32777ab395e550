package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/feature"
	"dems/internal/program/commandline"
)

func contactCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "contact",
		Short: "View, change, find and erase customers' names and email addresses",
		Long: `A contact has a customer's name, email address, or both. Managers have access to all contacts.
Customers can view and erase their own, and change their name; they can omit CUSTOMER.`,
		Example: "  demsctl --user TORM2345 contact find lee",
	}
	command.AddCommand(contactShowCommand(p), contactPutCommand(p), contactEraseCommand(p), contactFindCommand(p), contactPruneCommand(p))
	return command
}

// forContact makes command call run for the customer in its arguments. Its errors do not quote those, because they may
// be a name.
func forContact(p *cli.Program, command *cobra.Command, run func(context.Context, *client.Client, dems.UserID) error) *cobra.Command {
	errNoID := errors.New("specify one customer ID, such as TORC:48213, which demsctl contact find shows; " +
		"put quotes around a value that contains spaces")

	flag := command.Flags().String("customer", "", "the customer, as an alternative to CUSTOMER")
	command.Args = cobra.ArbitraryArgs
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if command.Flags().Changed("customer") {
			arguments = append(arguments, *flag)
		}
		api, err := p.ConnectUser(command.Context())
		if err != nil {
			return err
		}

		customer := api.User()
		if len(arguments) > 0 {
			err = customer.UnmarshalText([]byte(arguments[0]))
		}
		if err != nil || len(arguments) > 1 || !customer.IsCustomer() {
			return errNoID
		}
		return run(command.Context(), api, customer)
	}
	return command
}

func contactShowCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:     "show [CUSTOMER]",
		Short:   "Show a customer's name and email address",
		Example: "  demsctl --user TORM2345 contact show TORC:48213",
	}
	return forContact(p, command, func(ctx context.Context, api *client.Client, customer dems.UserID) error {
		found, err := api.GetContact(ctx, customer)
		if err != nil {
			return err
		}
		return p.EmitText(found.Body, func(page io.Writer) { writeContacts(page, found.Contact) })
	})
}

// writeContacts prints a line for each contact. The name is last, because scripts such as Chinese and Arabic would
// disturb the columns after it.
func writeContacts(page io.Writer, contacts ...dems.Contact) {
	for _, contact := range contacts {
		remarks := []string{"updated " + cli.Instant(contact.UpdatedAt)}
		if contact.SignIn {
			remarks = append(remarks, "can sign in")
		}
		if contact.Undeliverable {
			remarks = append(remarks, "undeliverable")
		}
		fmt.Fprintf(page, "%s\t%s\t%s\n", contact.Customer, cli.JoinParts(remarks...), cli.Mailbox(contact.Name, contact.Email))
	}
}

func contactPutCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "put [CUSTOMER]",
		Short: "Store or change a customer's name and email address",
		Long: `Store or change a contact. A value that you omit stays as it is. To remove one, pass an empty value,
such as --email ''. Changing the address signs the customer out.`,
		Example: "  demsctl --user TORM2345 contact put TORC:48213 --name 'Ann Lee' --email ann@example.org",
	}
	flags := command.Flags()
	flags.String("name", "", "the customer's `name`, in any script")
	flags.String("email", "", "the customer's email `address` (managers only)")
	flags.Bool("sign-in", false, "let the owner of the address sign in as this customer; undo with --sign-in=false (managers only)")
	commandline.KeepQuotes(flags.Lookup("name"))

	return forContact(p, command, func(ctx context.Context, api *client.Client, customer dems.UserID) error {
		write, err := contactWrite(ctx, api, customer, flags)
		if err != nil {
			return err
		}

		setsAddress := flags.Changed("email") && write.Email != ""
		wasUndeliverable := setsAddress && isUndeliverable(ctx, api, customer)
		result, err := api.PutContact(ctx, write)
		if err = emitContactResult(p, result, err); err == nil && setsAddress {
			noteNewAddress(ctx, p, api, write, wasUndeliverable)
		}
		return err
	})
}

// isUndeliverable reports whether the address of customer is marked so. It ignores errors, because it only selects a note.
func isUndeliverable(ctx context.Context, api *client.Client, customer dems.UserID) bool {
	stored, err := api.GetContact(ctx, customer)
	return err == nil && stored.Undeliverable
}

// noteNewAddress says what storing an address means while mail is on. It ignores errors, because write has succeeded.
func noteNewAddress(ctx context.Context, p *cli.Program, api *client.Client, write dems.ContactWrite, wasUndeliverable bool) {
	if status, err := api.MailStatus(ctx); err != nil || !status.IsOn() {
		return
	}
	id := write.Customer.String()
	if wasUndeliverable {
		p.Note("the previous address was undeliverable, so unsent tickets and messages now go to this address automatically")
	} else if schedule, err := api.GetBookingSchedule(ctx, write.Customer); err != nil || len(schedule.Bookings) > 0 {
		p.Note("this address gets only the messages that are still queued; to send other tickets, run demsctl mail resend EVENT " +
			"--customer " + id)
	}

	if write.SignIn != nil { // the manager has decided
		return
	}
	if stored, err := api.GetContact(ctx, write.Customer); err == nil && !stored.SignIn {
		p.Note("signing in with this address opens a separate account, without this customer's tickets; " +
			"to give the guest access, run demsctl contact put " + id + " --sign-in")
	}
}

// contactWrite returns the write that changes only the values in flags.
func contactWrite(ctx context.Context, api *client.Client, customer dems.UserID, flags *pflag.FlagSet) (dems.ContactWrite, error) {
	write := dems.ContactWrite{Customer: customer}
	write.Name, _ = flags.GetString("name")
	write.Email, _ = flags.GetString("email")
	if signIn, _ := flags.GetBool("sign-in"); flags.Changed("sign-in") {
		write.SignIn = &signIn
	}

	hasName, hasEmail := flags.Changed("name"), flags.Changed("email")
	switch {
	case !hasName && !hasEmail && write.SignIn == nil:
		return write, errors.New("specify what to store, with --name, --email or --sign-in")
	case api.User().IsCustomer() && hasEmail: // the request could not express an empty one
		return write, cli.Failuref(dems.ForbiddenRole, "Customers can set only their name. Ask a manager to change the address.")
	case !api.User().IsManager(), hasName && hasEmail:
		return write, nil
	}

	// A manager's write replaces both values. The condition keeps it from undoing somebody else's change or erasure.
	stored, err := api.GetContact(ctx, customer)
	if errors.Is(err, dems.ContactNotFound) {
		write.IfAbsent = true
		return write, nil
	}
	if err != nil {
		return write, err
	}

	write.IfRevision = stored.Revision
	if !hasName {
		write.Name = stored.Name
	}
	if !hasEmail {
		write.Email = stored.Email
	}
	return write, nil
}

func emitContactResult(p *cli.Program, result *client.ContactResult, err error) error {
	if err != nil {
		return withoutKey(err)
	}

	var outcome dems.Outcome
	_ = outcome.UnmarshalText([]byte(result.Outcome))
	return p.Emit(result.Body, func(page io.Writer) { fmt.Fprintf(page, "%s: contact of %s\n", outcome.Title(), result.Customer) })
}

// withoutKey replaces the advice to retry with --idempotency-key, which the commands for contacts don't need.
func withoutKey(err error) error {
	failed, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}

	explained := *failed
	explained.Key = ""
	if failed.Code == dems.Indeterminate {
		explained.Detail = "The request got no response, and may have taken effect. Run the same command again."
	}
	return &explained
}

func contactEraseCommand(p *cli.Program) *cobra.Command {
	const warning = "tickets stay valid, but news about them, such as a cancellation, will not arrive"

	command := &cobra.Command{
		Use:   "erase [CUSTOMER]",
		Short: "Erase a customer's name and email address",
		Long: `Erase a contact from every response and every later backup. The customer's tickets stay valid, but
news about them will not arrive, and the customer can no longer sign in by email to see them. In a
terminal, the command asks for confirmation.

The customer's waiting-list entries and offers end with the erasure (from feature level 11 on). The
command warns about anything that remains, such as holds and bookings.`,
		Example: "  demsctl --user TORM2345 contact erase TORC:48213",
	}
	yes := command.Flags().Bool("yes", false, "do not ask for confirmation")

	return forContact(p, command, func(ctx context.Context, api *client.Client, customer dems.UserID) error {
		leftovers := leftoverWarnings(ctx, api, customer) // an erased account could no longer read its schedule
		noteLeftovers := func() {
			for _, leftover := range leftovers {
				p.Note("warning: " + leftover)
			}
		}

		asks := !*yes && cli.IsTerminal(p.Stdin)
		if asks {
			found, err := api.GetContact(ctx, customer)
			if err == nil {
				noteLeftovers()
				err = p.Confirm(ctx, fmt.Sprintf("The customer's %s.\nErase %s?", warning, cli.Mailbox(found.Name, found.Email)))
			}
			if err != nil {
				return err
			}
		}

		result, err := api.EraseContact(ctx, customer)
		if err = emitContactResult(p, result, err); err == nil && !asks {
			p.Note("the customer's " + warning)
			noteLeftovers()
		}
		return err
	})
}

// leftoverWarnings says what customer keeps after an erasure. A failed read is only a warning, too, because it must not
// prevent the erasure.
func leftoverWarnings(ctx context.Context, api *client.Client, customer dems.UserID) (warnings []string) {
	listCommand := "demsctl schedule --customer " + customer.String()
	// Without the level, it is safer to warn about too much.
	endsWaits, _ := hasFeature(ctx, api, feature.ErasedWaits)

	var waits, holds, bookings int
	for after, hasMore := "", true; hasMore; {
		page, err := api.BrowseSchedule(ctx, customer, after, dems.MaxPage)
		if err != nil {
			return []string{"could not check for waiting-list entries and bookings; to see them, run " + listCommand}
		}
		waits += len(page.Waits)
		for _, hold := range page.Holds {
			if !hold.Offer || !endsWaits {
				holds++
			}
		}
		bookings += len(page.Bookings)
		after = page.Next
		hasMore = after != ""
	}

	if waits > 0 && !endsWaits {
		warnings = append(warnings, fmt.Sprintf("the customer is on %s, and can get seats without being told; "+
			"to prevent that, use demsctl waitlist leave", cli.Count(waits, "waiting list")))
	}
	if holds > 0 {
		warnings = append(warnings, fmt.Sprintf("the customer has %s; to free the seats, use demsctl release", cli.Count(holds, "hold")))
	}
	if bookings > 0 {
		warnings = append(warnings, fmt.Sprintf("the customer has %s; to free the seats, use demsctl cancel", cli.Count(bookings, "booking")))
	}
	if last := len(warnings) - 1; last >= 0 {
		warnings[last] += "; to list the events, run " + listCommand
	}
	return warnings
}

func contactFindCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "find TEXT...",
		Short: "Find contacts by name or email address",
		Long: fmt.Sprintf(`List up to %d contacts whose name and address contain every word of TEXT, whatever their case,
accents or order. Only managers can do this.`, dems.MaxFoundContacts),
		Example: "  demsctl --user TORM2345 contact find lee ann",
		RunE: func(command *cobra.Command, arguments []string) error {
			api, err := p.ConnectUser(command.Context())
			if err != nil {
				return err
			}
			found, err := api.SearchContacts(command.Context(), strings.Join(arguments, " "))
			if err != nil {
				return err
			}

			return p.EmitText(found.Body, func(page io.Writer) {
				writeContacts(page, found.Contacts...)
				switch {
				case len(found.Contacts) == 0:
					fmt.Fprintln(page, "No contacts match.")
				case found.More:
					fmt.Fprintln(page, "More contacts match. Add another word to narrow the search.")
				}
			})
		},
	}
}
