package fsm

import (
	"strconv"

	"dems"
)

// At level 1 the digest of the state covers the sentences of city log records. These are the sentences
// of version 0.1.0, and they never change. Everything else takes its sentences from package dems.

// appendLevel1Text appends the sentence for a mutation and its result.
func appendLevel1Text(dst []byte, command *dems.Command, r *dems.Result) []byte {
	if r.Code != dems.OK {
		return append(dst, level1Advice[r.Code]...)
	}

	switch command.Op {
	case dems.AddEvent:
		dst = append(r.Event.Key.AppendText(dst), ' ')
		dst = append(append(dst, r.Outcome.String()...), " with capacity "...)
		return append(strconv.AppendUint(dst, uint64(r.Event.Capacity), 10), '.')
	case dems.RemoveEvent:
		dst = append(r.Event.Key.AppendText(dst), " removed; "...)
		return append(strconv.AppendInt(dst, int64(len(r.Affected)), 10), " bookings affected."...)
	case dems.BookEvent:
		dst = append(dst, "Booked "...)
	case dems.CancelEvent:
		dst = append(dst, "Cancelled "...)
	case dems.SwapEvent:
		dst = append(r.Old.AppendText(append(dst, "Swapped "...)), " for "...)
	}

	dst = append(r.Booking.AppendText(dst), " for "...)
	return append(r.Customer.AppendText(dst), '.')
}

// level1Advice has the sentence for each error code that a record of level 1 can have.
var level1Advice = [...]string{
	dems.MalformedRequest: "The request could not be read; correct it and send it again.",
	dems.InvalidUserID: "A user ID is a city of this cluster, M or C, and four digits, as in TORC0001; " +
		"where a customer is asked for, C.",
	dems.InvalidEventID: "An event ID is a city of this cluster, M, A or E, and an existing date as " +
		"ddmmyy, as in TORM100519.",
	dems.InvalidEventType:      "An event type is conference, seminar or tradeshow.",
	dems.InvalidCapacity:       "A capacity is a whole number from 1 to 1000000.",
	dems.InvalidIdempotencyKey: "An idempotency key has 1 to 128 visible ASCII characters.",
	dems.ForbiddenRole:         "This operation is for managers; ask one of the event's city.",
	dems.ForbiddenCity: "Managers add and remove events of their own city only; ask a manager of the " +
		"event's city.",
	dems.ForbiddenCustomer: "Customers act for themselves only; ask a manager to act for another customer.",
	dems.EventNotFound: "No event of that type has that ID; list the events of the type to see which " +
		"there are.",
	dems.NotBooked:     "The customer has no such booking; look at the customer's schedule.",
	dems.AlreadyBooked: "The customer has a booking of this event already; nothing needs to be done.",
	dems.EventFull:     "Every seat is taken; choose another event or ask again after a cancellation.",
	dems.MonthlyLimit: "The customer has three bookings outside the home city in that month; cancel " +
		"one or choose another month.",
	dems.CapacityBelowBooked:  "More seats are booked than that; choose a capacity of at least the seats booked.",
	dems.HasBookings:          "The event has bookings; remove it with bookings=rebook or bookings=cancel.",
	dems.AmbiguousEventType:   "The customer has several bookings with that event ID; name the event type.",
	dems.SameEvent:            "The old and the new event are the same; nothing needs to be done.",
	dems.IdempotencyKeyReused: "This key was used for another request; use a new key for a new request.",
}
