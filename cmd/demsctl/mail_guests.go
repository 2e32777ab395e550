package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
)

// onEvent returns the RunE of a user's command whose arguments are an event.
func onEvent(p *cli.Program, run func(context.Context, *client.Client, dems.EventKey) error) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, arguments []string) error {
		api, event, err := p.ConnectForEvent(command.Context(), arguments)
		if err != nil {
			return err
		}
		return run(command.Context(), api, event)
	}
}

func mailWriteCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:   "write EVENT --text TEXT",
		Short: "Send a message to everybody who has a ticket for an event",
		Long: `Send a plain-text message to everybody who has a ticket for an event. Only managers in the event's
city can do this. The command first shows how many guests it can reach, and asks for confirmation.
With --include-waitlist, the guests who are on the waiting list or have an offer get it, too.`,
		Example: "  demsctl --user TORM2345 mail write play/TOR:gala --subject Parking --text 'Use the north gate.' --dry-run",
	}
	var letter client.Letter
	flags := command.Flags()
	flags.StringVar(&letter.Subject, "subject", "", "subject, to which the event's title and date are added")
	flags.StringVar(&letter.Text, "text", "", "text of the message")
	flags.StringVar(&letter.Key, "idempotency-key", "", "unique key; running the command again with it sends no second message")
	for _, name := range []string{"subject", "text", "idempotency-key"} {
		commandline.KeepQuotes(flags.Lookup(name))
	}
	flags.BoolVar(&letter.IncludeWaitlist, "include-waitlist", false, "also write to the waiting list (needs feature level 11)")
	file := flags.String("file", "", "read the text from this `file`, or from standard input if it is -")
	dryRun := flags.Bool("dry-run", false, "only show how many guests would get the message")
	yes := flags.Bool("yes", false, "do not ask for confirmation")

	command.RunE = onEvent(p, func(ctx context.Context, api *client.Client, event dems.EventKey) (err error) {
		if letter.Text, err = readLetter(p, letter.Text, *file); err != nil {
			return err
		}
		audience, err := api.Audience(ctx, event)
		if err == nil && letter.IncludeWaitlist {
			audience = audience.WithWaitlist()
		}
		switch {
		case err != nil:
			return err
		case letter.IncludeWaitlist && audience.Waitlist == nil:
			return &client.Error{Code: dems.UpgradeRequired, Detail: "Writing to the waiting list needs feature level 11. " +
				"Omit --include-waitlist, or ask an operator to run demsctl cluster upgrade."}
		case *dryRun:
			return p.EmitText(audience.Body, func(page io.Writer) { fmt.Fprintln(page, describeAudience(audience)) })
		case !isMailOn(audience) || audience.Finished: // the request fails, and says why
		case *yes:
			p.Note(describeAudience(audience))
		default:
			if err := p.Confirm(ctx, describeAudience(audience)+" Send it?"); err != nil {
				return err
			}
		}

		queued, err := api.WriteToGuests(ctx, event, letter)
		return emitQueued(p, queued, err)
	})
	return command
}

// readLetter returns the text that --text or --file specifies.
func readLetter(p *cli.Program, text, file string) (string, error) {
	var data []byte
	var err error
	switch {
	case (text == "") == (file == ""):
		return "", errors.New("pass the message with either --text or --file")
	case file == "":
		return text, nil
	case file == commandline.Dash:
		data, err = io.ReadAll(input.NewReader(p.Stdin))
	default:
		data, err = input.ReadFile(file)
	}
	return string(data), err
}

func emitQueued(p *cli.Program, queued *client.QueuedMail, err error) error {
	if err != nil {
		return err
	}
	if queued.Replayed {
		p.Note("replayed: an earlier attempt was accepted, so guests get the message only once")
	}
	return p.EmitText(queued.Body, func(page io.Writer) { fmt.Fprintln(page, "Queued:", cli.Count(queued.Recipients, "message")) })
}

func mailResendCommand(p *cli.Program) *cobra.Command {
	command := &cobra.Command{
		Use:     "resend EVENT --customer ID",
		Short:   "Send a guest their tickets for an event again",
		Example: "  demsctl --user TORM2345 mail resend play/TOR:gala --customer TORC:48213",
	}
	id := command.Flags().String("customer", "", "the guest's customer `ID` (required)")

	command.RunE = onEvent(p, func(ctx context.Context, api *client.Client, event dems.EventKey) error {
		customer, err := cli.ParseCustomer(*id, api.User())
		if err != nil {
			return err
		}
		queued, err := api.ResendTickets(ctx, event, customer)
		return emitQueued(p, queued, err)
	})
	return command
}

func mailUntoldCommand(p *cli.Program) *cobra.Command {
	return &cobra.Command{
		Use:   "untold [EVENT]",
		Short: "List the guests whose messages have not been sent",
		Long: `List the guests whose messages have not been sent, for all events or for one, which may have been
removed. Refused messages are retried until their event ends. An undeliverable one is sent when you
correct the guest's address. Guests without an address have no messages, so they are not listed.

A "missed" message is an offer that expired before it could be sent, because the address was refused
or the offer could not be extended any further. The guest is no longer on the waiting list, and will
never get that message, so you need to contact them.`,
		Example: "  demsctl --user TORM2345 mail untold play/TOR:gala",
		Args:    cobra.MaximumNArgs(2),
		RunE: func(command *cobra.Command, arguments []string) (err error) {
			var event dems.EventKey
			if len(arguments) > 0 {
				if event, err = cli.ParseWholeEvent(arguments...); err != nil {
					return err
				}
			}
			api, err := p.ConnectLogged(command.Context())
			if err != nil {
				return err
			}
			return listUnsent(command.Context(), p, api, event)
		},
	}
}

// listUnsent prints the unsent messages about event, or all of them if it is zero.
func listUnsent(ctx context.Context, p *cli.Program, api *client.Client, event dems.EventKey) error {
	var hasHeading, hasMissed bool
	for after, more := "", true; more; more = after != "" {
		found, err := api.UnsentMail(ctx, event, after)
		if err != nil {
			return err
		}

		contacts, err := contactsOfUnsent(ctx, p, api, found.Messages)
		if err != nil {
			return err
		}

		err = p.EmitText(found.Body, func(page io.Writer) {
			switch {
			case hasHeading:
			case len(found.Messages) > 0:
				fmt.Fprintln(page, "CUSTOMER\tCONTACT\tMESSAGE\tEVENT\tSINCE\tSTATE\tCAUSE")
				hasHeading = true
			case found.Next == "": // any page can be empty, so only the last one shows that all were
				fmt.Fprintln(page, "There are no unsent messages.")
			}
			for _, m := range found.Messages {
				hasMissed = hasMissed || m.State == "missed"
				to := contacts[m.Customer]
				fmt.Fprintf(page, "%s\t%s\t%s\t%s/%s\t%s\t%s\t%s\n", m.Customer, cmp.Or(cli.Mailbox(to.Name, to.Email), "-"),
					m.Kind, m.EventType, m.EventID, m.Since.Format(time.RFC3339), m.State, cmp.Or(m.Cause, "-"))
			}
		})
		if err != nil {
			return err
		}
		after = found.Next
	}

	if hasMissed {
		p.Note("missed offers expired before they could be sent: those guests are no longer on the waiting list, so contact them")
	}
	return nil
}

// contactsOfUnsent returns the recipients of messages, if they are to be shown. An operator may not see them.
func contactsOfUnsent(ctx context.Context, p *cli.Program, api *client.Client, messages []client.UnsentMessage) (cli.Contacts, error) {
	if !api.User().IsManager() || !p.ShowsNames(p.Stdout) {
		return nil, nil
	}

	var customers []dems.UserID
	for _, m := range messages {
		customers = append(customers, m.Customer)
	}
	return cli.ReadContacts(ctx, api, customers)
}
