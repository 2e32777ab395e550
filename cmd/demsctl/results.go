package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"dems"
	"dems/client"
)

// writeResult prints the result of an operation for people.
func (p *program) writeResult(page io.Writer, asked *dems.Command, result *client.Result) {
	unknown := result.Unknown
	outcome := cmp.Or(unknown["/outcome"], result.Outcome.Title())

	switch asked.Op {
	case dems.AddEvent:
		fmt.Fprintf(page, "%s: %s\n", outcome, describe(result.Event))
		writeDetails(page, &result.Event)
	case dems.GetEvent:
		fmt.Fprintln(page, describe(result.Event))
		writeDetails(page, &result.Event)
	case dems.RemoveEvent:
		fmt.Fprintf(page, "Removed: %s\n", describe(result.Event))
		writeRemoval(page, result, false)
	case dems.PreviewRemoval:
		fmt.Fprintf(page, "Would remove: %s\n", describe(result.Event))
		writeRemoval(page, result, true)
	case dems.ListBookings:
		if asked.After == 0 {
			fmt.Fprintln(page, describe(result.Event))
		}
		for i, booked := range result.Bookings {
			fmt.Fprintln(page, unknown.Text(element("bookings", i)+"/customerID", booked.Customer))
		}
	case dems.GetBooking:
		booked := result.Booking
		fmt.Fprintf(page, "%s has booked %s/%s\n", booked.Customer, booked.Type, booked.ID)
	case dems.ListEventAvailability:
		if len(result.Events) > 0 && isTerminal(p.stdout) {
			new(eventTable).write(page, result.Events, unknown)
		}
		fmt.Fprintln(page, oneLine(asked.Event.Type, result.Events, unknown))
	case dems.BookEvent, dems.CancelEvent:
		booked := result.Booking
		fmt.Fprintf(page, "%s: %s/%s for %s\n", outcome, booked.Type, booked.ID, booked.Customer)
	case dems.SwapEvent:
		fmt.Fprintf(page, "Swapped: %s for %s, for %s\n", asked.OldEvent, asked.Event, asked.Customer)
	case dems.GetBookingSchedule:
		writeSchedule(page, asked.Customer, result)
	case dems.HoldSeat:
		fmt.Fprintf(page, "Held: %s for %s%s\n", asked.Event, asked.Customer, until(result.Hold.Expires))
	case dems.ReleaseHold:
		fmt.Fprintf(page, "Released: %s for %s\n", asked.Event, asked.Customer)
	case dems.JoinWaitlist:
		fmt.Fprintf(page, "Waiting: %s for %s, position %d\n", asked.Event, asked.Customer, result.Wait.Position)
	case dems.LeaveWaitlist:
		fmt.Fprintf(page, "Left: the waiting list of %s, for %s\n", asked.Event, asked.Customer)
	case dems.ListWaitlist:
		if asked.After == 0 {
			fmt.Fprintln(page, describe(result.Event))
		}
		for i, wait := range result.Waits {
			fmt.Fprintf(page, "%6d  %s\n", wait.Position, unknown.Text(element("waits", i)+"/customerID", wait.Customer))
		}
	}
}

// writeRemoval prints what a removal does to bookings, holds and waits.
func writeRemoval(page io.Writer, result *client.Result, preview bool) {
	be, hold, wait := "", "hold released", "wait ended"
	if preview {
		be, hold, wait = "would be ", "hold would be released", "wait would end"
	}

	text := result.Unknown.Text
	for i, affected := range result.Affected {
		at := element("affected", i)
		fmt.Fprintf(page, "%s\t%s%s\t%s\n", text(at+"/customerID", affected.Customer), be,
			text(at+"/outcome", affected.Outcome), text(at+"/eventID", affected.ID))
	}
	for i, ended := range result.Released {
		what := hold
		if ended.Outcome == dems.Left {
			what = wait
		}

		at := element("released", i)
		fmt.Fprintf(page, "%s\t%s\t\n", text(at+"/customerID", ended.Customer), cmp.Or(result.Unknown[at+"/outcome"], what))
	}
}

// eventTable prints events a page at a time, with the same widths on every page. It has the columns for
// holds, waits and titles from the first page on that needs them.
type eventTable struct {
	begun, wide bool
}

func (t *eventTable) write(page io.Writer, events []dems.EventBody, unknown client.Unknown) {
	const head = "EVENT                  DATE                   CAPACITY   BOOKED  AVAILABLE"
	needsWidth := func(e dems.EventBody) bool { return e.Held+e.Waiting > 0 || e.Caption() != dems.Caption{} }

	switch {
	case !t.wide && slices.ContainsFunc(events, needsWidth):
		t.wide = true
		fmt.Fprintln(page, head+"     HELD  WAITING  TITLE")
	case !t.begun && len(events) == 0:
		fmt.Fprintln(page, "There are no such events.")
	case !t.begun:
		fmt.Fprintln(page, head)
	}
	t.begun = true

	for i, event := range events {
		fmt.Fprintf(page, "%-21s  %-10s %-9s  %9d %8d  %9d", eventText(unknown, element("events", i), event.Key()),
			cmp.Or(event.ID.Date, event.Date), cmp.Or(event.ID.Slot, event.Slot), event.Capacity, event.Booked,
			event.Available)
		if t.wide {
			fmt.Fprintf(page, " %8d %8d  %s", event.Held, event.Waiting, caption(event.Caption()))
		}
		fmt.Fprintln(page)
	}
}

// typeTitles are the event types as people head a list of them.
var typeTitles = map[dems.EventType]string{
	dems.Conference: "Conferences", dems.Seminar: "Seminars", dems.TradeShow: "Trade shows",
}

// oneLine lists events with their free seats, as in Seminars - MTLE130519 3, OTWA060519 6.
func oneLine(eventType dems.EventType, events []dems.EventBody, unknown client.Unknown) string {
	parts := make([]string, len(events))
	for i, event := range events {
		parts[i] = fmt.Sprintf("%s %d", unknown.Text(element("events", i)+"/eventID", event.ID), event.Available)
	}
	if len(parts) == 0 {
		parts = []string{"none"}
	}
	return typeTitles[eventType] + " - " + strings.Join(parts, ", ")
}

// describe returns an event in one line.
func describe(event dems.EventBody) string {
	line := fmt.Sprintf("%s, capacity %d, booked %d, available %d", event.Key(), event.Capacity, event.Booked,
		event.Available)

	if event.Held > 0 {
		line += fmt.Sprintf(", held %d", event.Held)
	}
	if event.Waiting > 0 {
		line += fmt.Sprintf(", waiting %d", event.Waiting)
	}
	return line
}
