package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/demsctl/internal/sheets"
	"dems/cmd/internal/cli"
	"dems/internal/program/commandline"
)

// operations returns the commands for events and bookings, which are also available in demsctl shell.
func operations(p *cli.Program) []*cobra.Command {
	book := seatsOperation(p, dems.BookEvent, "book EVENT", "Book an event", `
  demsctl --user MTLC0001 book TORM100519 seminar
  demsctl --user TORM2345 book TORM100519 seminar --customer MTLC0001
  demsctl --user TORC:48213 book play/TOR:hamlet-0115
  demsctl --user TORC:48214 book play/TOR:gala --seats 2 --category stalls`, cli.ReadEvent)
	book.Long = `Book seats for an event. A customer can have only one booking per event. If you omit --seats, the
command books one seat. However, if the customer already holds seats, or has been offered seats from
the waiting list, it books those instead.

To see the tickets and their codes, use "demsctl booking". To book several events or categories
together, use "demsctl order put".`

	booking := bookingOperation(p, dems.GetBooking, "booking EVENT", "Show one booking, with its tickets", `
  demsctl --user MTLC0001 booking TORM100519
  demsctl --user TORM2345 booking seminar/TORM100519 --customer MTLC0001`)
	cancel := bookingOperation(p, dems.CancelEvent, "cancel EVENT", "Cancel a booking, including all its seats", `
  demsctl --user MTLC0001 cancel TORM100519
  demsctl --user MTLC0001 cancel seminar/TORM100519`)

	var from, to string
	swap := seatsOperation(p, dems.SwapEvent, "swap --from EVENT --to EVENT",
		"Move a booking to another event; if that fails, the original booking is kept", `
  demsctl --user MTLC0001 swap --from seminar/TORM100519 --to conference/MTLA110519`,
		func(c *dems.Command, _ []string) (err error) {
			if from == "" || to == "" {
				return errors.New("specify both events, for example --from seminar/TORM100519 --to conference/MTLA110519")
			}
			if c.Event, err = cli.ParseWholeEvent(to); err == nil {
				c.OldEvent, err = cli.ParseWholeEvent(from)
			}
			return err
		})
	swap.Flags().StringVar(&from, "from", "", "the event that is currently booked, such as seminar/TORM100519")
	swap.Flags().StringVar(&to, "to", "", "the event to book instead, such as conference/MTLA110519")
	return append(holdCommands(p), eventCommand(p), book, booking, scheduleCommand(p), cancel, swap,
		orderCommand(p), ticketCommand(p), checkInCommand(p), typeCommand(p), contactCommand(p))
}

// bookingOperation returns the command of an operation on an existing booking, whose type may be left out.
func bookingOperation(p *cli.Program, op dems.Op, use, short, example string) *cobra.Command {
	var eventType string
	command := operation(p, op, use, short, example, func(c *dems.Command, arguments []string) error {
		event, err := cli.ParseEvent(arguments...)
		if err != nil {
			return err
		}
		if event.ID == (dems.EventID{}) {
			return cli.LacksID(event, strings.Join(arguments, " "))
		}

		var named cli.TypeFlag
		if eventType != "" {
			if err := named.Set(eventType); err != nil {
				return err
			}
		}
		c.Event, err = named.Apply(event)
		return err
	})

	command.Flags().StringVar(&eventType, "type", "",
		"event type; required if the customer has booked events of several types with this ID")
	return command
}

func eventCommand(p *cli.Program) *cobra.Command {
	show := operation(p, dems.GetEvent, "show EVENT", "Show one event", `
  demsctl --user TORM2345 event show TORM100519 seminar`, cli.ReadEvent)
	command := &cobra.Command{Use: "event", Short: "View, add, remove and archive events",
		Example: "  demsctl --user MTLC0001 event list"}
	command.AddCommand(addCommand(p), eventRemoveCommand(p), sheets.ArchiveCommand(p), show, listCommand(p), bookingsCommand(p),
		totalsCommand(p))
	return command
}

func bookingsCommand(p *cli.Program) *cobra.Command {
	var held bool
	command := operation(p, dems.ListBookings, "bookings EVENT", "List the customers who have booked an event", `
  demsctl --user TORM2345 event bookings TORM100519 seminar
  demsctl --user TORM2345 event bookings play/TOR:gala --held`, func(c *dems.Command, arguments []string) error {
		c.Limit, c.OnlyHeld = dems.MaxPage, held
		return cli.ReadEvent(c, arguments)
	})

	command.Long = `Show an event's guest list, in the order in which the bookings were made. Only managers in the
event's city can do this. Each line is one seat, with its ticket number, ticket type, category,
order and check-in. In a terminal, or with --names, it also has the contact. Ticket codes are not
shown. To sort or save the list, use "demsctl export guests".

A long list is fetched in pages, so it may change between one page and the next. With -o json, each
page is printed as one line.`
	command.Flags().BoolVar(&held, "held", false, "list held and offered seats instead of booked ones")
	addTicketsFlag(p, command)
	return command
}

func listCommand(p *cli.Program) *cobra.Command {
	command := operation(p, dems.ListEventAvailability, "list [TYPE]", "List events", `
  demsctl --user MTLC0001 event list --type seminar --from 2019-05-01 --available
  demsctl --user MTLC0001 event list --search 'night sky'
  demsctl --user MTLC0001 event list --event TOR:hamlet-0115
  demsctl --user TORM2345 event list seminar`, readListedType)
	command.Long = `List events. Any user can do this. The list may be slightly out of date.

Managers can get an up-to-date list of all events of one type by passing TYPE without any filter
flags. The output is then a single line that shows each event's ID and its number of available
seats, such as "Seminars - TORM100519 0, TORA100519 1". In a terminal, a table is shown above that
line.`
	var wanted dems.Browse
	var eventType cli.TypeFlag
	var city, event string
	flags := command.Flags()
	flags.Var(&eventType, "type", "only events of this `type`")
	flags.StringVar(&event, "event", "", "only events with this `ID`, such as TOR:hamlet-0115 or seminar/TORM100519")
	flags.StringVar(&city, "city", "", "only events in this `city`, such as TOR or Toronto")
	flags.TextVar(&wanted.From, "from", wanted.From, "only events on or after this `day`, such as 2019-05-01")
	flags.TextVar(&wanted.Until, "until", wanted.Until, "only events on or before this `day`")
	flags.BoolVar(&wanted.Available, "available", false, "only events that have seats available")
	flags.BoolVar(&wanted.OnSale, "on-sale", false, "only events that are within their sales window and are not over")
	flags.StringVarP(&wanted.Query, "search", "q", "",
		"only events with these `words` in the title or venue (ignoring case and accents)")
	commandline.KeepQuotes(flags.Lookup("search"))
	availability := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		filter, err := eventType.Filter(event)
		wanted.Type = filter.Type
		wanted.TypeName = filter.TypeName
		wanted.ID = filter.ID

		switch {
		case err != nil:
			return err
		case len(arguments) > 0 && (wanted != dems.Browse{} || city != ""):
			return fmt.Errorf("%q cannot be combined with flags: use --type %[1]s instead", arguments[0])
		case len(arguments) > 0:
			return availability(command, arguments)
		}
		api, err := p.ConnectLogged(command.Context())
		if err == nil && command.Flags().Changed("city") {
			wanted.City, err = cli.FindCity(command.Context(), api, city)
		}
		wanted.Limit = dems.MaxPage
		table, labels := new(eventTable), newLabels(api)
		for more := true; more && err == nil; more = wanted.After != (dems.EventKey{}) {
			var found *client.EventPage
			if found, err = api.Browse(command.Context(), wanted); err == nil {
				labels.apply(command.Context(), p, new(dems.Command), &dems.ResultBody{Events: found.Events})
				err = p.EmitText(found.Body, func(page io.Writer) { table.write(page, found.Events, found.Unknown) })
				wanted.After = found.Next
			}
		}
		return err
	}
	return command
}

// readListedType parses the argument of event list.
func readListedType(c *dems.Command, arguments []string) (err error) {
	if !slices.ContainsFunc(strings.Split(arguments[0], "/"), cli.IsEventID) {
		c.Event, err = cli.ParseType(strings.Trim(arguments[0], "/"))
		return err
	}

	c.Event, err = cli.ParseEvent(arguments[0])
	if err == nil && c.Event.Type == 0 {
		return dems.Errorf(dems.InvalidEventType, "%s is an event ID, not a type; use --event %[1]s.", c.Event.ID)
	}
	return err
}

// operation returns a command that runs op as the current user. The function read fills in c from the arguments and
// from the flags that are specific to op.
func operation(p *cli.Program, op dems.Op, use, short, example string,
	read func(c *dems.Command, arguments []string) error) *cobra.Command {
	command := &cobra.Command{Use: use, Short: short, Example: strings.TrimPrefix(example, "\n")}
	var customer, key string
	if op.ForCustomer() {
		command.Flags().StringVar(&customer, "customer", "",
			"customer to act for (default: the current user, if that user is a customer)")
	}
	if op.Mutates() {
		command.Flags().StringVar(&key, "idempotency-key", "",
			"unique key that makes retries safe: if you retry with the same key, DEMS returns the original outcome and does "+
				"not repeat the operation")
		commandline.KeepQuotes(command.Flags().Lookup("idempotency-key"))
	}
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if key == "" && command.Flags().Changed("idempotency-key") { // probably an unset shell variable
			return errors.New("--idempotency-key cannot be empty; omit it to send a new request")
		}
		asked := dems.Command{Op: op, Key: key}
		if err := read(&asked, arguments); err != nil {
			return err
		}
		api, err := p.ConnectUser(command.Context())
		if err != nil {
			return err
		}
		if op.ForCustomer() {
			if asked.Customer, err = cli.ParseCustomer(customer, api.User()); err != nil {
				return err
			}
		}
		if dryRun, _ := command.Flags().GetBool("dry-run"); dryRun && op == dems.AddEvent {
			return previewUpdate(command.Context(), p, api, &asked)
		}
		if err := keepTicketTypes(command.Context(), p, api, &asked); err != nil {
			return err
		}
		if err := confirmRemoval(p, command, api, &asked); err != nil {
			return err
		}
		return perform(p, command.Context(), api, asked)
	}
	return command
}

// perform runs asked, and prints every page of its result along with any notes.
func perform(p *cli.Program, ctx context.Context, api *client.Client, asked dems.Command) error {
	stated, labels := statedCapacity(ctx, api, &asked), newLabels(api)
	names := newNames(p, api)
	names.isWanted = names.isWanted && showsNames(asked.Op)
	for {
		result, err := do(ctx, api, asked)
		if asked.Key != "" {
			noteReplay(p, result, err)
		}
		if err != nil {
			return nameItem(err, asked.OrderItems())
		}

		labels.apply(ctx, p, &asked, &result.ResultBody)
		err = names.emit(ctx, result.Body, func(page io.Writer) { writeResult(p, page, &asked, result) })
		if err != nil {
			return err
		}

		if asked.Op == dems.PreviewRemoval {
			noteRemovalMail(ctx, p, api, &asked)
		}
		p.NoteUnknown(result.Unknown)
		noteSeatLimit(p, &asked, result)
		noteClosingTime(ctx, p, api, &asked, result)
		noteHall(ctx, p, api, &asked, &result.Event, stated)
		if result.Next == 0 {
			spellDate(p, asked.Event.ID)
			return nil
		}
		asked.After = result.Next
	}
}

// do sends asked. previewRemoval takes no precondition, so do checks that itself, to make a dry run fail where the real
// removal would.
func do(ctx context.Context, api *client.Client, asked dems.Command) (*client.Result, error) {
	if asked.Op != dems.PreviewRemoval {
		return api.Do(ctx, asked)
	}

	condition := asked.If
	asked.If = dems.Precondition{}

	result, err := api.Do(ctx, asked)
	if err == nil && !condition.Holds(result.Event.Revision) {
		return nil, cli.Failuref(dems.PreconditionFailed, "%s", dems.PreconditionFailed.Advice())
	}
	return result, err
}

// noteReplay says on standard error if the response is the stored one of an earlier request. It stays silent for a
// rejection with -o json, where standard error must contain only the JSON error.
func noteReplay(p *cli.Program, result *client.Result, err error) {
	refusal, refused := errors.AsType[*client.Error](err)
	if err == nil && result.Replayed || refused && refusal.Replayed && p.Output != "json" {
		fmt.Fprintf(p.Stderr, "demsctl: %sreplayed: this is the original response for that idempotency key; the "+
			"request was not applied again\n",
			p.Place)
	}
}

// showsEvents reports whether a command is event list or event show.
func showsEvents(command *cobra.Command) bool {
	path := command.CommandPath()
	return strings.HasSuffix(path, " event list") || strings.HasSuffix(path, " event show")
}

// browseCommand returns an event list command that any role can run, as an alternative to the rejected command refused.
func browseCommand(refused *cobra.Command) string {
	event, err := cli.ParseEvent(refused.Flags().Args()...)
	if err != nil || event.Type == 0 {
		return "demsctl event list"
	}
	return fmt.Sprintf("demsctl event list --type %s", event.TypeString())
}
