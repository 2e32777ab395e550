package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

func eventRemoveCommand(p *cli.Program) *cobra.Command {
	var command *cobra.Command
	command = operation(p, dems.RemoveEvent, "remove EVENT", "Remove an event and rebook or cancel its bookings", `
  demsctl --user TORM2345 event remove TORM100519 seminar --dry-run
  demsctl --user TORM2345 event remove TORM100519 seminar
  demsctl --user TORM2345 event remove TORM100519 seminar --bookings cancel
  demsctl --user TORM2345 event remove play/TOR:hamlet-0115 --to play/TOR:hamlet-0116`,
		func(c *dems.Command, arguments []string) error {
			if err := cli.ReadEvent(c, arguments); err != nil {
				return err
			}
			return readRemoval(c, command.Flags())
		})
	command.Long = `Remove an event, and move its bookings to later events of the same type in the same city. If the
event has a short ID (such as TORM100519), only events with short IDs are considered. If it has a
custom ID (such as TOR:hamlet-0115), only events with the same title are considered. To move all the
bookings to an event of your choice instead, pass --to.

Any booking that cannot be moved is cancelled. Use --dry-run first to see which event each booking
would move to. Moved tickets keep their numbers and codes. In a terminal, the command asks for
confirmation if any tickets have already been used.

To clear out past events, use "event archive" instead. It saves their guest lists, and does not move
or cancel any bookings. You can also archive a single event with --bookings archive, but this does
not save its guest list. In a terminal, the command therefore asks for confirmation if the event has
tickets.`

	flags := command.Flags()
	flags.String("bookings", "rebook",
		"what to do with the bookings: rebook, cancel, refuse (keep the event if it has bookings) or archive "+
			"(only if the event is over)")
	flags.String("to", "",
		"move the bookings to this `event` in the same city; its type defaults to that of the removed event")
	flags.Bool("dry-run", false, "show what would happen to each booking, without changing anything")
	flags.Bool("yes", false,
		"do not ask for confirmation before moving or cancelling used tickets, or before archiving tickets")
	addIfRevision(flags, "event")
	return command
}

// readRemoval parses the flags of event remove.
func readRemoval(c *dems.Command, flags *pflag.FlagSet) (err error) {
	c.If.Revision, err = readRevision(flags, "event")
	if err != nil {
		return err
	}
	if dryRun, _ := flags.GetBool("dry-run"); dryRun {
		c.Op, c.Key = dems.PreviewRemoval, "" // the key stays unused, for the removal itself
	}

	bookings, _ := given(flags, "bookings")
	policy, known := dems.ParseBookingPolicy(bookings)
	if !known || bookings == "" {
		return fmt.Errorf("--bookings %q: use rebook, cancel or refuse, or archive if the event is over", bookings)
	}
	c.Bookings = policy

	if target, isGiven := given(flags, "to"); isGiven {
		return readTarget(c, target)
	}
	return nil
}

// confirmRemoval asks on a terminal before a removal moves or cancels tickets that were used. A moved one would admit its
// guest again, and a shop refunds a cancelled one. It also asks before any tickets are archived, since no list is saved.
func confirmRemoval(p *cli.Program, command *cobra.Command, api *client.Client, asked *dems.Command) error {
	yes, _ := command.Flags().GetBool("yes")
	touchesTickets := asked.Op == dems.RemoveEvent &&
		(asked.Bookings == dems.Rebook || asked.Bookings == dems.CancelBookings || asked.Bookings == dems.Archive)
	if !touchesTickets || yes || !cli.IsTerminal(p.Stdin) {
		return nil
	}

	found, err := api.GetEvent(command.Context(), asked.Event)
	switch {
	case errors.Is(err, dems.EventNotFound): // the removal says so itself, or repeats its first answer
		return nil
	case err != nil:
		return err
	case asked.Bookings == dems.Archive && found.Event.Booked > 0:
		return p.Confirm(command.Context(), fmt.Sprintf("%s has %s. Archiving it this way deletes the record of "+
			"who has them, without saving a guest list. To save one first, use demsctl event archive.\n"+
			"Archive it without a guest list?",
			found.Event.Key(), cli.Count(int(found.Event.Booked), "ticket")))
	case found.Event.CheckedIn == 0:
		return nil
	}

	fate := "Tickets that are moved can be used again, and your online shop will refund the others."
	if asked.Bookings == dems.CancelBookings {
		fate = "Your online shop will refund the cancelled tickets."
	}
	return p.Confirm(command.Context(), fmt.Sprintf("%s has %s. %s For a past event, use demsctl event archive.\nRemove it anyway?",
		found.Event.Key(), cli.Count(int(found.Event.CheckedIn), "used ticket"), fate))
}

// readTarget parses --to.
func readTarget(c *dems.Command, text string) (err error) {
	if text == "" { // as from a variable that is not set; the bookings would go elsewhere
		return errors.New("--to is empty: specify an event, or omit the flag")
	}

	c.To, err = cli.ParseEvent(text)
	if c.To.Type == 0 {
		c.To = c.Event.WithID(c.To.ID)
	}

	switch {
	case err != nil:
		return err
	case c.To.ID == dems.EventID{}:
		return cli.LacksID(c.To, text)
	case c.Bookings != dems.Rebook:
		return fmt.Errorf("--to moves the bookings, so it cannot be combined with --bookings %s", c.Bookings)
	case c.To.ID.City != c.Event.ID.City:
		return fmt.Errorf("--to %s: bookings cannot move to another city, "+
			"so specify an event in %s", c.To, c.Event.ID.City)
	}
	return nil
}
