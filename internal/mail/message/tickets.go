package message

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"dems"
	"dems/internal/calendar"
	"dems/internal/language"
)

// maxPictures is the most QR codes in one message, which is enough for the largest order. Any additional tickets have
// their codes only as text. Microsoft 365 rejects a message with over 250 parts, and Gmail hides HTML beyond 102 kB.
const maxPictures = dems.MaxSeats

// Reason is why a guest gets tickets.
type Reason uint8

// The reasons for a message with tickets.
const (
	Booked          Reason = iota
	Replaced               // they have new codes
	Moved                  // to other seats, or to another event
	FromWaitingList        // they were booked automatically
	Resent                 // by a manager
	Rebooked               // to another event, because theirs was removed
)

// reasonKeys has the texts for each Reason.
var reasonKeys = [...]struct{ heading, introduction string }{
	Booked:          {"mail.booked.heading", "mail.booked.introduction"},
	Replaced:        {"mail.replaced.heading", "mail.replaced.introduction"},
	Moved:           {"mail.moved.heading", "mail.moved.introduction"},
	FromWaitingList: {"mail.fromWaitingList.heading", "mail.fromWaitingList.introduction"},
	Resent:          {"mail.resent.heading", "mail.resent.introduction"},
	Rebooked:        {"mail.rebooked.heading", "mail.rebooked.introduction"},
}

// Booking is a guest's tickets for one event.
type Booking struct {
	Event   Event
	Tickets []dems.Ticket // with their codes
	From    *Event        // the previous event, if the tickets were moved from another
	Before  *dems.Caption // set if the event has been edited, and the guest hasn't been told
}

func (b Booking) needsStaffToCancel() bool {
	return b.Event.Paid || slices.ContainsFunc(b.Tickets, func(t dems.Ticket) bool { return !t.CheckedIn.IsZero() })
}

// Cancellation describes the tickets that a guest has lost at one event.
type Cancellation struct {
	Event     Event
	Seats     int           // how many tickets were cancelled
	Remaining []dems.Ticket // the guest's other tickets for the event, with their codes
}

// Tickets returns the message with the tickets of bookings, and a calendar file for their events.
func (s Site) Tickets(header Header, reason Reason, bookings []Booking) *Message {
	var events []Event
	total := 0
	for _, booking := range bookings {
		events = append(events, booking.Event)
		total += len(booking.Tickets)
	}

	heading := entry(reasonKeys[reason].heading, "count", max(total, 1))
	p := s.newPage(header, heading)
	p.paragraph(entry(reasonKeys[reason].introduction))
	for _, booking := range bookings {
		p.event(booking.Event)
		if booking.Before != nil {
			// It doesn't say what they were, because these may be her first tickets.
			if changed, _ := booking.Event.changesSince(*booking.Before); changed != (changes{}) {
				p.paragraph(entry(changeKeys[changed].note))
			}
		}
		if from := booking.From; from != nil {
			p.note(entry("mail.booking.replaces", "event", series(from.title(), from.when(), verbatim(from.where()))))
		}
		p.tickets(booking.Tickets)
	}
	p.closeBooking(bookings...)
	return p.finish(heading, events...)
}

// Cancelled returns the message about cancelled tickets. It repeats the remaining ones, so that the guest knows which
// codes still work.
func (s Site) Cancelled(header Header, cancellations []Cancellation) *Message {
	var events []Event
	total := 0
	for _, cancellation := range cancellations {
		events = append(events, cancellation.Event)
		total += max(cancellation.Seats, 1)
	}

	heading := entry("mail.cancelled.heading", "count", total)
	p := s.newPage(header, heading)
	for _, cancellation := range cancellations {
		p.paragraph(entry("mail.cancelled.lost", "count", max(cancellation.Seats, 1)))
		p.event(cancellation.Event)
		if left := len(cancellation.Remaining); left > 0 {
			p.paragraph(entry("mail.cancelled.remaining", "count", left))
			p.tickets(cancellation.Remaining)
		} else {
			p.paragraph(entry("mail.cancelled.noneLeft"))
			p.endProse() // the next paragraph is about another event
		}
	}
	p.buttonTo(events, entry("mail.button.allEvents"))
	return p.finish(heading, events...)
}

// Changed returns the message about an event's new time or venue. before is the caption that the guest knows. If the
// event doesn't differ from it, the message only asks her to check the details. The booking may have no tickets.
func (s Site) Changed(header Header, booking Booking, before dems.Caption) *Message {
	p, heading := s.newChangePage(header, booking.Event, before)
	p.paragraph(entry("mail.changed.stillValid"))
	p.tickets(booking.Tickets)
	p.closeBooking(booking)
	return p.finish(heading, booking.Event)
}

// ChangedWhileWaiting is like Changed, for a guest who is on the waiting list of event, or has an offer from it.
func (s Site) ChangedWhileWaiting(header Header, event Event, before dems.Caption, hasOffer bool) *Message {
	p, heading := s.newChangePage(header, event, before)
	if hasOffer {
		p.paragraph(entry("mail.changed.stillOffered"))
	} else {
		p.paragraph(entry("mail.changed.stillWaiting"))
	}

	if header.CanSignIn {
		p.paragraph(entry("mail.changed.withdraw"))
	} else {
		p.paragraph(entry("mail.changed.withdrawByReply"))
	}
	p.buttonTo([]Event{event}, entry("mail.button.website"))
	return p.finish(heading, event)
}

// newChangePage begins a message that says how event differs from before.
func (s Site) newChangePage(header Header, event Event, before dems.Caption) (_ *page, heading wording) {
	changed, was := event.changesSince(before)

	heading = entry("mail.edited.heading")
	introduction := entry("mail.edited.introduction")
	if changed != (changes{}) {
		heading = entry(changeKeys[changed].heading)
		introduction = entry("mail.changed.introduction")
	}

	p := s.newPage(header, heading)
	p.paragraph(introduction)
	p.event(event)
	if was != nil {
		p.note(entry("mail.changed.previously", "details", was))
	}
	return p, heading
}

func (p *page) tickets(tickets []dems.Ticket) {
	for i, ticket := range tickets {
		label := ticketLabel{position: entry("mail.ticket.only"), ticketType: ticket.TicketType, seat: seatOf(ticket)}
		if len(tickets) > 1 {
			label.position = entry("mail.ticket.position", "number", i+1, "total", len(tickets))
		}

		if ticket.Code == (dems.TicketCode{}) || len(p.message.Pictures) == maxPictures {
			p.ticket(label, ticket.Code.String(), "")
			continue
		}
		name := p.languages[0].Text("mail.file.ticket", "number", len(p.message.Pictures)+1)
		picture := pictureOf(ticket.Code, name)
		p.message.Pictures = append(p.message.Pictures, picture)
		p.ticket(label, ticket.Code.String(), picture.ContentID)
	}
}

// generatedCategory matches the UUIDs with which some imported seating plans name their categories.
var generatedCategory = regexp.MustCompile(`^[\da-f]{8}(-?[\da-f]{4}){6}$`)

// seatOf returns where the holder of ticket sits, such as "Stalls, row A, seat 7", or nil.
func seatOf(ticket dems.Ticket) wording {
	parts := strings.Split(ticket.Place, "/")
	switch {
	case len(parts) == 3 && parts[1] != "":
		return series(verbatim(parts[0]), entry("mail.ticket.rowAndSeat", "row", parts[1], "seat", parts[2]))
	case len(parts) == 3:
		return series(verbatim(parts[0]), entry("mail.ticket.seat", "seat", parts[2]))
	case ticket.Category == "", generatedCategory.MatchString(ticket.Category):
		return nil
	}
	return verbatim(ticket.Category)
}

// closeBooking adds what follows the tickets, and attaches the calendar file for the events of bookings.
func (p *page) closeBooking(bookings ...Booking) {
	var events []Event
	for _, booking := range bookings {
		events = append(events, booking.Event)
	}

	if len(p.message.Pictures) > 0 {
		p.paragraph(entry("mail.booking.showCode"))
	}
	if p.message.CanSignIn && !slices.ContainsFunc(bookings, Booking.needsStaffToCancel) {
		p.paragraph(entry("mail.booking.pleaseCancel"))
	}
	p.buttonTo(events, entry("mail.button.website"))
	p.attachCalendar(events)
}

func (p *page) attachCalendar(events []Event) {
	var entries []calendar.Entry
	for _, event := range events {
		caption := event.Caption
		caption.Title = p.inline(event.title())
		entries = append(entries, calendar.Entry{
			Event: event.Key, Caption: caption, Description: p.lines(describeBooking(event, p.message.Name)),
			City: event.City, Zone: event.Zone, Revision: event.Revision,
		})
	}

	// Only an event without a date causes an error. The tickets are still worth sending then.
	var file bytes.Buffer
	if calendar.Write(&file, p.message.Customer, entries, p.message.Date) == nil {
		p.message.Calendar = file.Bytes()
		p.message.CalendarName = p.languages[0].Text("mail.file.calendar") + ".ics"
	}
}

// describeBooking returns the description of a calendar entry for the guest with name, which is optional. An event
// without a start time fills its day in a calendar, so only the description can say in which part of the day it is.
func describeBooking(event Event, name string) wording {
	booked := entry("calendar.booked")
	if name != "" {
		booked = entry("calendar.bookedFor", "name", name)
	}

	var partOfDay wording
	if slot := event.slot(); slot != nil {
		partOfDay = entry("calendar.slot", "slot", slot)
	}
	return func(catalogue *language.Catalogue) string {
		return join(" ", booked.in(catalogue), partOfDay.in(catalogue))
	}
}
