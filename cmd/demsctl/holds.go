package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"dems"
	"dems/cmd/demsctl/internal/cli"
)

// holdRange says for how many seconds seats can be held.
const holdRange = "from 1 to 3600; for shops and managers up to 1209600, which is 14 days"

// parseHoldSeconds leaves the lower limit of customers to the front end.
func parseHoldSeconds(text string) (uint32, error) {
	seconds, err := parseNumber(text, "seconds", 1, dems.MaxShopHoldSeconds)
	if err != nil {
		return 0, errors.New("write a whole number of seconds " + holdRange)
	}
	return seconds, nil
}

// holdCommands returns the commands of holds and waiting lists.
func holdCommands(p *cli.Program) []*cobra.Command {
	var seconds string
	hold := seatsOperation(p, dems.HoldSeat, "hold EVENT", "Keep seats for a while, until they are booked or released", `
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

	release := operation(p, dems.ReleaseHold, "release EVENT", "Give up a hold, or decline an offer", `
  demsctl --user MTLC0001 release seminar/TORA100519`, cli.ReadEvent)

	return []*cobra.Command{hold, release, waitlistCommand(p)}
}

func waitlistCommand(p *cli.Program) *cobra.Command {
	join := seatsOperation(p, dems.JoinWaitlist, "join EVENT", "Wait for a seat of a full event", `
  demsctl --user OTWC0002 waitlist join seminar/TORA100519`, cli.ReadEvent)
	join.Long = `Join the waiting list of a full event. A seat that becomes free goes to the first in line whose
request fits: as a booking or, if the event is paid or has --offer-seconds, as a hold. A party gets all
its seats at once, and keeps its position in line until then. "demsctl schedule" shows that position.`

	leave := operation(p, dems.LeaveWaitlist, "leave EVENT", "Leave a waiting list", `
  demsctl --user OTWC0001 waitlist leave seminar/TORA100519`, cli.ReadEvent)

	list := operation(p, dems.ListWaitlist, "list EVENT", "List the customers who wait for an event", `
  demsctl --user TORM2345 waitlist list seminar/TORA100519`, func(c *dems.Command, arguments []string) error {
		c.Limit = dems.MaxPage
		return cli.ReadEvent(c, arguments)
	})
	list.Long = `List all customers who wait for an event, in their order, for managers of its city. A long list is
read in pages, each as of its own moment. With -o json every page is one line.`

	command := &cobra.Command{Use: "waitlist", Short: "Wait for a seat; managers see who waits", Example: join.Example}
	command.AddCommand(join, leave, list)
	return command
}
