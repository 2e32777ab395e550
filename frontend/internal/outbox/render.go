package outbox

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/mail/message"
)

var reasons = map[kind]message.Reason{
	booked: message.Booked, replaced: message.Replaced, moved: message.Moved, fromWaitlist: message.FromWaitingList,
	resent: message.Resent, rebooked: message.Rebooked,
}

// rendering is a message as of now.
type rendering struct {
	message *message.Message // nil if there is nothing left to say
	to      cluster.Contact
	shown   []sighting
	offer   *dems.Hold // set if the message is about one that still exists
}

// standing is a part of a notice, with what is true of it now.
type standing struct {
	part
	message.Booking
	isGone bool // the event has been removed, and Event comes from the notice

	// These are read only for a guest without tickets, with the kinds changed and dropped.
	isWaiting, hasOffer bool
}

// isConcerned reports whether the guest has tickets for the event, or may get some without looking at it again.
func (s *standing) isConcerned() bool { return len(s.Tickets) > 0 || s.isWaiting || s.hasOffer }

// render reads the current state for d.
func (o *Outbox) render(ctx context.Context, d *draft) (made rendering, err error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()

	found, _, err := o.Cluster.Contacts(ctx, cluster.ContactSearch{Customers: []dems.UserID{d.customer}})
	if err != nil || len(found.Contacts) == 0 || found.Contacts[0].Address == "" {
		return made, err
	}
	if d.err != nil {
		return made, d.err
	}
	made.to = found.Contacts[0]
	header := message.Header{
		ID: d.messageID(), To: made.to.Email, Name: made.to.Name, Customer: d.customer, Date: time.Now(),
		CanSignIn: o.HasSignIn && made.to.SignIn,
	}

	n := d.notice
	var letter Letter
	if n.kind == announcement {
		var isStored bool
		n.parts = slices.Clone(n.parts)
		if letter, n.parts[0].caption, isStored, err = o.readLetter(ctx, d.share); err != nil || !isStored {
			return made, err
		}
	}
	parts, err := o.unfinishedParts(ctx, n)
	switch {
	case err != nil:
		return made, err
	case len(parts) == 0 && n.kind == changed:
		made.shown, err = o.keepBelief(ctx, &d.beliefs[0])
		return made, err
	case len(parts) == 0:
		return made, nil
	}

	switch n.kind {
	case announcement: // also without tickets: it may explain why they were cancelled, or ask her to book again
		made.message = o.Mailer.Site().Announcement(header, parts[0].Event, letter.Subject, letter.Text)
	case offer:
		err = o.composeOffer(ctx, header, &parts[0], isMissed(d.merged[0].OutboxKey), &made)
	default:
		made.message = compose(o.Mailer.Site(), header, d, parts)
	}

	for _, p := range parts {
		b, caption := d.beliefAbout(p.event), p.Event.Caption
		if b != nil && !p.isConcerned() { // the edit is dropped, so what she believed is still the last that she knows
			caption = b.caption
		}
		made.shown = append(made.shown, sightingOf(p.event, caption, b != nil))
	}
	return made, err
}

// keepBelief returns the sighting that preserves b about an event that has finished, if the guest thinks that it hasn't.
func (o *Outbox) keepBelief(ctx context.Context, b *belief) ([]sighting, error) {
	believed, err := o.describe(ctx, dems.EventView{Key: b.event, Details: new(b.caption.Details())})
	if err != nil || hasFinished(believed) {
		return nil, err
	}
	kept := sightingOf(b.event, b.caption, true)
	kept.isKept = true
	return []sighting{kept}, nil
}

// compose returns the message about the guest's tickets in parts, or nil.
func compose(site message.Site, header message.Header, d *draft, parts []standing) *message.Message {
	hasKeptTickets := slices.ContainsFunc(parts, func(p standing) bool { return p.lost == 0 && len(p.Tickets) > 0 })
	switch first := &parts[0]; {
	case d.kind == removed && first.isGone:
		return site.Removed(header, first.Event)
	case d.kind == removed && first.lost == 0: // the event has been added again, but without its waiting list
		return site.WaitEnded(header, first.Event)
	case d.kind == removed: // likewise, so only the loss of the tickets is still true
	case d.kind == dropped && first.isConcerned(): // she has joined the list again, or has got seats
		return nil
	case d.kind == dropped:
		return site.Dropped(header, first.Event, d.reason)
	case d.kind == changed && first.isConcerned():
		switch b := d.beliefAbout(first.event); {
		case !b.mayDifferFrom(first.Event):
		case hasKeptTickets:
			return site.Changed(header, first.Booking, b.caption)
		default:
			return site.ChangedWhileWaiting(header, first.Event, b.caption, first.hasOffer)
		}
	case hasKeptTickets:
		return site.Tickets(header, reasons[d.kind], bookingsOf(d, parts))
	}

	// Any new tickets are gone again, and a later record says so. But only this one knows of the tickets that it lost.
	parts = slices.DeleteFunc(slices.Clone(parts), func(p standing) bool { return p.lost == 0 })
	if d.kind == rebooked && len(parts) == 1 && parts[0].isGone {
		return site.Removed(header, parts[0].Event)
	}
	return composeLosses(site, header, parts)
}

// mayDifferFrom reports whether the guest needs to be told the time and venue of event.
func (b *belief) mayDifferFrom(event message.Event) bool {
	return b.isDoubtful || event.DiffersFrom(b.caption) || slices.ContainsFunc(b.glimpsed, event.DiffersFrom)
}

// unfinishedParts reads the events of n and the guest's tickets for them. It omits the events that have finished.
func (o *Outbox) unfinishedParts(ctx context.Context, n notice) (parts []standing, err error) {
	for _, p := range n.parts {
		s := standing{part: p}
		if s.Event, err = o.readEvent(ctx, p.event); err == nil {
			s.Tickets, err = o.readTickets(ctx, n.customer, p.event)
		}
		if err == nil && (n.kind == changed || n.kind == dropped) && len(s.Tickets) == 0 && o.has(feature.WaitingListMail) {
			var schedule dems.Result
			schedule, err = o.readSchedule(ctx, n.customer)
			s.isWaiting = slices.ContainsFunc(schedule.Waits, func(w dems.Wait) bool { return w.Event == p.event })
			s.hasOffer = offerIn(schedule.Holds, p.event) != nil
		}

		s.isGone = errors.Is(err, dems.EventNotFound)
		isAnother := err == nil && s.mayBeAnother(n.kind)
		if isAnother || s.isGone {
			s.isGone = s.isGone || n.kind == removed
			s.Event, err = o.describe(ctx, dems.EventView{Key: p.event, Details: new(p.caption.Details())})
			s.Event.IsGone = true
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

// mayBeAnother reports whether another event may have taken the ID of the one that a notice of kind k is about. The
// guest would not recognise it.
func (s *standing) mayBeAnother(k kind) bool {
	isRemoval := k == removed || k == rebooked && s.lost > 0
	switch {
	case len(s.Tickets) > 0:
		return false
	case isRemoval: // the next event of a series has the same title
		return s.Event.Title != s.caption.Title || s.Event.Date != s.caption.Date
	}
	hasCaption := s.lost > 0 || k == announcement || k == dropped
	return hasCaption && s.Event.Title != s.caption.Title
}

// bookingsOf returns the tickets of parts. Only a move has a part with lost tickets, and that follows its target.
func bookingsOf(d *draft, parts []standing) (bookings []message.Booking) {
	for _, p := range parts {
		if p.lost > 0 {
			bookings[0].From = &p.Event
		}
		if b := d.beliefAbout(p.event); b != nil {
			p.Before = &b.caption
		}
		if len(p.Tickets) > 0 {
			bookings = append(bookings, p.Booking)
		}
	}
	return bookings
}

func composeLosses(site message.Site, header message.Header, parts []standing) *message.Message {
	if len(parts) == 0 {
		return nil
	}

	var losses []message.Cancellation
	for _, p := range parts {
		losses = append(losses, message.Cancellation{Event: p.Event, Seats: int(p.lost), Remaining: p.Tickets})
	}
	return site.Cancelled(header, losses)
}

// readLetter returns the shared record with number, and the caption that its event had when it was written. isStored is
// false if an operator has just dropped it.
func (o *Outbox) readLetter(ctx context.Context, number uint64) (_ Letter, _ dems.Caption, isStored bool, _ error) {
	view, err := o.Cluster.Outbox(ctx, cluster.OutboxSearch{After: cluster.OutboxKey{Lane: cluster.SharedLane, Number: number - 1}, Limit: 1})
	if err != nil || len(view.Records) == 0 || view.Records[0].Number != number {
		return Letter{}, dems.Caption{}, false, err
	}
	share, shareErr := cluster.Decode([]byte(view.Records[0].Data), "shared record", cluster.OutboxShareFields)
	letter, err := cluster.Decode([]byte(share.Data), "letter", letterFields)
	return letter, share.Event.Caption, true, cmp.Or(shareErr, err)
}
