package cluster

import (
	"fmt"
	"iter"
	"math"
	"slices"

	"dems"
)

// timedChanges lists the kinds of timed change, which are caused by the passage of time instead of a request. A fact
// stores its kind as an index into this array, so add new kinds only at the end.
var timedChanges = [...]dems.Timed{"", dems.ExpireHold, dems.CloseSales, expireOrder, dems.OpenSales, dems.ExtendOffer}

// expireOrder exists only in the encoding, where it stands for an ExpireHold that has Orders.
const expireOrder dems.Timed = "expireOrder"

// Fact is one record of the history. It is either a write request, whether it succeeded or was rejected, or a timed
// change such as the expiry of a hold. A retry that only returns the stored result has no fact.
//
// A fact contains no messages, so rewording a message changes no digest. Its encoding omits Command.Code and
// Result.Order, which keeps ticket codes out of the history.
type Fact struct {
	ID    dems.Position // ID.Place numbers the entry's timed changes and then its commands, from 0
	Timed dems.Timed    // "" for a request
	// Command is the request. For a timed change, only Time, Event and, for ExpireHold and ExtendOffer, Customer are set.
	Command dems.Command
	// Result is the result of the request. For a timed change, only Sequence is set, and Holds for ExtendOffer.
	Result dems.Result
	// Effects lists the side effects on holds and waiting-list entries, in order. It includes those in Result.Released
	// and, for ExpireHold, the hold that expired.
	Effects []dems.SeatEffect
	// Before is set if addEvent changed an event's dates, times or venue, and has their previous values. Holders then
	// lists the customers who have seats at the event, and Waitlist those who wait for it, from feature level 11 on.
	Before   *dems.Details
	Holders  []dems.UserID
	Waitlist []dems.UserID
	// Orders has the new state of the orders that changed, and Dropped lists the seats that were removed from them.
	Orders  []dems.Order
	Dropped []dems.Item
	// Regrouped lists the parties (a customer's seats at one event) whose seats were separated or brought together by a
	// new seating plan.
	Regrouped []dems.Regrouped
	// Captioned is set on the removal of an event, from feature level 3 on. It makes the change feed include the
	// event's title and date.
	Captioned bool
	// FormerTickets is the number of tickets that an order had before putOrder, from feature level 10 on.
	FormerTickets uint32
}

// Op returns the name of the operation or of the timed change.
func (f *Fact) Op() string {
	if f.Timed != "" {
		return string(f.Timed)
	}
	return f.Command.Op.String()
}

// Facts iterates over the encoded facts in data, such as those of a segment or of one log entry. It reuses one Fact for
// all of them, so the caller must copy a fact to keep it; a shallow copy is enough. The iteration ends after the first
// error.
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

// AppendFact appends the encoding of f to dst. A segment of the history is a plain concatenation of such encodings.
func AppendFact(dst []byte, f *Fact) []byte { return Append(dst, f, FactFields) }

// minEffectBytes is the smallest encoding of an effect: customer, event, outcome and reason.
const minEffectBytes = 16

// FactFields encodes or decodes a fact. Each fact can be decoded without those before it.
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
			f.Result.Released = releasedByRemoval(f.Effects)
		}
	}
}

// timedKindFields encodes or decodes f.Timed as an index into timedChanges, and returns the element at that index.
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

// factCommandFields is like CommandFields, but omits the ticket code.
func factCommandFields(c *Codec, command *dems.Command) {
	if command.Code != (dems.TicketCode{}) {
		command = new(*command)
		command.Code = dems.TicketCode{}
	}

	CommandFields(c, command)
	c.Check(command.Code == dems.TicketCode{}, "a code in the history")
}

// factOrderFields encodes or decodes f.Orders and f.Dropped.
func factOrderFields(c *Codec, f *Fact) {
	List(c, &f.Orders, dems.MaxPlaces, minOrderBytes, OrderFields)
	List(c, &f.Dropped, dems.MaxSeats, minItemBytes, itemFields)
	c.Check(len(f.Orders) > 0, "a fact without its orders")
}

// releasedByRemoval reconstructs Result.Released from the effects of removing an event. It returns the leading effects,
// which release a hold or a waiting-list entry because the event is gone. Any later effects concern other events: a
// held order that is released also frees its seats there, and those go to waiting customers.
func releasedByRemoval(effects []dems.SeatEffect) []dems.SeatEffect {
	end := slices.IndexFunc(effects, func(e dems.SeatEffect) bool { return e.Reason != dems.ReasonEventRemoved })
	switch {
	case end < 0:
		return effects
	case end == 0:
		return nil
	}
	return effects[:end:end]
}

// timedFields encodes or decodes the fields of f.Command and f.Result that a timed change uses.
func timedFields(c *Codec, f *Fact) {
	c.Time(&f.Command.Time)
	c.Event(&f.Command.Event)
	c.Check(f.Command.Event.Valid(), "a timed change of no event")

	if f.Timed == dems.ExpireHold || f.Timed == dems.ExtendOffer {
		c.User(&f.Command.Customer)
		c.Check(f.Command.Customer.Valid(), "a hold of nobody")
	}
	if f.Timed == dems.ExtendOffer {
		List(c, &f.Result.Holds, 1, minUserBytes, HoldFields)
		c.Check(len(f.Result.Holds) == 1, "an extension without its offer")
	}
}

// The flags that precede the result in an encoded fact.
const (
	// Each of the first three means that a field of the result equals the corresponding field of the command, and is
	// omitted.
	sameBooking byte = 1 << iota
	sameOld
	sameCustomer
	hasBefore        // Before and Holders follow the result
	isCaptioned      // the value of Captioned
	hasOrders        // Orders and Dropped follow
	hasRegrouped     // Regrouped follows
	hasFormerTickets // FormerTickets follows
)

// factResultFields encodes or decodes the flags of a fact, its result, and the optional fields that the flags announce.
// It omits the parts of the result that can be derived from the rest of the fact, and also Result.Order.
func factResultFields(c *Codec, f *Fact) {
	command, rest := &f.Command, &f.Result

	var flags byte
	if !c.reading {
		written := f.Result
		written.Sequence = 0
		written.Released = nil
		written.Order = nil
		flags = omit(&written.Booking, command.Event, sameBooking) | omit(&written.Old, command.OldEvent, sameOld) |
			omit(&written.Customer, command.Customer, sameCustomer)
		rest = &written
	}
	if f.Before != nil {
		flags |= hasBefore
	}
	if f.Captioned {
		flags |= isCaptioned
	}
	if len(f.Orders) > 0 {
		flags |= hasOrders
	}
	if len(f.Regrouped) > 0 {
		flags |= hasRegrouped
	}
	if f.FormerTickets > 0 {
		flags |= hasFormerTickets
	}
	Byte(c, &flags)
	ResultFields(c, rest)
	if flags&hasBefore != 0 {
		beforeFields(c, f)
	}
	if flags&hasOrders != 0 {
		factOrderFields(c, f)
	}
	if flags&hasRegrouped != 0 {
		regroupedFields(c, f)
	}
	if flags&hasFormerTickets != 0 {
		Integer(c, &f.FormerTickets, dems.MaxCapacity)
		c.Check(command.Op == dems.PutOrder && f.FormerTickets > 0, "former tickets of no order")
	}
	if !c.reading {
		return
	}

	f.Captioned = flags&isCaptioned != 0
	c.Check(!f.Captioned || command.Op == dems.RemoveEvent, "a caption of no removal")

	isCanonical := putBack(&f.Result.Booking, command.Event, flags&sameBooking != 0) &&
		putBack(&f.Result.Old, command.OldEvent, flags&sameOld != 0) &&
		putBack(&f.Result.Customer, command.Customer, flags&sameCustomer != 0)
	c.Check(isCanonical, "a result that repeats its command")
	c.Check(rest.Sequence == 0 && rest.Released == nil && rest.Order == nil && !rest.Replayed, "a result that no fact has")
}

// factWaitlistTag is the tag of Fact.Waitlist.
const factWaitlistTag Tag = 1

// beforeFields encodes or decodes f.Before, f.Waitlist and f.Holders.
func beforeFields(c *Codec, f *Fact) {
	if c.reading {
		f.Before = new(dems.Details)
	}

	DetailsFields(c, f.Before)
	list := c.Tagged()
	if list.Field(factWaitlistTag, len(f.Waitlist) > 0) {
		List(c, &f.Waitlist, dems.MaxWaiting, minUserBytes, (*Codec).User)
		c.Check(len(f.Waitlist) > 0, "an empty waiting list")
	}
	list.End()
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

// omit clears *value and returns flag if *value equals other and is not zero. Otherwise it returns 0.
func omit[T comparable](value *T, other T, flag byte) byte {
	var zero T
	if *value != other || other == zero {
		return 0
	}

	*value = zero
	return flag
}

// putBack is the inverse of omit: if isOmitted, it sets *value to other. It reports whether omit could have produced
// the decoded *value and isOmitted, so that a reader can reject every other encoding.
func putBack[T comparable](value *T, other T, isOmitted bool) bool {
	var zero T
	if !isOmitted {
		return *value == zero || *value != other
	}

	wasEmpty := *value == zero
	*value = other
	return wasEmpty && other != zero
}
