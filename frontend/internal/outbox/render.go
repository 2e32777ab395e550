package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/mail/message"
)

var reasons = map[kind]message.Reason{
	booked: message.Booked, replaced: message.Replaced, moved: message.Moved, fromWaitlist: message.FromWaitingList,
	resent: message.Resent, rebooked: message.Rebooked,
}

// standing is a part of a notice, with what is true of it now.
type standing struct {
	part
	message.Booking
	exists bool // otherwise Event comes from the notice
}

// render returns the message for r as of now, and its recipient. The message is nil if there is nothing left to say.
func (o *Outbox) render(ctx context.Context, r *cluster.OutboxRecord) (*message.Message, cluster.Contact, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()

	found, _, err := o.Cluster.Contacts(ctx, cluster.ContactSearch{Customers: []dems.UserID{r.Customer}})
	if err != nil || len(found.Contacts) == 0 || found.Contacts[0].Address == "" {
		return nil, cluster.Contact{}, err
	}

	// A restored cluster uses the numbers again, but at other times.
	to, id := found.Contacts[0], fmt.Sprint("outbox ", r.Number, " ", r.Added.UnixMilli(), " ", r.Customer)
	header := message.Header{ID: id, To: to.Email, Name: to.Name, Customer: r.Customer, Date: time.Now(), CanSignIn: o.HasSignIn && to.SignIn}
	msg, err := o.compose(ctx, r, header)
	return msg, to, err
}

func (o *Outbox) compose(ctx context.Context, r *cluster.OutboxRecord, header message.Header) (*message.Message, error) {
	n, err := noticeOf(r)
	if err != nil {
		return nil, err
	}
	if n.kind == announcement {
		return o.composeAnnouncement(ctx, header, n, r.Share)
	}
	parts, err := o.unfinishedParts(ctx, n)
	if err != nil || len(parts) == 0 {
		return nil, err
	}

	site, first := o.Mailer.Site(), &parts[0]
	hasKeptTickets := slices.ContainsFunc(parts, func(p standing) bool { return p.lost == 0 && len(p.Tickets) > 0 })
	switch {
	case n.kind == offer:
		return o.composeOffer(ctx, header, first.Event)
	case n.kind == removed && !first.exists:
		return site.Removed(header, first.Event), nil
	case n.kind == removed: // the event has been added again, so only the loss of the tickets is still true
	case n.kind == changed && hasKeptTickets:
		return site.Changed(header, first.Booking, first.caption), nil
	case hasKeptTickets:
		return site.Tickets(header, reasons[n.kind], bookingsOf(parts)), nil
	}

	// Any new tickets are gone again, and a later record says so. But only this one knows of the tickets that it lost.
	return composeLosses(site, header, slices.DeleteFunc(parts, func(p standing) bool { return p.lost == 0 })), nil
}

// unfinishedParts reads the events of n and the guest's tickets for them. It omits the events that have finished.
func (o *Outbox) unfinishedParts(ctx context.Context, n notice) (parts []standing, err error) {
	for _, p := range n.parts {
		s := standing{part: p, exists: true}
		if s.Event, err = o.readEvent(ctx, p.event); err == nil {
			s.Tickets, err = o.readTickets(ctx, n.customer, p.event)
		}

		// Another event may have taken the ID of a removed one, and the guest would not recognise it.
		isAnother := err == nil && n.kind == removed && len(s.Tickets) == 0 && s.Event.Caption != p.caption
		if isAnother || errors.Is(err, dems.EventNotFound) {
			s.exists = false
			s.Event, err = o.describe(ctx, dems.EventView{Key: p.event, Details: new(p.caption.Details())})
		}
		if err != nil {
			return nil, err
		}

		if !hasFinished(s.Event) {
			parts = append(parts, s)
		}
	}
	return parts, nil
}

// bookingsOf returns the tickets of parts. Only a move has a part with lost tickets, and that follows its target.
func bookingsOf(parts []standing) (bookings []message.Booking) {
	for _, p := range parts {
		if p.lost > 0 {
			bookings[0].From = &p.Event
		}
		if len(p.Tickets) > 0 {
			bookings = append(bookings, p.Booking)
		}
	}
	return bookings
}

func composeLosses(site message.Site, header message.Header, parts []standing) *message.Message {
	switch {
	case len(parts) == 0:
		return nil
	case len(parts) == 1 && !parts[0].exists:
		return site.Removed(header, parts[0].Event)
	}

	var losses []message.Cancellation
	for _, p := range parts {
		losses = append(losses, message.Cancellation{Event: p.Event, Seats: int(p.lost), Remaining: p.Tickets})
	}
	return site.Cancelled(header, losses)
}

func (o *Outbox) composeOffer(ctx context.Context, header message.Header, event message.Event) (*message.Message, error) {
	holds, err := o.readHolds(ctx, header.Customer)
	for _, hold := range holds {
		if hold.Offer && hold.Event == event.Key && hold.Expires.After(header.Date) {
			return o.Mailer.Site().Offer(header, event, int(hold.Count()), hold.Expires), nil
		}
	}
	return nil, err
}

func (o *Outbox) composeAnnouncement(ctx context.Context, header message.Header, n notice, number uint64) (*message.Message, error) {
	view, err := o.Cluster.Outbox(ctx, cluster.OutboxSearch{After: cluster.OutboxKey{Lane: cluster.SharedLane, Number: number - 1}, Limit: 1})
	if err != nil || len(view.Records) == 0 || view.Records[0].Number != number { // an operator may just have dropped it
		return nil, err
	}
	share, shareErr := cluster.Decode([]byte(view.Records[0].Data), "shared record", cluster.OutboxShareFields)
	letter, err := cluster.Decode([]byte(share.Data), "letter", letterFields)
	if err := cmp.Or(shareErr, err); err != nil {
		return nil, err
	}

	// A guest who has cancelled no longer needs it. But if the event was removed, it may well explain why.
	n.parts[0].caption = share.Event.Caption
	parts, err := o.unfinishedParts(ctx, n)
	if err != nil || len(parts) == 0 || parts[0].exists && len(parts[0].Tickets) == 0 {
		return nil, err
	}
	return o.Mailer.Site().Announcement(header, parts[0].Event, letter.Subject, letter.Text), nil
}
