package cluster

import (
	"time"

	"dems"
	"dems/internal/field"
)

// extendedOp is set in the first byte of a command that has extensionParameters. Without it a
// command has the bytes of level 1, so the fingerprints of stored keys stay valid.
const extendedOp = 0x80

// extensionParameters are those that only an extended command has.
const extensionParameters = field.Parameters | dems.PreconditionParameters | 1<<dems.ParamTo |
	1<<dems.ParamSeats | 1<<dems.ParamCategory | 1<<dems.ParamState | 1<<dems.ParamPlaces | 1<<dems.ParamApart

// The flags in the first byte of an extension. Level 2 has only the first.
const (
	mustExist byte = 1 << iota
	hasTarget
	hasSeatCount
	onlyHeld
	hasTicket
	hasPlaces
	extensionFlagsEnd
)

// CommandBytes returns an upper bound for the encoded size of a command.
func CommandBytes(command *dems.Command) int {
	const fixed = 128 // all that is no text, and the lengths of the texts

	size := fixed + len(command.Key) + len(command.Label) + len(command.Places) + nameBytes(command)
	if command.Patch != nil {
		size += patchBytes(command.Patch)
	}
	if command.Plan != nil {
		size += planBytes(command.Plan)
	}
	return size
}

// extensionFields follow the parameters of an extended command.
func extensionFields(c *Codec, command *dems.Command) {
	var flags byte
	if command.If.Exists {
		flags |= mustExist
	}
	if command.Extensions().Has(dems.ParamTo) {
		flags |= hasTarget
	}
	if command.Seats != 0 || command.Category != "" {
		flags |= hasSeatCount
	}
	if command.OnlyHeld {
		flags |= onlyHeld
	}
	if command.Extensions().Has(dems.ParamTicket) {
		flags |= hasTicket
	}
	if command.Places != "" || command.Apart {
		flags |= hasPlaces
	}
	Byte(c, &flags)
	c.Check(flags < extensionFlagsEnd, "an unknown extension")
	if c.reading {
		command.If.Exists, command.OnlyHeld = flags&mustExist != 0, flags&onlyHeld != 0
	}

	c.Uint(&command.If.Revision)
	c.Flag(&command.If.Absent)
	patchFields(c, &command.Patch)
	if flags&hasTarget != 0 {
		c.Event(&command.To)
		c.Check(command.Extensions().Has(dems.ParamTo), "an empty target")
	}
	if flags&hasSeatCount != 0 {
		Integer(c, &command.Seats, dems.MaxSeats)
		categoryFields(c, &command.Category)
		c.Check(command.Seats != 0 || command.Category != "", "neither seats nor a category")
	}
	if flags&hasTicket != 0 {
		c.Uint(&command.Ticket)
		c.Check(command.Extensions().Has(dems.ParamTicket), "a ticket that is no extension")
	}
	if flags&hasPlaces != 0 {
		placesFields(c, &command.Places, &command.Apart)
	}

	c.Check(command.Extensions() != 0, "an empty extension")
	c.Check(command.Extensions()&^command.Op.Parameters() == 0, "an extension that the operation does not take")
}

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

func extendedViewFields(c *Codec, e *dems.EventView) {
	eventViewFields(c, e)
	c.Uint(&e.Revision)
	Integer(c, &e.Held, int(e.Capacity-e.Booked))
	Integer(c, &e.Waiting, dems.MaxWaiting)
	SharedDetailsFields(c, &e.Details)
}
