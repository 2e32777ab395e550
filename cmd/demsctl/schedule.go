package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
	"dems/internal/calendar"
	"dems/internal/wait"
)

func scheduleCommand(p *cli.Program) *cobra.Command {
	command := operation(p, dems.GetBookingSchedule, "schedule", "List a customer's bookings, holds and "+
		"waiting-list entries", `
  demsctl --user MTLC0001 schedule
  demsctl --user TORM2345 schedule --customer MTLC0001
  demsctl --user MTLC0001 schedule --tickets
  demsctl --user MTLC0001 schedule --limit 20
  demsctl --user MTLC0001 schedule --ics`, func(*dems.Command, []string) error { return nil })
	ics := command.Flags().Bool("ics", false, "print the bookings in iCalendar format, for calendar applications")
	limit := command.Flags().Int("limit", 0, "show one page with at most this many `events`, up to 1000")
	after := command.Flags().String("after", "",
		"show the next page, using the `cursor` printed with the previous page")
	addTicketsFlag(p, command)

	table := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		isPage := command.Flags().Changed("limit") || command.Flags().Changed("after")
		switch {
		case *ics && isPage:
			return errors.New("--ics prints the whole schedule, so omit --limit and --after")
		case *ics:
			return printCalendar(p, command)
		case command.Flags().Changed("limit") && (*limit < 1 || *limit > dems.MaxPage):
			return fmt.Errorf("--limit must be a whole number from 1 to %d", dems.MaxPage)
		case command.Flags().Changed("after") && *after == "": // probably an unset shell variable
			return errors.New("--after needs the cursor printed with the previous page; omit it for the first page")
		case isPage:
			return printSchedulePage(p, command, *after, *limit)
		}
		return table(command, arguments)
	}
	return command
}

// connectForCustomer returns the client of this invocation, and the customer whose schedule it asks for.
func connectForCustomer(p *cli.Program, command *cobra.Command) (*client.Client, dems.UserID, error) {
	api, err := p.ConnectUser(command.Context())
	if err != nil {
		return nil, dems.UserID{}, err
	}

	named, _ := given(command.Flags(), "customer")
	customer, err := cli.ParseCustomer(named, api.User())
	return api, customer, err
}

// printSchedulePage prints a page of a schedule, and how to get the next.
func printSchedulePage(p *cli.Program, command *cobra.Command, after string, limit int) error {
	api, customer, err := connectForCustomer(p, command)
	if err != nil {
		return err
	}
	found, err := api.BrowseSchedule(command.Context(), customer, after, limit)
	if err != nil {
		return err
	}

	result := &client.Result{Reply: found.Reply}
	result.Bookings = found.Bookings
	result.Holds = found.Holds
	result.Waits = found.Waits
	newLabels(api).apply(command.Context(), p, new(dems.Command), &result.ResultBody)
	return p.EmitText(found.Body, func(page io.Writer) {
		if len(found.Bookings)+len(found.Holds)+len(found.Waits) == 0 {
			fmt.Fprintf(page, "This page of the schedule of %s is empty.\n", customer)
		}
		writeScheduleRows(page, result)
		writeScheduledTickets(p, page, result)
		if found.Next != "" {
			fmt.Fprintf(page, "\nMore follow: add --after %q\n", found.Next)
		}
	})
}

// printCalendar prints a customer's bookings as iCalendar.
func printCalendar(p *cli.Program, command *cobra.Command) error {
	api, customer, err := connectForCustomer(p, command)
	if err != nil {
		return err
	}

	schedule, err := api.GetBookingSchedule(command.Context(), customer)
	if err != nil {
		return err
	}
	pagesCatchUp := time.Now().Add(maxPageAge)

	registry, err := api.Registry(command.Context())
	if err != nil {
		return err
	}
	catalogue := dems.Catalogue{Zones: registry.Zones}

	var entries []calendar.Entry
	for i, booking := range schedule.Bookings {
		event := booking.Key()
		if !event.Valid() {
			p.WarnNewer("has left %s out of the calendar", cli.EventText(schedule.Unknown, cli.Element("bookings", i), event))
			continue
		}

		entry := calendar.Entry{Event: event, Caption: booking.Caption, Zone: catalogue.Zone(event.ID.City)}
		if at := registry.Cities.Index(event.ID.City); at >= 0 {
			entry.City = registry.Cities[at].Name
		}
		if entry.Revision, err = revisionOf(command.Context(), api, &entry, pagesCatchUp); err != nil {
			return err
		}
		entries = append(entries, entry)
	}

	var text strings.Builder
	if err := calendar.Write(&text, customer, entries, time.Now()); err != nil {
		return err
	}
	return p.Print(text.String())
}

// maxPageAge is how far the results of Browse can lag behind a schedule, plus a margin.
const maxPageAge = 2 * time.Second

// revisionOf returns the revision of entry's event that matches entry's caption. Customers can get revisions only from
// Browse, which can lag, so it polls until the captions match or the time pagesCatchUp has passed. In the latter case,
// the event has changed again, and it returns 0 so that any later calendar file supersedes the entry.
func revisionOf(ctx context.Context, api *client.Client, entry *calendar.Entry, pagesCatchUp time.Time) (uint64, error) {
	for {
		isLast := time.Now().After(pagesCatchUp)
		event, err := browseEvent(ctx, api, entry.Event)
		switch {
		case err != nil:
			return 0, err
		case event != nil && hasCaption(event, entry.Caption):
			return event.Revision, nil
		case isLast:
			return 0, nil
		case !wait.For(ctx, maxPageAge/10):
			return 0, ctx.Err()
		}
	}
}

// hasCaption reports whether event, from Browse, matches caption. A caption includes the date only for a custom ID.
func hasCaption(event *dems.EventBody, caption dems.Caption) bool {
	shown := event.Details.Caption()
	if event.ID.IsOwn() {
		shown.Date = event.Date
	}
	return shown == caption
}

// browseEvent finds the event key with Browse, or returns nil.
func browseEvent(ctx context.Context, api *client.Client, key dems.EventKey) (*dems.EventBody, error) {
	page, err := api.Browse(ctx, dems.Browse{ID: key.ID, Type: key.Type, TypeName: key.TypeName})
	if err != nil || len(page.Events) == 0 {
		return nil, err
	}
	return &page.Events[0], nil
}

// writeSchedule prints a customer's bookings, followed by the holds and the waiting-list entries.
func writeSchedule(page io.Writer, customer dems.UserID, result *client.Result) {
	if len(result.Bookings) == 0 {
		fmt.Fprintf(page, "%s has no bookings.\n", customer)
	}
	writeScheduleRows(page, result)
}

func writeScheduleRows(page io.Writer, result *client.Result) {
	row := func(at string, event dems.EventKey, state string, party dems.Party, c dems.Caption) {
		start := dems.StartOf(event.ID, new(c.Details()))
		fmt.Fprintf(page, "%s\t%s %s\t%s%s\n", cli.EventText(result.Unknown, at, event), start.Date, start.Slot, state,
			cli.JoinParts(cli.DescribeParty(party), caption(c)))
	}

	booked := "" // omit the state column if there are only bookings
	if len(result.Holds)+len(result.Waits) > 0 {
		booked = "booked\t"
	}
	for i, booking := range result.Bookings {
		row(cli.Element("bookings", i), booking.Key(), booked, booking.Party, booking.Caption)
	}

	for i, hold := range result.Holds {
		state := "held"
		if hold.Offer {
			state = "offered"
		}
		row(cli.Element("holds", i), hold.Key(), state+cli.Until(hold.Expires)+"\t", hold.Party, hold.Caption)
	}
	for i, wait := range result.Waits {
		state := fmt.Sprintf("waiting, position %d\t", wait.Position)
		row(cli.Element("waits", i), wait.Key(), state, wait.Party, wait.Caption)
	}
}

// writeScheduledTickets prints the tickets of a schedule after an empty line, if they are asked for or needed.
func writeScheduledTickets(p *cli.Program, page io.Writer, result *client.Result) {
	if !p.AllTickets && !slices.ContainsFunc(result.Bookings, needsTickets) {
		return
	}

	gap := "\n"
	for i, booking := range result.Bookings {
		event := cli.EventText(result.Unknown, cli.Element("bookings", i), booking.Key())
		for _, ticket := range ticketsOf(&booking) {
			fmt.Fprintf(page, "%s%s\t%s\n", gap, event, ticketCells(&ticket))
			gap = ""
		}
	}
}
