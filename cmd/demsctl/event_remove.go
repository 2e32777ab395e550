package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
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
would move to. Moved tickets keep their numbers and codes.

You must pass --bookings if a paid ticket would be cancelled. Without --to, you also must if a
ticket has been used, or if the event has a custom ID and is over. Otherwise, the command fails
with has_bookings and changes nothing (from feature level 11 on).

A removal cannot be undone. In a terminal, the command therefore shows how many tickets it will
cancel or move, and waits 10 seconds so that you can stop it with Ctrl-C. If any tickets have
already been used, it asks for confirmation instead of waiting.

To clear out past events, use "event archive" instead. It saves their guest lists, and does not move
or cancel any bookings. You can also archive a single event with --bookings archive, but this does
not save its guest list. In a terminal, the command therefore asks for confirmation if the event has
tickets.`

	flags := command.Flags()
	flags.String("bookings", "",
		"what to do with the bookings: rebook, cancel, refuse (keep the event if it has bookings) or archive "+
			"(only if the event is over)")
	flags.String("to", "",
		"move the bookings to this `event` in the same city; its type defaults to that of the removed event")
	flags.Bool("dry-run", false, "show what would happen to each booking, without changing anything")
	flags.Bool("yes", false,
		"do not wait or ask for confirmation before moving, cancelling or archiving tickets")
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

	bookings, isGiven := given(flags, "bookings")
	policy, known := dems.ParseBookingPolicy(bookings)
	if !known || isGiven && bookings == "" {
		return fmt.Errorf("--bookings %q: use rebook, cancel or refuse, or archive if the event is over", bookings)
	}
	c.Bookings = policy

	if target, isGiven := given(flags, "to"); isGiven {
		return readTarget(c, target)
	}
	return nil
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
	case !c.Bookings.Rebooks():
		return fmt.Errorf("--to moves the bookings, so it cannot be combined with --bookings %s", c.Bookings)
	case c.To.ID.City != c.Event.ID.City:
		return fmt.Errorf("--to %s: bookings cannot move to another city, "+
			"so specify an event in %s", c.To, c.Event.ID.City)
	}
	return nil
}
