package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"dems"
	"dems/cmd/internal/cli"
)

// holdRange says for how many seconds seats can be held.
const holdRange = "from 1 to 3600; shops and managers can use up to 1209600 (14 days)"

// parseHoldSeconds parses a hold's duration, up to the maximum for shops. The front end enforces the shorter maximum
// for customers.
func parseHoldSeconds(text string) (uint32, error) {
	seconds, err := parseNumber(text, "seconds", 1, dems.MaxShopHoldSeconds)
	if err != nil {
		return 0, errors.New("specify a whole number of seconds " + holdRange)
	}
	return seconds, nil
}

// holdCommands returns the commands of holds and waiting lists.
func holdCommands(p *cli.Program) []*cobra.Command {
	var seconds string
	hold := seatsOperation(p, dems.HoldSeat, "hold EVENT", "Reserve seats temporarily, until they are booked or "+
		"released", `
  demsctl --user MTLC0001 hold conference/MTLA110519
  demsctl --user TORM2345 hold conference/MTLA110519 --customer MTLC0001 --seconds 120
  demsctl --user TORC:48214 hold play/TOR:gala --seats 2 --category stalls`,
		func(c *dems.Command, arguments []string) (err error) {
			c.Seconds, err = parseHoldSeconds(seconds)
			if err != nil {
				return fmt.Errorf("--seconds %q: %w", seconds, err)
			}
			return cli.ReadEvent(c, arguments)
		})
	hold.Flags().StringVar(&seconds, "seconds", fmt.Sprint(dems.DefaultHoldSeconds),
		"how many `seconds` the hold lasts, "+holdRange)

	release := operation(p, dems.ReleaseHold, "release EVENT", "Release a hold, or decline seats offered from the "+
		"waiting list", `
  demsctl --user MTLC0001 release seminar/TORA100519`, cli.ReadEvent)

	return []*cobra.Command{hold, release, waitlistCommand(p)}
}

func waitlistCommand(p *cli.Program) *cobra.Command {
	join := seatsOperation(p, dems.JoinWaitlist, "join EVENT", "Join the waiting list for a sold-out event", `
  demsctl --user OTWC0002 waitlist join seminar/TORA100519`, cli.ReadEvent)
	join.Long = `Join the waiting list for a sold-out event. When seats become available, they go to the first
customer in line whose request can be met. The seats are booked immediately, unless the event was
set up with --paid or --offer-seconds, in which case they are held for the customer.

A customer who asks for several seats gets all of them at the same time, and keeps their position in
line until enough are available. Use "demsctl schedule" to see that position.

If the event has ticket types, choose one for each seat with --ticket-types. The seats that the
customer gets then have those types. This needs feature level 11.`

	leave := operation(p, dems.LeaveWaitlist, "leave EVENT", "Leave a waiting list", `
  demsctl --user OTWC0001 waitlist leave seminar/TORA100519`, cli.ReadEvent)

	list := operation(p, dems.ListWaitlist, "list EVENT", "List the customers on an event's waiting list", `
  demsctl --user TORM2345 waitlist list seminar/TORA100519`, func(c *dems.Command, arguments []string) error {
		c.Limit = dems.MaxPage
		return cli.ReadEvent(c, arguments)
	})
	list.Long = `List the customers on an event's waiting list, starting with the first in line. Only managers in the
event's city can do this.

A long list is fetched in pages, so it may change between one page and the next. With -o json, each
page is printed as one line. To save the list as a file, use "demsctl export waitlist".`

	command := &cobra.Command{Use: "waitlist", Short: "Join, leave or view an event's waiting list", Example: join.Example}
	command.AddCommand(join, leave, list)
	return command
}
