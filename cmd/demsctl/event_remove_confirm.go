package main

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/wait"
)

// removalDelay is how long the user has to interrupt the removal of an event that has tickets.
const removalDelay = 10 * time.Second

// confirmRemoval gives the user of a terminal a chance to stop the removal of an event that has tickets. It returns nil
// if the removal should be sent.
func confirmRemoval(p *cli.Program, command *cobra.Command, api *client.Client, asked *dems.Command) error {
	yes, _ := command.Flags().GetBool("yes")
	touchesTickets := asked.Op == dems.RemoveEvent && asked.Bookings != dems.Refuse
	if !touchesTickets || yes || !cli.IsTerminal(p.Stdin) {
		return nil
	}

	ctx := command.Context()
	found, err := api.GetEvent(ctx, asked.Event)
	switch {
	case errors.Is(err, dems.EventNotFound): // the removal reports this itself, or repeats its first response
		return nil
	case err != nil:
		return err
	case found.Event.Booked == 0:
		return nil
	case asked.Bookings == dems.Archive:
		return p.Confirm(ctx, fmt.Sprintf("%s has %s. Archiving it this way deletes the record of "+
			"who has them, without saving a guest list. To save one first, use demsctl event archive.\n"+
			"Archive it without a guest list?",
			found.Event.Key(), cli.Count(int(found.Event.Booked), "ticket")))
	}

	event := &found.Event
	preview, err := api.Do(ctx, dems.Command{Op: dems.PreviewRemoval, Event: asked.Event, Bookings: asked.Bookings, To: asked.To})
	if errors.Is(err, dems.HasBookings) { // there is nothing to confirm
		return err
	}

	p.Note(fmt.Sprintf("removing %s will %s.", identifyEvent(event), effectOfRemoval(preview, event)))
	noteRemovalMail(ctx, p, api, asked)
	if event.CheckedIn > 0 {
		return p.Confirm(ctx, usedTicketsQuestion(event, asked.Bookings))
	}

	// A question would hang scripts that are run from a terminal.
	p.Note(fmt.Sprintf("this cannot be undone. Press Ctrl-C within %.0f seconds to stop. (--yes skips this wait.)",
		removalDelay.Seconds()))
	if !wait.For(ctx, removalDelay) {
		return p.Declined()
	}
	return nil
}

// identifyEvent returns the key of event, with the title and date by which people know it.
func identifyEvent(event *dems.EventBody) string {
	date := cmp.Or(event.ID.Date, event.Date)
	return fmt.Sprintf("%s (%s)", event.Key(), cli.JoinParts(caption(event.Caption()), date.String()))
}

// effectOfRemoval returns what a removal would do to the tickets of event, as a phrase that begins with a verb. preview is
// nil if it could not be read.
func effectOfRemoval(preview *client.Result, event *dems.EventBody) string {
	if preview == nil {
		// The removal may still succeed, for example if the front end is only too busy for large reads. If it fails
		// too, it reports the cause.
		return "cancel or move " + cli.Count(int(event.Booked), "ticket")
	}

	tickets := make(map[dems.Outcome]int)
	customers := make(map[dems.UserID]bool) // a customer is listed once for each order and category
	for _, affected := range preview.Affected {
		tickets[affected.Outcome] += int(affected.Count())
		customers[affected.Customer] = true
	}
	return fmt.Sprintf("cancel %s and move %s, affecting %s", cli.Count(tickets[dems.Cancelled], "ticket"),
		cli.Count(tickets[dems.Rebooked], "ticket"), cli.Count(len(customers), "customer"))
}

// usedTicketsQuestion asks whether to remove event although some of its guests have been checked in.
func usedTicketsQuestion(event *dems.EventBody, policy dems.BookingPolicy) string {
	fate := "Tickets that are moved can be used again, and your online shop will refund the others."
	if policy == dems.CancelBookings {
		fate = "Your online shop will refund the cancelled tickets."
	}
	return fmt.Sprintf("%s has %s. %s For a past event, use demsctl event archive.\nRemove it anyway?",
		event.Key(), cli.Count(int(event.CheckedIn), "used ticket"), fate)
}
