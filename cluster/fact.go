package cluster

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"dems"
)

// timedChanges are the timed changes by their numbers in facts: append, never renumber.
var timedChanges = [...]dems.Timed{"", dems.ExpireHold, dems.CloseSales, expireOrder, dems.OpenSales}

// expireOrder is ExpireHold in the encoding of a fact that has an order.
const expireOrder dems.Timed = "expireOrder"

// Fact is one record of the history: a mutation that is no replay, refused or not, or a timed change.
// It has no sentences, so rewording one changes no digest. Its encoding leaves out Command.Code and
// Result.Order, so the history has no code of a ticket.
type Fact struct {
	ID    dems.Position // its place counts the entry's timed changes and then its commands, from 0
	Timed dems.Timed    // "" for a request
	// Command is the request. That of a timed change has only Time, Event and, for ExpireHold, Customer.
	Command dems.Command
	// Result is the answer. That of a timed change has only Sequence.
	Result dems.Result
	// Effects are what happened to holds and waits beyond what the command says, in order. They
	// include Result.Released, and the hold of ExpireHold.
	Effects []dems.SeatEffect
	// Before and Holders are those of dems.Change.
	Before  *dems.Details
	Holders []dems.UserID
	// Orders and Dropped are those of dems.Change.
	Orders  []dems.Order
	Dropped []dems.Item
	// Regrouped is that of dems.Change.
	Regrouped []dems.Regrouped
	// Captioned says that the change of a removal has the title and the date of its event, as from level 3 on.
	Captioned bool
}

// Op returns the name of the operation or of the timed change.
func (f *Fact) Op() string {
	if f.Timed != "" {
		return string(f.Timed)
	}
	return f.Command.Op.String()
}

// Facts returns the facts of a segment, or of one entry. The fact is overwritten by the next one; a
// copy of it stays valid. An error ends the sequence.
func Facts(data []byte) iter.Seq2[*Fact, error] {
	return func(yield func(*Fact, error) bool) {
		c, fact := NewReader(data), new(Fact)
		for len(c.Data()) > 0 {
			offset := len(data) - len(c.Data())
			*fact = Fact{}
			FactFields(c, fact)

			if err := c.Err(); err != nil {
				yield(nil, fmt.Errorf("fact at byte %d: %w", offset, err))
				return
			}
			if !yield(fact, nil) {
				return
			}
		}
	}
}

// AppendFact appends the encoding of a fact. A segment is such encodings and nothing else.
func AppendFact(dst []byte, f *Fact) []byte { return Append(dst, f, FactFields) }

// minEffectBytes is the smallest encoding of an effect: customer, event, outcome and reason.
const minEffectBytes = 16

// FactFields are those of a fact. Each fact can be decoded without those before it.
func FactFields(c *Codec, f *Fact) {
	PositionFields(c, &f.ID)
	kind := timedKindFields(c, f)

	if f.Timed == "" {
		factCommandFields(c, &f.Command)
		c.Check(f.Command.Op.Mutates(), "a read as a fact")
		factResultFields(c, f)
	} else {
		timedFields(c, f)
	}
	if kind == expireOrder {
		factOrderFields(c, f)
	}
	List(c, &f.Effects, math.MaxInt32, minEffectBytes, SeatEffectFields)

	if c.reading {
		f.Result.Sequence = f.ID.Index
		if f.Command.Op == dems.RemoveEvent {
			f.Result.Released = released(f.Effects)
		}
	}
}

// timedKindFields are the number of a timed change, or 0. They return its name in timedChanges.
func timedKindFields(c *Codec, f *Fact) dems.Timed {
	kind := f.Timed
	if kind == dems.ExpireHold && len(f.Orders) > 0 {
		kind = expireOrder
	}

	number := slices.Index(timedChanges[:], kind)
	Integer(c, &number, len(timedChanges)-1)
	if !c.reading {
		return kind
	}

	f.Timed = timedChanges[number]
	if f.Timed == expireOrder {
		f.Timed = dems.ExpireHold
	}
	return timedChanges[number]
}

func factCommandFields(c *Codec, command *dems.Command) {
	if command.Code != (dems.TicketCode{}) {
		command = new(*command)
		command.Code = dems.TicketCode{}
	}

	CommandFields(c, command)
	c.Check(command.Code == dems.TicketCode{}, "a code in the history")
}

func factOrderFields(c *Codec, f *Fact) {
	List(c, &f.Orders, dems.MaxPlaces, minOrderBytes, OrderFields)
	List(c, &f.Dropped, dems.MaxSeats, minItemBytes, itemFields)
	c.Check(len(f.Orders) > 0, "a fact without its orders")
}

// released returns the effects of a removal that end a hold or a wait because the event is gone. They come
// first. The others give away the seats that the held orders had of other events.
func released(effects []dems.SeatEffect) []dems.SeatEffect {
	end := slices.IndexFunc(effects, func(e dems.SeatEffect) bool { return e.Reason != dems.ReasonEventRemoved })
	switch {
	case end < 0:
		return effects
	case end == 0:
		return nil
	}
	return effects[:end:end]
}

func timedFields(c *Codec, f *Fact) {
	c.Time(&f.Command.Time)
	c.Event(&f.Command.Event)
	c.Check(f.Command.Event.Valid(), "a timed change of no event")

	if f.Timed == dems.ExpireHold {
		c.User(&f.Command.Customer)
		c.Check(f.Command.Customer.Valid(), "a hold of nobody")
	}
}

// The flags of a fact say which fields of the result repeat the command, and are left out, whether
// Before and Holders follow the result, whether the fact is Captioned, and whether Orders and Dropped, and Regrouped follow.
const (
	sameBooking byte = 1 << iota
	sameOld
	sameCustomer
	hasBefore
	isCaptioned
	hasOrders
	hasRegrouped
	factFlagsEnd
)

// factResultFields are those of the result that the rest of the fact does not imply.
func factResultFields(c *Codec, f *Fact) {
	command, rest := &f.Command, &f.Result

	var same byte
	if !c.reading {
		written := f.Result
		written.Sequence, written.Released, written.Order = 0, nil, nil
		same = omit(&written.Booking, command.Event, sameBooking) | omit(&written.Old, command.OldEvent, sameOld) |
			omit(&written.Customer, command.Customer, sameCustomer)
		rest = &written
	}
	if f.Before != nil {
		same |= hasBefore
	}
	if f.Captioned {
		same |= isCaptioned
	}
	if len(f.Orders) > 0 {
		same |= hasOrders
	}
	if len(f.Regrouped) > 0 {
		same |= hasRegrouped
	}
	Byte(c, &same)
	ResultFields(c, rest)
	if same&hasBefore != 0 {
		beforeFields(c, f)
	}
	if same&hasOrders != 0 {
		factOrderFields(c, f)
	}
	if same&hasRegrouped != 0 {
		regroupedFields(c, f)
	}
	if !c.reading {
		return
	}

	f.Captioned = same&isCaptioned != 0
	c.Check(!f.Captioned || command.Op == dems.RemoveEvent, "a caption of no removal")

	isCanonical := same < factFlagsEnd &&
		putBack(&f.Result.Booking, command.Event, same&sameBooking != 0) &&
		putBack(&f.Result.Old, command.OldEvent, same&sameOld != 0) &&
		putBack(&f.Result.Customer, command.Customer, same&sameCustomer != 0)
	c.Check(isCanonical, "a result that repeats its command")
	c.Check(rest.Sequence == 0 && rest.Released == nil && rest.Order == nil && !rest.Replayed, "a result that no fact has")
}

func beforeFields(c *Codec, f *Fact) {
	if c.reading {
		f.Before = new(dems.Details)
	}

	DetailsFields(c, f.Before)
	List(c, &f.Holders, dems.MaxCapacity, 6, (*Codec).User)
	c.Check(f.Command.Op == dems.AddEvent && *f.Before == f.Before.Appointment(), "former values that no change has")
}

func regroupedFields(c *Codec, f *Fact) {
	List(c, &f.Regrouped, dems.MaxPlaces, 10, func(c *Codec, r *dems.Regrouped) {
		c.User(&r.Customer)
		partyFields(c, &r.Party)
	})
	c.Check(f.Command.Op == dems.AddEvent && len(f.Regrouped) > 0, "regrouped parties that no change has")
}

// omit clears a value and returns its flag if it repeats another one.
func omit[T comparable](value *T, other T, flag byte) byte {
	var zero T
	if *value != other || other == zero {
		return 0
	}

	*value = zero
	return flag
}

// putBack is the inverse of omit. It reports whether omit gives what was read.
func putBack[T comparable](value *T, other T, isOmitted bool) bool {
	var zero T
	if !isOmitted {
		return *value == zero || *value != other
	}

	wasEmpty := *value == zero
	*value = other
	return wasEmpty && other != zero
}
