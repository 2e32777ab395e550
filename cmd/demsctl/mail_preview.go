package main

import (
	"context"
	"fmt"
	"io"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/mail/news"
)

func isMailOn(audience *client.Audience) bool {
	return (&client.MailStatus{State: audience.State}).IsOn()
}

func describeAudience(audience *client.Audience) string {
	when := ""
	switch {
	case !isMailOn(audience):
		return "Email is " + audience.State + ", so nobody will get a message."
	case audience.Finished:
		return "The event has finished, so nobody will get a message."
	case audience.State == "paused":
		when = " Email is paused until an operator runs demsctl mail start."
	}

	text := fmt.Sprintf("%s will get a message, and %d can't be reached.%s", cli.Count(audience.Recipients, "guest"), audience.Unreachable, when)
	switch {
	case audience.Waiting == 0:
	case audience.Waitlist == nil:
		text += " " + cli.DescribeUntold(audience.Waiting)
	default:
		text += fmt.Sprintf(" To include %s on the waiting list, pass --include-waitlist.", cli.Count(audience.Waiting, "guest"))
	}
	return text
}

// noteRemovalMail says who would get email about the removal asked. It is silent if the cluster has never sent email.
func noteRemovalMail(ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command) {
	if asked.Bookings == dems.Archive {
		return
	}
	audience, err := api.RemovalAudience(ctx, asked.Event)
	switch {
	case err != nil, audience.State == "off", audience.Recipients+audience.Unreachable == 0:
	case audience.Finished && isMailOn(audience) && asked.Bookings.Rebooks():
		p.Note("The event has finished, so only guests who are moved to a future event will get a message.")
	default:
		p.Note(describeAudience(audience))
	}
}

// describeMove is describeAudience for a new time or venue, which can move a finished event into the future.
func describeMove(audience client.Audience) string {
	if audience.Finished && isMailOn(&audience) {
		audience.Finished = false
		return "The event has finished. If it moves to a future date, " + describeAudience(&audience)
	}
	return describeAudience(&audience)
}

// reschedules reports whether guests would get a message if asked were applied to the details current.
func reschedules(asked *dems.Command, current *dems.Details) bool {
	for _, detail := range news.Details {
		isInID := detail == dems.ParamDate && !asked.Event.ID.IsOwn()
		if asked.Patch.Changes(detail) && !isInID && news.IsWorthTelling(detail, current.Text(detail), asked.Patch.Details.Text(detail)) {
			return true
		}
	}
	return false
}

// previewUpdate implements event add --dry-run.
func previewUpdate(ctx context.Context, p *cli.Program, api *client.Client, asked *dems.Command) error {
	found, err := api.GetEvent(ctx, asked.Event)
	if err != nil {
		return err
	}
	audience, err := api.Audience(ctx, asked.Event)
	if err != nil {
		return err
	}

	audience = audience.WithWaitlist()
	sentence := describeMove(*audience)
	if !reschedules(asked, &found.Event.Details) {
		audience = &client.Audience{State: audience.State}
		sentence = "The time and the venue stay the same, so nobody will get a message about them."
	}
	counts := map[string]any{"state": audience.State, "recipients": audience.Recipients, "unreachable": audience.Unreachable}
	if audience.Waiting > 0 {
		counts["waiting"] = audience.Waiting
	}
	return p.EmitValue(counts, func(page io.Writer) { fmt.Fprintln(page, "Nothing was changed.", sentence) })
}
