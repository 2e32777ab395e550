package cluster

import (
	"math"
	"slices"

	"dems"
)

// AppendResults appends the encoding of results to dst: their number, and then each result.
func AppendResults(dst []byte, results []dems.Result) []byte {
	return Append(dst, &results, resultsFields)
}

// DecodeResults decodes the output of AppendResults or AppendExecuted. The results share no memory with data.
func DecodeResults(data []byte) ([]dems.Result, error) {
	results, _, err := DecodeExecuted(data)
	return results, err
}

// AppendExecuted appends the encoding of a batch's results to dst, followed by entry, the DigestOf the log entry that
// was executed. The front end compares that digest with its own, and thus notices if its batch was altered on the way.
func AppendExecuted(dst []byte, results []dems.Result, entry Digest) []byte {
	return append(AppendResults(dst, results), entry[:]...)
}

// DecodeExecuted is the inverse of AppendExecuted. entry is zero if data has no digest, which means that no batch was
// executed.
func DecodeExecuted(data []byte) (results []dems.Result, entry Digest, err error) {
	results, err = Decode(data, "results", func(c *Codec, results *[]dems.Result) {
		resultsFields(c, results)
		if len(c.Data()) >= len(entry) {
			c.Fixed(entry[:])
			c.Check(entry != Digest{}, "an empty digest")
		}
	})
	return results, entry, err
}

func resultsFields(c *Codec, results *[]dems.Result) {
	List(c, results, MaxStreamCommands, minResultBytes, ResultFields)
}

// AppendResult appends the encoding of r to dst.
func AppendResult(dst []byte, r *dems.Result) []byte { return Append(dst, r, ResultFields) }

// DecodeResult is the inverse of AppendResult.
func DecodeResult(data []byte) (dems.Result, error) { return Decode(data, "result", ResultFields) }

// The flags of an encoded result. Those without a comment are named after a field of dems.Result. hasReplayed, hasNew
// and hasAgain are the values of boolean fields, and the others say which optional fields follow. A flag that applies
// to list elements is set if any element needs it, and then applies to all of them.
const (
	hasReplayed = 1 << iota
	hasEvent
	hasBooking
	hasOld
	hasCustomer
	hasAffected
	hasEvents
	hasBookings
	hasSeats
	hasExtendedViews // event views include the fields of level 2; see isExtendedView
	hasHolds
	hasWaits
	hasReleased
	hasCaptions
	hasLabel
	hasParty
	hasOrder
	hasNew
	hasTickets
	hasItem
	hasTicketingViews   // event views include the fields of level 3; see hasTicketing
	hasDetailedSeats    // seats include the fields of level 3; see isDetailedSeat
	hasSeatingViews     // event views include the fields of level 4; see hasSeating
	hasPlacedSeats      // seats include the fields of level 4; see isPlacedSeat
	hasDetailedAffected // affected bookings include the fields of level 4; see isDetailedAffected
	hasAgain
	hasCount
	hasPlans
	hasMap
	hasFormerPlaces // the result and its affected bookings include FormerPlaces
	hasUsed         // affected bookings include Used
	hasArchived
	hasListVersion // Version follows
)

// flagsOf returns the flags for r. The conditions are in the order of the constants above.
func flagsOf(r *dems.Result) (flags uint64) {
	for i, there := range [...]bool{
		r.Replayed, isViewSet(&r.Event), isKeySet(&r.Booking), isKeySet(&r.Old),
		r.Customer != dems.UserID{}, len(r.Affected) > 0, len(r.Events) > 0, len(r.Bookings) > 0,
		len(r.Seats) > 0, anyView(r, isExtendedView), len(r.Holds) > 0, len(r.Waits) > 0, len(r.Released) > 0,
		len(r.Captions) > 0, r.Label != "", r.Party != dems.Party{}, r.Order != nil, r.New, len(r.Tickets) > 0,
		r.Item != nil, anyView(r, hasTicketing), slices.ContainsFunc(r.Seats, isDetailedSeat),
		anyView(r, hasSeating), slices.ContainsFunc(r.Seats, isPlacedSeat), slices.ContainsFunc(r.Affected, isDetailedAffected),
		r.Again, r.Count != 0, len(r.Plans) > 0, r.Map != nil, hasMovedTickets(r),
		slices.ContainsFunc(r.Affected, hasUsedCount), r.Archived != nil, r.Version != 0,
	} {
		if there {
			flags |= 1 << i
		}
	}
	return flags
}

// isKeySet and isViewSet report whether their argument is not zero. They are called for every result, and are faster
// than comparing the whole struct with ==.
func isKeySet(k *dems.EventKey) bool {
	return k.Type != 0 || k.TypeName != "" || k.ID != dems.EventID{}
}

func isViewSet(e *dems.EventView) bool {
	return isKeySet(&e.Key) || e.Capacity != 0 || e.Booked != 0 || isExtendedView(e) || hasTicketing(e)
}

// anyView reports whether has is true for r.Event or any of r.Events.
func anyView(r *dems.Result, has func(*dems.EventView) bool) bool {
	for i := range r.Events {
		if has(&r.Events[i]) {
			return true
		}
	}
	return has(&r.Event)
}

// ResultFields encodes or decodes a result: the fields that all results have, and then the optional fields that are not
// empty.
func ResultFields(c *Codec, r *dems.Result) {
	var flags uint64
	if !c.reading {
		flags = flagsOf(r)
	}

	Byte(c, &r.Code)
	Byte(c, &r.Outcome)
	c.Check(r.Code.Valid() && r.Outcome.Valid(), "unknown code or outcome")
	c.Uint(&flags)
	c.Uint(&r.Sequence)
	c.Type(&r.Type, &r.TypeName)
	c.Check(r.Type == 0 || dems.EventKey{Type: r.Type, TypeName: r.TypeName}.ValidType(), "unknown event type")

	flaggedFields(c, r, flags)
	if c.reading {
		r.Replayed = flags&hasReplayed != 0
		r.New = flags&hasNew != 0
		r.Again = flags&hasAgain != 0
		c.Check(flags == flagsOf(r), "an empty field or an empty list")
	}
}

// flaggedFields encodes or decodes the optional fields of r that flags announces. Their order is part of the stored
// format, so add new fields only at the end.
func flaggedFields(c *Codec, r *dems.Result, flags uint64) {
	if flags&hasEvent != 0 {
		viewFields(c, &r.Event, flags)
	}
	if flags&hasBooking != 0 {
		c.Event(&r.Booking)
	}
	if flags&hasOld != 0 {
		c.Event(&r.Old)
	}
	if flags&hasCustomer != 0 {
		c.User(&r.Customer)
	}
	if flags&hasAffected != 0 {
		List(c, &r.Affected, math.MaxInt32, 7, affectedFields)
	}
	if flags&hasEvents != 0 {
		List(c, &r.Events, math.MaxInt32, 10, func(c *Codec, e *dems.EventView) { viewFields(c, e, flags) })
	}
	if flags&hasBookings != 0 {
		List(c, &r.Bookings, math.MaxInt32, 8, (*Codec).Event)
	}
	if flags&hasDetailedSeats != 0 {
		List(c, &r.Seats, dems.MaxPage, 11, detailedSeatFields)
	} else if flags&hasSeats != 0 {
		List(c, &r.Seats, dems.MaxPage, 7, seatFields)
	}
	if flags&hasHolds != 0 {
		List(c, &r.Holds, math.MaxInt32, 16, HoldFields)
	}
	if flags&hasWaits != 0 {
		List(c, &r.Waits, math.MaxInt32, 15, WaitFields)
	}
	if flags&hasReleased != 0 {
		List(c, &r.Released, math.MaxInt32, 16, SeatEffectFields)
	}
	if flags&hasCaptions != 0 {
		List(c, &r.Captions, math.MaxInt32, 12, captionFields)
	}
	if flags&(hasSeats|hasWaits) != 0 {
		c.Uint(&r.Next)
	}
	if flags&hasLabel != 0 {
		labelFields(c, &r.Label)
	}
	if flags&hasParty != 0 {
		partyFields(c, &r.Party)
	}
	if flags&hasOrder != 0 {
		OrderFields(c, pointee(c, &r.Order))
	}
	if flags&hasTickets != 0 {
		List(c, &r.Tickets, math.MaxInt32, minTicketBytes, ticketFields)
	}
	if flags&hasItem != 0 {
		Integer(c, pointee(c, &r.Item), dems.MaxOrderItems-1)
	}
	if flags&hasPlacedSeats != 0 {
		for i := range r.Seats {
			placeFields(c, &r.Seats[i].Place)
			c.Flag(&r.Seats[i].Outside)
		}
	}
	if flags&hasDetailedAffected != 0 {
		for i := range r.Affected {
			detailedAffectedFields(c, &r.Affected[i])
		}
	}
	if flags&hasCount != 0 {
		Integer(c, &r.Count, dems.MaxCapacity)
	}
	if flags&hasPlans != 0 {
		List(c, &r.Plans, dems.MaxPlans, minPlanBytes, PlanFields)
	}
	if flags&hasMap != 0 {
		planIDFields(c, &pointee(c, &r.Map).Plan)
		Text(c, &r.Map.State, dems.MaxPlaces)
	}
	if flags&hasFormerPlaces != 0 {
		placeListFields(c, &r.FormerPlaces)
		for i := range r.Affected {
			placeListFields(c, &r.Affected[i].FormerPlaces)
		}
	}
	if flags&hasUsed != 0 {
		for i := range r.Affected {
			optionalIntegerFields(c, &r.Affected[i].Used, dems.MaxSeats)
		}
	}
	if flags&hasArchived != 0 {
		archivedFields(c, pointee(c, &r.Archived))
	}
	if flags&hasListVersion != 0 {
		c.Uint(&r.Version)
	}
}

// hasUsedCount reports whether a includes the number of its tickets that have been used.
func hasUsedCount(a dems.Affected) bool { return a.Used != nil }

func archivedFields(c *Codec, a *dems.Archived) {
	Integer(c, &a.Tickets, dems.MaxCapacity)
	Integer(c, &a.Used, int(a.Tickets))
	List(c, &a.Orders, dems.MaxCapacity, 8, func(c *Codec, o *dems.ShortenedOrder) {
		c.User(&o.Customer)
		orderIDFields(c, &o.ID)
		c.Uint(&o.Revision)
	})
}

// pointee returns the pointer *field. If c is a reader, it first sets *field to a new zero value to decode into.
func pointee[T any](c *Codec, field **T) *T {
	if c.reading {
		*field = new(T)
	}
	return *field
}

func viewFields(c *Codec, e *dems.EventView, flags uint64) {
	c.Event(&e.Key)
	CapacityFields(c, &e.Capacity, &e.CapacityFollows)
	Integer(c, &e.Booked, int(e.Capacity))

	if flags&hasExtendedViews != 0 {
		c.Uint(&e.Revision)
		Integer(c, &e.Held, int(e.Capacity-e.Booked))
		Integer(c, &e.Waiting, dems.MaxWaiting)
		SharedDetailsFields(c, &e.Details)
	}
	if flags&hasTicketingViews != 0 {
		ticketingFields(c, e)
	}
	if flags&hasSeatingViews != 0 {
		Integer(c, &e.Outside, int(e.CheckedIn))
		Integer(c, &e.Withheld, int(e.Capacity-e.Booked-e.Held))
	}
}

func affectedFields(c *Codec, a *dems.Affected) {
	c.User(&a.Customer)
	byteAndPartyFields(c, &a.Outcome, &a.Party)
	c.Check(a.Outcome == dems.Rebooked || a.Outcome == dems.Cancelled, "unknown outcome of a booking")
	if a.Outcome == dems.Rebooked {
		c.Event(&a.Event)
	}
}

func seatFields(c *Codec, s *dems.Seat) {
	markedTypesFields(c, &s.TicketType)
	if markFields(c, splitMark, s.Split) && c.reading {
		s.Split = true
	}
	c.Uint(&s.Number)
	c.User(&s.Customer)
}
