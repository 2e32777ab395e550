package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/client"
	"dems/internal/calendar"
)

func (p *program) scheduleCommand() *cobra.Command {
	command := p.operation(dems.GetBookingSchedule, "schedule", "List a customer's bookings, holds and waits", `
  demsctl --user MTLC0001 schedule
  demsctl --user TORM2345 schedule --customer MTLC0001
  demsctl --user MTLC0001 schedule --tickets
  demsctl --user MTLC0001 schedule --ics`, func(*dems.Command, []string) error { return nil })
	ics := command.Flags().Bool("ics", false, "write the bookings as iCalendar, for calendar programs")
	p.addTicketsFlag(command)

	table := command.RunE
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if !*ics {
			return table(command, arguments)
		}
		return p.printCalendar(command)
	}
	return command
}

// printCalendar prints a customer's bookings as iCalendar.
func (p *program) printCalendar(command *cobra.Command) error {
	api, err := p.connectUser(command.Context())
	if err != nil {
		return err
	}
	named, _ := given(command.Flags(), "customer")
	customer, err := parseCustomer(named, api.User())
	if err != nil {
		return err
	}

	schedule, err := api.GetBookingSchedule(command.Context(), customer)
	if err != nil {
		return err
	}

	registry, err := api.Registry(command.Context())
	if err != nil {
		return err
	}
	catalogue := dems.Catalogue{Zones: registry.Zones}

	var entries []calendar.Entry
	for i, booking := range schedule.Bookings {
		event := booking.Key()
		if !event.Valid() {
			p.warnNewer("has left %s out of the calendar", eventText(schedule.Unknown, element("bookings", i), event))
			continue
		}

		zone := catalogue.Zone(event.ID.City)
		entries = append(entries, calendar.Entry{Event: event, Caption: booking.Caption, Zone: zone})
	}

	var text strings.Builder
	if err := calendar.Write(&text, customer, entries, time.Now()); err != nil {
		return err
	}
	return p.print(text.String())
}

// writeSchedule prints a customer's bookings, then the holds, then the waits.
func writeSchedule(page io.Writer, customer dems.UserID, result *client.Result) {
	row := func(at string, event dems.EventKey, state string, party dems.Party, c dems.Caption) {
		place := dems.PlaceOf(event.ID, new(c.Details()))
		fmt.Fprintf(page, "%s\t%s %s\t%s%s\n", eventText(result.Unknown, at, event), place.Date, place.Slot, state,
			joinParts(describeParty(party), caption(c)))
	}

	if len(result.Bookings) == 0 {
		fmt.Fprintf(page, "%s has no bookings.\n", customer)
	}

	booked := "" // that goes without saying where there is nothing else
	if len(result.Holds)+len(result.Waits) > 0 {
		booked = "booked\t"
	}
	for i, booking := range result.Bookings {
		row(element("bookings", i), booking.Key(), booked, booking.Party, booking.Caption)
	}

	for i, hold := range result.Holds {
		state := "held"
		if hold.Offer {
			state = "offered"
		}
		row(element("holds", i), hold.Key(), state+until(hold.Expires)+"\t", hold.Party, hold.Caption)
	}
	for i, wait := range result.Waits {
		state := fmt.Sprintf("waiting, position %d\t", wait.Position)
		row(element("waits", i), wait.Key(), state, wait.Party, wait.Caption)
	}
}

// writeScheduledTickets prints the tickets of a schedule after an empty line, if they are asked for or needed.
func (p *program) writeScheduledTickets(page io.Writer, result *client.Result) {
	if !p.allTickets && !slices.ContainsFunc(result.Bookings, needsTickets) {
		return
	}

	gap := "\n"
	for i, booking := range result.Bookings {
		event := eventText(result.Unknown, element("bookings", i), booking.Key())
		for _, ticket := range ticketsOf(&booking) {
			fmt.Fprintf(page, "%s%s\t%s\n", gap, event, ticketCells(&ticket))
			gap = ""
		}
	}
}
