package cluster

import (
	"time"

	"dems"
)

// optionalTimeFields encodes or decodes a time that may be zero. The zero time is encoded as 0, and any other as its
// Unix milliseconds plus 1.
func optionalTimeFields(c *Codec, t *time.Time) {
	const year10000 = 253_402_300_800_000

	var number int64
	if !t.IsZero() {
		number = t.UnixMilli() + 1
	}

	Integer(c, &number, year10000)
	if c.reading && number != 0 {
		*t = time.UnixMilli(number - 1).UTC()
	}
}

// HoldFields encodes or decodes a hold, as it appears in results. Its party (see dems.Party) describes the held seats.
func HoldFields(c *Codec, h *dems.Hold) {
	c.User(&h.Customer)
	c.Event(&h.Event)
	optionalTimeFields(c, &h.Expires)

	var offer byte
	if h.Offer {
		offer = 1
	}
	byteAndPartyFields(c, &offer, &h.Party)
	c.Check(offer <= 1, "a flag that is neither 0 nor 1")
	if c.reading {
		h.Offer = offer == 1
	}
}

// WaitFields encodes or decodes a waiting-list entry, as it appears in results.
func WaitFields(c *Codec, w *dems.Wait) {
	c.User(&w.Customer)
	c.Event(&w.Event)

	// Adding partyFollows to the position signals that a party follows, since no real position is that large.
	const partyFollows = dems.MaxWaiting + 1
	number := w.Position
	if w.Party != (dems.Party{}) {
		number += partyFollows
	}
	Integer(c, &number, partyFollows+dems.MaxWaiting)
	if c.reading {
		w.Position = number % partyFollows
	}
	if number >= partyFollows {
		partyFields(c, &w.Party)
	}
}

// SeatEffectFields encodes or decodes a side effect on a hold or a waiting-list entry. Expires is included only for the
// outcome Held, which means that a waiting customer was offered seats.
func SeatEffectFields(c *Codec, e *dems.SeatEffect) {
	c.User(&e.Customer)
	c.Event(&e.Event)
	Byte(c, &e.Outcome)
	byteAndPartyFields(c, &e.Reason, &e.Party)
	c.Check(e.Reason.Valid(), "unknown reason")

	switch e.Outcome {
	case dems.Held:
		optionalTimeFields(c, &e.Expires)
	case dems.Booked, dems.Released, dems.Left:
	default:
		c.Check(false, "unknown outcome of an effect")
	}
}

// isExtendedView reports whether e uses any of the fields that were added in feature level 2.
func isExtendedView(e *dems.EventView) bool {
	return e.Revision != 0 || e.Held != 0 || e.Waiting != 0 || e.Details != nil
}
