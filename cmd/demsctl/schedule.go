package main

import (
	"fmt"
	"io"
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
  demsctl --user MTLC0001 schedule --ics`, func(*dems.Command, []string) error { return nil })
	ics := command.Flags().Bool("ics", false, "write the bookings as iCalendar, for calendar programs")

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

	entries := make([]calendar.Entry, len(schedule.Bookings))
	for i, booking := range schedule.Bookings {
		entries[i] = calendar.Entry{
			Event: dems.EventKey{Type: booking.Type, ID: booking.ID}, Title: booking.Title, Venue: booking.Venue,
			StartTime: booking.StartTime.String(), EndTime: booking.EndTime.String(),
		}
	}

	var text strings.Builder
	if err := calendar.Write(&text, customer, entries, time.Now()); err != nil {
		return err
	}
	return p.print(text.String())
}

// writeSchedule prints a customer's bookings, then the holds, then the waits.
func writeSchedule(page io.Writer, customer dems.UserID, result *client.Result) {
	row := func(eventType dems.EventType, id dems.EventID, state string, c dems.Caption) {
		fmt.Fprintf(page, "%s/%s\t%s %s\t%s%s\n", eventType, id, id.Date, id.Slot, state, caption(c))
	}

	if len(result.Bookings) == 0 {
		fmt.Fprintf(page, "%s has no bookings.\n", customer)
	}

	booked := "" // that goes without saying where there is nothing else
	if len(result.Holds)+len(result.Waits) > 0 {
		booked = "booked\t"
	}
	for _, booking := range result.Bookings {
		row(booking.Type, booking.ID, booked, booking.Caption)
	}

	for _, hold := range result.Holds {
		state := "held"
		if hold.Offer {
			state = "offered"
		}
		row(hold.Type, hold.ID, state+until(hold.Expires)+"\t", hold.Caption)
	}
	for _, wait := range result.Waits {
		row(wait.Type, wait.ID, fmt.Sprintf("waiting, position %d\t", wait.Position), wait.Caption)
	}
}
