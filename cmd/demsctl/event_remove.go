package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"dems"
	"dems/cmd/demsctl/internal/cli"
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
	command.Long = `Remove an event. Its bookings move to later events of its type and city: from a short ID to short
IDs, and from an own ID to events with the same title. With --to they move to that one event instead.
A booking that fits nowhere is cancelled. --dry-run shows where each would go, with that event's title.
Tickets that move keep their numbers and codes.`

	flags := command.Flags()
	flags.String("bookings", "rebook", "rebook (to later events, or to --to), cancel, or refuse (to remove it)")
	flags.String("to", "", "the one `event` of the same city to rebook to; without a type it has the same")
	flags.Bool("dry-run", false, "show what would happen to each booking, and change nothing")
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
		return fmt.Errorf("--bookings %q: write rebook, cancel or refuse", bookings)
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
		return errors.New("--to is empty: name an event, or leave it out")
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
		return fmt.Errorf("--to rebooks, and --bookings says %s: leave one out", c.Bookings)
	case c.To.ID.City != c.Event.ID.City:
		return fmt.Errorf("--to %s: bookings stay in their city, so name an event in %s", c.To, c.Event.ID.City)
	}
	return nil
}
