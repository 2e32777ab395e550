package outbox

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"dems"
	"dems/cluster"
	"dems/internal/mail/news"
)

// kind is the reason for a message. The numbers are stored.
type kind uint8

const (
	noNotice kind = iota
	booked
	replaced
	moved
	fromWaitlist
	resent
	offer
	cancelled
	removed
	changed
	announcement
	rebooked // by the removal of an event; the API lists it as moved
	dropped  // from a waiting list, without a seat; from feature level 11 on, because 0.12.0 can't decode it

	expiredHold // never stored: it marks an unsent offer as missed
)

var kindNames = []string{
	"", "booked", "replaced", "moved", "fromWaitlist", "resent", "offer", "cancelled", "removed", "changed", "announcement", "moved",
	"dropped",
}

// notice says what a guest has to be told. Without the customer, it is the Data of a record.
type notice struct {
	customer dems.UserID
	kind     kind
	parts    []part // at least one
	aspects  uint8  // with the kind changed: a bit for each of the dates, the times and the venue that were edited
	// reason is set with the kind dropped, unless a manager has taken the guest off the list.
	reason dems.Reason
}

// part is one of the events of a notice.
type part struct {
	event dems.EventKey
	lost  uint32 // how many tickets the guest has lost there
	// caption is set if lost is, and with the kinds removed and dropped, because the event may be gone when the message is
	// sent. With the kind changed, it has the previous time and venue.
	caption dems.Caption
}

func noticeFields(c *cluster.Codec, n *notice) {
	cluster.Integer(c, &n.kind, int(dropped))
	cluster.List(c, &n.parts, dems.MaxOrderItems, 1, func(c *cluster.Codec, p *part) {
		c.Event(&p.event)
		cluster.Integer(c, &p.lost, dems.MaxCapacity)
		details := p.caption.Details()
		cluster.DetailsFields(c, &details)
		p.caption = details.Caption()
	})
	if n.kind == changed {
		cluster.Integer(c, &n.aspects, math.MaxUint8)
	}
	if n.kind == dropped {
		cluster.Integer(c, &n.reason, math.MaxUint8)
	}
	c.Check(n.kind != noNotice && len(n.parts) > 0, "an empty notice")
}

func newNotice(customer dems.UserID, k kind, parts ...part) notice {
	return notice{customer: customer, kind: k, parts: parts}
}

func (n notice) encode() string { return string(cluster.Append(nil, &n, noticeFields)) }

func noticeOf(r *cluster.OutboxRecord) (notice, error) {
	n, err := cluster.Decode([]byte(r.Data), "notice", noticeFields)
	if err != nil {
		return notice{customer: r.Customer}, err
	}
	n.customer = r.Customer
	return n, nil
}

// subject identifies the kind and the events of n. Messages show the current tickets, so a guest needs only one for each
// subject.
func (n notice) subject() uint64 { return n.topic("") }

// topic returns a Topic for a record. Its suffix keeps records with the same subject apart.
func (n notice) topic(suffix string) uint64 {
	text := []byte{byte(n.kind), 0} // stored topics of resent tickets have the zero, and a new request must replace them
	for _, p := range n.parts {
		text = append(p.event.AppendText(text), 0)
	}
	sum := sha256.Sum256(append(text, suffix...))
	return binary.BigEndian.Uint64(sum[:])
}

// hasSubjectOf reports whether one message can stand for both n and other. Each letter has its own.
func (n notice) hasSubjectOf(other notice) bool {
	isSameEvent := func(a, b part) bool {
		isReused := a.caption.Title != b.caption.Title || a.caption.Date != b.caption.Date // the ID, between two removals
		return a.event == b.event && !(isReused && (n.kind == removed || n.kind == rebooked))
	}
	return n.kind == other.kind && n.kind != announcement && n.kind != noNotice && slices.EqualFunc(n.parts, other.parts, isSameEvent)
}

// after returns n merged with an older notice on the same subject. Their losses add up. An edit keeps the older caption,
// because the guest has seen nothing since. Otherwise the newer one describes the event better.
func (n notice) after(older notice) notice {
	n.parts = slices.Clone(n.parts)
	n.aspects |= older.aspects
	for i, p := range older.parts {
		switch merged := &n.parts[i]; n.kind {
		case changed:
			merged.caption = p.caption
		case moved: // the same tickets have moved back in between
			merged.lost = max(merged.lost, p.lost)
		default:
			merged.lost = min(merged.lost+p.lost, dems.MaxCapacity)
		}
	}
	return n
}

func (n notice) hasLosses() bool {
	return slices.ContainsFunc(n.parts, func(p part) bool { return p.lost > 0 })
}

// bringsTicketsFor reports whether the message for n has the guest's tickets for event, and a calendar file.
func (n notice) bringsTicketsFor(event dems.EventKey) bool {
	_, hasTickets := reasons[n.kind]
	return hasTickets && slices.ContainsFunc(n.parts, func(p part) bool { return p.event == event && p.lost == 0 })
}

// noticesOf returns how many notices a change has, and a function that returns each by its number, or one of the kind
// noNotice. A cursor stores such a number, so their order must stay the same.
type noticesOf func(c *dems.Change) (count int, at func(int) notice)

func offersOf(c *dems.Change) (int, func(int) notice) {
	return len(c.Effects), func(i int) notice {
		effect := &c.Effects[i]
		if effect.Reason == dems.ReasonExpired && effect.OrderID == "" {
			return effectNotice(effect, dems.Released, expiredHold)
		}
		return effectNotice(effect, dems.Held, offer)
	}
}

func newsOf(c *dems.Change) (int, func(int) notice) {
	own := operationNotices(c)
	return len(own) + len(c.Affected) + len(c.Holders) + len(c.Waitlist) + len(c.Effects), func(i int) notice {
		if i < len(own) {
			return own[i]
		}

		i -= len(own)
		if i < len(c.Affected) {
			return removalNotice(c, &c.Affected[i])
		}

		i -= len(c.Affected)
		if i < len(c.Holders) {
			return editNotice(c, c.Holders[i])
		}

		i -= len(c.Holders)
		if i < len(c.Waitlist) {
			return editNotice(c, c.Waitlist[i])
		}

		effect := &c.Effects[i-len(c.Waitlist)]
		if c.Archived == nil && wasWaiting(effect, c.Event, c.RemovedDetails) {
			return newNotice(effect.Customer, removed, part{event: c.Event, caption: captionOf(c.RemovedDetails)})
		}
		if isDropped(effect) {
			return notice{customer: effect.Customer, kind: dropped, parts: []part{{event: effect.Event}}, reason: effect.Reason}
		}
		return effectNotice(effect, dems.Booked, fromWaitlist)
	}
}

// editNotice returns no notice if c has only corrected the venue's capital letters or spaces.
func editNotice(c *dems.Change, guest dems.UserID) notice {
	after := c.Patch.Apply(*c.Before)
	n := newNotice(guest, changed, part{event: c.Event, caption: c.Before.Caption()})
	for bit, detail := range news.Details {
		if news.IsWorthTelling(detail, c.Before.Text(detail), after.Text(detail)) {
			n.aspects |= 1 << bit
		}
	}
	if n.aspects == 0 {
		return notice{}
	}
	return n
}

// wasWaiting reports whether effect ends a waiting-list entry or an offer because event, which had details, is removed.
// An effect doesn't say whether a hold was an offer. So if the event makes offers, every hold outside an order counts.
func wasWaiting(effect *dems.SeatEffect, event dems.EventKey, details *dems.Details) bool {
	mayBeOffer := news.MayBeOffer(details, effect.OrderID)
	return effect.Reason == dems.ReasonEventRemoved && effect.Event == event && (effect.Outcome == dems.Left || mayBeOffer)
}

// isDropped reports whether effect ends a waiting-list entry, and nothing else tells the guest. She knows of seats that she
// has taken in another way, and a removal has its own message.
func isDropped(effect *dems.SeatEffect) bool {
	return effect.Outcome == dems.Left && effect.Reason != dems.ReasonOrder && effect.Reason != dems.ReasonEventRemoved
}

func effectNotice(effect *dems.SeatEffect, wanted dems.Outcome, k kind) notice {
	if effect.Outcome != wanted {
		return notice{}
	}
	return newNotice(effect.Customer, k, part{event: effect.Event})
}

func removalNotice(c *dems.Change, affected *dems.Affected) notice {
	gone := part{event: c.Event, lost: affected.Count(), caption: captionOf(c.RemovedDetails)}
	if affected.Outcome == dems.Rebooked {
		return newNotice(affected.Customer, rebooked, part{event: affected.Event}, gone)
	}
	return newNotice(affected.Customer, removed, gone)
}

func captionOf(details *dems.Details) dems.Caption {
	if details == nil {
		return dems.Caption{}
	}
	return details.Caption()
}

// operationNotices returns the notices for the customers whose tickets or entries the operation itself has changed.
func operationNotices(c *dems.Change) []notice {
	here, lost := part{event: c.Event}, part{event: c.Event, lost: c.Count()}
	switch {
	case c.Op == dems.BookEvent:
		return []notice{newNotice(c.Customer, booked, here)}
	case c.Op == dems.SwapEvent:
		return []notice{newNotice(c.Customer, moved, here, part{event: c.OldEvent, lost: c.Count()})}
	case c.Op == dems.CancelEvent, c.Op == dems.CancelTicket:
		return []notice{newNotice(c.Customer, cancelled, lost)}
	case c.Op == dems.LeaveWaitlist && c.By.Role == dems.Manager: // otherwise she has left it herself, or through a shop
		return []notice{newNotice(c.Customer, dropped, here)}

	case c.Replaced != nil && c.Replaced.Customer != c.Customer: // a transfer
		return []notice{newNotice(c.Replaced.Customer, cancelled, lost), newNotice(c.Customer, booked, here)}
	case c.Replaced != nil:
		return []notice{newNotice(c.Customer, replaced, here)}
	case c.Exchanged != nil:
		return []notice{newNotice(c.Customer, moved, here), newNotice(c.Exchanged.Customer, moved, here)}
	case c.Op == dems.ReseatTicket && c.FormerPlaces != "":
		return []notice{newNotice(c.Customer, moved, here)}

	case c.Op == dems.CancelOrder && c.Outcome == dems.Cancelled:
		return []notice{droppedItemsNotice(c)}
	case c.Op == dems.PutOrder && c.Outcome == dems.Booked:
		return orderNotices(c)
	}
	return nil
}

// orderNotices returns no notice for a request that repeats the order as it is, as shops and imports do.
func orderNotices(c *dems.Change) (notices []notice) {
	gained := -int(c.FormerTickets)
	if c.FormerTickets > 0 && len(c.Dropped) > 0 { // otherwise the dropped seats were only held
		notices = append(notices, droppedItemsNotice(c))
		for _, item := range c.Dropped {
			gained += int(item.Seats)
		}
	}

	tickets := notice{customer: c.Customer}
	for _, item := range c.Orders[0].Items {
		tickets.add(item.Event, 0)
		gained += int(item.Seats)
		if item.FormerPlaces != "" {
			tickets.kind = moved
		}
	}
	if gained > 0 {
		tickets.kind = booked
	}
	return append(notices, tickets)
}

func droppedItemsNotice(c *dems.Change) notice {
	n := newNotice(c.Customer, cancelled)
	for _, item := range c.Dropped {
		n.add(item.Event, item.Seats)
	}
	return n
}

// add gives event one part, even if an order has an item for each of its categories.
func (n *notice) add(event dems.EventKey, lost uint32) {
	if at := n.indexOf(event); at >= 0 {
		n.parts[at].lost += lost
	} else {
		n.parts = append(n.parts, part{event: event, lost: lost})
	}
}

func (n *notice) indexOf(event dems.EventKey) int {
	return slices.IndexFunc(n.parts, func(p part) bool { return p.event == event })
}
