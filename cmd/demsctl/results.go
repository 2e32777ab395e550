package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"dems"
	"dems/client"
	"dems/cmd/internal/cli"
)

// writeResult prints the result of an operation for people.
func writeResult(p *cli.Program, page io.Writer, asked *dems.Command, result *client.Result) {
	unknown := result.Unknown
	outcome := cmp.Or(unknown["/outcome"], result.Outcome.Title())

	// Prefer the event in the response, which has the canonical type name. The user may have typed a plural.
	event := cmp.Or(result.New.Key(), result.Hold.Key(), result.Wait.Key(), asked.Event)

	switch asked.Op {
	case dems.AddType:
		fmt.Fprintf(page, "%s: type %s%s\n", outcome, result.NamedType.Name, cli.Labelled(result.NamedType.Label))
	case dems.AddEvent:
		fmt.Fprintf(page, "%s: %s\n", outcome, describe(result.Event))
		writeDetails(page, &result.Event)
		writeCategories(page, &result.Event)
	case dems.GetEvent:
		fmt.Fprintln(page, describe(result.Event))
		writeDetails(page, &result.Event)
		writeCategories(page, &result.Event)
	case dems.RemoveEvent, dems.PreviewRemoval:
		writeRemoval(page, asked, result)
	case dems.ListBookings:
		if asked.After == 0 {
			fmt.Fprintln(page, describe(result.Event))
		}
		writeGuests(p, page, result)
	case dems.GetBooking:
		booked := result.Booking
		fmt.Fprintf(page, "%s has booked %s\n", booked.Customer, booked.Key())
		for _, ticket := range ticketsOf(&booked) {
			fmt.Fprintf(page, "  %s\n", ticketCells(&ticket))
		}
	case dems.ListEventAvailability:
		if len(result.Events) > 0 && cli.IsTerminal(p.Stdout) {
			new(eventTable).write(page, result.Events, unknown)
		}
		fmt.Fprintln(page, oneLine(cmp.Or(result.TypeName, typeTitles[asked.Event.Type]), result.Events, unknown))
	case dems.BookEvent, dems.CancelEvent:
		booked := result.Booking
		fmt.Fprintf(page, "%s: %s for %s%s\n", outcome, booked.Key(), booked.Customer, cli.WithParty(booked.Party))
	case dems.SwapEvent:
		fmt.Fprintf(page, "Swapped: %s for %s, for %s%s\n", cmp.Or(result.Old.Key(), asked.OldEvent), event,
			asked.Customer, cli.WithParty(result.New.Party))
	case dems.GetBookingSchedule:
		writeSchedule(page, asked.Customer, result)
		writeScheduledTickets(p, page, result)
	case dems.HoldSeat:
		fmt.Fprintf(page, "Held: %s for %s%s%s\n", event, asked.Customer, cli.Until(result.Hold.Expires),
			cli.WithParty(result.Hold.Party))
	case dems.ReleaseHold:
		fmt.Fprintf(page, "Released: %s for %s%s\n", event, asked.Customer, cli.WithParty(result.Hold.Party))
	case dems.JoinWaitlist:
		fmt.Fprintf(page, "Waiting: %s for %s, position %d%s\n", event, asked.Customer, result.Wait.Position,
			cli.WithParty(result.Wait.Party))
	case dems.LeaveWaitlist:
		fmt.Fprintf(page, "Left: the waiting list of %s, for %s\n", event, asked.Customer)
	case dems.ListWaitlist:
		if asked.After == 0 {
			fmt.Fprintln(page, describe(result.Event))
		}
		for i, wait := range result.Waits {
			customer := unknown.Text(cli.Element("waits", i)+"/customerID", wait.Customer)
			fmt.Fprintf(page, "%6d  %s\t%s\n", wait.Position, customer, cli.DescribeParty(wait.Party))
		}
	default:
		if takes := asked.Op.Parameters().Has; takes(dems.ParamTicket) {
			writeTicket(page, asked, result)
		} else if takes(dems.ParamOrderID) {
			writeOrder(page, asked, result)
		}
	}

	reprint := "%s would need a new ticket: %s\n"
	if asked.Op.Mutates() {
		reprint = "%s needs a new ticket: %s\n"
	}
	cli.WriteMoves(page, reprint, &result.ResultBody)
}

// writeRemoval prints what removing an event does to its bookings, holds and waiting-list entries.
func writeRemoval(page io.Writer, asked *dems.Command, result *client.Result) {
	removed, archived := "Removed", "Archived"
	be := ""
	hold := "hold released"
	wait := "waiting-list entry removed"
	goesOn := "continues"
	if asked.Op == dems.PreviewRemoval {
		removed, archived = "Would remove", "Would archive"
		be = "would be "
		hold = "hold would be released"
		wait = "waiting-list entry would be removed"
		goesOn = "would continue"
	}

	if result.Archived == nil {
		fmt.Fprintf(page, "%s: %s\n", removed, describe(result.Event))
	} else {
		fmt.Fprintf(page, "%s: %s, %s\n", archived, result.Event.Key(), cli.DescribeArchived(result.Archived))
		for _, order := range result.Archived.Orders {
			fmt.Fprintf(page, "%s\torder %s %s without it\n", order.Customer, order.ID, goesOn)
		}
	}

	text := result.Unknown.Text
	for i, affected := range result.Affected {
		at := cli.Element("affected", i)
		fmt.Fprintf(page, "%s\t%s%s\t%s\t%s\n", text(at+"/customerID", affected.Customer), be,
			text(at+"/outcome", affected.Outcome), describeTarget(result.Unknown, at, &affected),
			cli.JoinParts(cli.DescribeParty(affected.Party), cli.DescribeTickets(affected.Tickets), cli.DescribeUsed(affected.Used),
				cli.DescribeCause(affected.Cause, asked.Bookings)))
	}
	for i, ended := range result.Released {
		what := hold
		if ended.Outcome == dems.Left {
			what = wait
		}

		at := cli.Element("released", i)
		other := "" // holds for other events can be released too
		if ended.Key() != result.Event.Key() {
			other = cli.EventText(result.Unknown, at, ended.Key())
		}
		fmt.Fprintf(page, "%s\t%s\t%s\t%s\n", text(at+"/customerID", ended.Customer),
			cmp.Or(result.Unknown[at+"/outcome"], what), other, cli.DescribeParty(ended.Party))
	}
}

// describeTarget returns the event that a booking moves to, with its date and title. It has a type only if
// that is not the removed event's.
func describeTarget(unknown client.Unknown, at string, affected *dems.AffectedBody) string {
	target := dems.EventKey{Type: affected.Type, TypeName: affected.TypeName, ID: affected.ID}
	parts := []string{strings.TrimPrefix(cli.EventText(unknown, at, target), "/"), affected.Date.String(), affected.Title}

	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "  ")
}

// typeTitles contains the heading for a list of events of each built-in type.
var typeTitles = map[dems.EventType]string{
	dems.Conference: "Conferences", dems.Seminar: "Seminars", dems.TradeShow: "Trade shows",
}

// oneLine lists events with their free seats, as in Seminars - MTLE130519 3, OTWA060519 6.
func oneLine(title string, events []dems.EventBody, unknown client.Unknown) string {
	parts := make([]string, len(events))
	for i, event := range events {
		parts[i] = fmt.Sprintf("%s %d", unknown.Text(cli.Element("events", i)+"/eventID", event.ID), event.Available)
	}
	if len(parts) == 0 {
		parts = []string{"none"}
	}
	return title + " - " + strings.Join(parts, ", ")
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
	if event.CheckedIn > 0 {
		line += fmt.Sprintf(", checked in %d", event.CheckedIn)
	}
	if event.Inside != event.CheckedIn {
		line += fmt.Sprintf(", inside %d", event.Inside)
	}
	return line
}

// categoriesOf returns the counts of an event's categories.
func categoriesOf(event *dems.EventBody) dems.ByCategory {
	if event.ByCategory == nil {
		return nil
	}
	return *event.ByCategory
}

// writeCategories prints a line for each category of an event.
func writeCategories(page io.Writer, event *dems.EventBody) {
	for _, category := range categoriesOf(event) {
		fmt.Fprintf(page, "  in %s:\tbooked %d, held %d, available %d\n", category.Name, category.Booked, category.Held,
			category.Available)
	}
}
