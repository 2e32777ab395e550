package cluster

import (
	"time"

	"dems"
)

// optionalTimeFields are 0 for no time, else the Unix milliseconds plus 1.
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

// HoldFields are those of a hold in results.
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

// WaitFields are those of a wait in results.
func WaitFields(c *Codec, w *dems.Wait) {
	c.User(&w.Customer)
	c.Event(&w.Event)

	const partyFollows = dems.MaxWaiting + 1 // is added to the position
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

// SeatEffectFields are those of an effect. Only an offer has a time.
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

// isExtendedView reports whether a view has anything that level 1 lacks.
func isExtendedView(e *dems.EventView) bool {
	return e.Revision != 0 || e.Held != 0 || e.Waiting != 0 || e.Details != nil
}
