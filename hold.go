package dems

import "time"

// Hold reserves seats for a customer until they are booked or released, or until the hold expires.
type Hold struct {
	Customer UserID    `json:"customer"`
	Event    EventKey  `json:"event"`
	Expires  time.Time `json:"expires"`        // in UTC with millisecond precision; the hold never expires earlier
	Offer    bool      `json:"offer,omitzero"` // the hold is a waiting-list offer
	Party
}

// MaxOfferExtension is how much longer than planned an offer can last because its email can't be sent.
const MaxOfferExtension = 72 * time.Hour

// Wait is a customer's entry on an event's waiting list.
type Wait struct {
	Customer UserID   `json:"customer"`
	Event    EventKey `json:"event"`
	Position uint32   `json:"position"` // 1 is next in line
	Party
}

// EventCaption is the caption of one event.
type EventCaption struct {
	Event EventKey `json:"event"`
	Caption
}

// SeatEffect is a side effect of a change on a hold or waiting-list entry that the command didn't refer to.
type SeatEffect struct {
	Customer UserID   `json:"customer"`
	Event    EventKey `json:"event"`
	// Outcome is Booked or Held if the customer got seats from the waiting list, Released if a hold was released, and
	// Left if the customer was removed from the waiting list without getting a seat.
	Outcome Outcome   `json:"outcome"`
	Reason  Reason    `json:"reason"`
	Expires time.Time `json:"expires,omitzero"` // when the offer expires, if Outcome is Held
	Party
}

// Reason says why a SeatEffect happened.
type Reason uint8

// The reasons. Their numbers are stored in results and the history, so append new ones and never renumber them.
const (
	ReasonWaitlist     Reason = iota + 1 // the customer was first in line for a free seat
	ReasonExpired                        // the hold expired
	ReasonMonthlyLimit                   // the customer had reached the monthly limit when their turn came
	ReasonSalesClosed                    // the waiting list was cleared because sales closed
	ReasonEventRemoved
	ReasonOrder           // an order took over the hold, or replaced the waiting-list entry
	ReasonTooManySeats    // the party exceeded the event's seatsPerCustomer when its turn came
	ReasonUnknownCategory // the event's categories changed, so the party can never be seated
	reasonCount
)

var reasonNames = [reasonCount]string{
	"", "waitlist", "expired", "monthly_limit", "sales_closed", "event_removed", "order", "too_many_seats",
	"unknown_category",
}

// Valid reports whether the reason exists.
func (r Reason) Valid() bool { return r > 0 && r < reasonCount }

// String returns the reason as clients see it.
func (r Reason) String() string { return NameOf(reasonNames[:], r) }

// MarshalText returns the text of String.
func (r Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (r *Reason) UnmarshalText(text []byte) error {
	parse := func(name string) (Reason, bool) { return Named[Reason](reasonNames[:], name) }
	return unmarshal(r, text, parse, newError(MalformedRequest, "There is no reason with that name."))
}

// HoldBody is the JSON form of a hold.
type HoldBody struct {
	Customer UserID    `json:"customerID"`
	ID       EventID   `json:"eventID"`
	Type     EventType `json:"eventType"`
	Expires  time.Time `json:"expires,omitzero"`
	Offer    bool      `json:"offer,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // set if Type is OwnType
	Party
	Caption // getBookingSchedule
}

// Key returns the event's type and ID.
func (h HoldBody) Key() EventKey { return EventKey{Type: h.Type, TypeName: h.TypeName, ID: h.ID} }

// Body converts the hold to the form that clients receive.
func (h *Hold) Body() HoldBody {
	return HoldBody{
		Customer: h.Customer, ID: h.Event.ID, Type: h.Event.Type, TypeName: h.Event.TypeName, Expires: h.Expires,
		Offer: h.Offer, Party: h.Party,
	}
}

// WaitBody is the JSON form of a waiting-list entry.
type WaitBody struct {
	Customer UserID    `json:"customerID"`
	ID       EventID   `json:"eventID,omitzero"` // like Type, set by all operations except listWaitlist
	Type     EventType `json:"eventType,omitzero"`
	Position uint32    `json:"position,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // set if Type is OwnType
	Party
	Caption // getBookingSchedule
}

// Key returns the event's type and ID.
func (w WaitBody) Key() EventKey { return EventKey{Type: w.Type, TypeName: w.TypeName, ID: w.ID} }

// Body converts the waiting-list entry to the form that clients receive.
func (w *Wait) Body() WaitBody {
	return WaitBody{
		Customer: w.Customer, ID: w.Event.ID, Type: w.Event.Type, TypeName: w.Event.TypeName, Position: w.Position,
		Party: w.Party,
	}
}

// EffectBody is the JSON form of a SeatEffect.
type EffectBody struct {
	Customer UserID    `json:"customerID"`
	ID       EventID   `json:"eventID"`
	Type     EventType `json:"eventType"`
	Outcome  Outcome   `json:"outcome"`
	Reason   Reason    `json:"reason"`
	Expires  time.Time `json:"expires,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // set if Type is OwnType
	Party
}

// Key returns the event's type and ID.
func (e EffectBody) Key() EventKey { return EventKey{Type: e.Type, TypeName: e.TypeName, ID: e.ID} }

// Body converts the effect to the form that clients receive.
func (e *SeatEffect) Body() EffectBody {
	return EffectBody{
		Customer: e.Customer, ID: e.Event.ID, Type: e.Event.Type, TypeName: e.Event.TypeName, Outcome: e.Outcome,
		Reason: e.Reason, Expires: e.Expires, Party: e.Party,
	}
}
