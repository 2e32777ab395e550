package dems

import "time"

// Hold keeps a seat for a customer until it is booked or released, or until it expires.
type Hold struct {
	Customer UserID    `json:"customer"`
	Event    EventKey  `json:"event"`
	Expires  time.Time `json:"expires"`        // UTC, to the millisecond; the hold never ends earlier by itself
	Offer    bool      `json:"offer,omitzero"` // it came from the waiting list
	Party
}

// Wait is a customer's place on the waiting list of an event.
type Wait struct {
	Customer UserID   `json:"customer"`
	Event    EventKey `json:"event"`
	Position uint32   `json:"position"` // 1 is next
	Party
}

// EventCaption is the caption of one event.
type EventCaption struct {
	Event EventKey `json:"event"`
	Caption
}

// SeatEffect is what a change did to a hold or a wait that its command does not name.
type SeatEffect struct {
	Customer UserID   `json:"customer"`
	Event    EventKey `json:"event"`
	// Outcome is Booked or Held if the customer was served from the waiting list, Released if a hold
	// has ended, and Left if a wait has ended without a seat.
	Outcome Outcome   `json:"outcome"`
	Reason  Reason    `json:"reason"`
	Expires time.Time `json:"expires,omitzero"` // of the offer, if the outcome is Held
	Party
}

// Reason says why a SeatEffect happened.
type Reason uint8

// The reasons. Their numbers are part of the format of results and history: append, never renumber.
const (
	ReasonWaitlist     Reason = iota + 1 // the customer was first in line for a free seat
	ReasonExpired                        // the hold's time was over
	ReasonMonthlyLimit                   // the monthly limit barred the customer when its turn came
	ReasonSalesClosed                    // the waiting list ended with the sales window
	ReasonEventRemoved
	ReasonOrder           // an order has taken the hold over, or has ended the wait
	ReasonTooManySeats    // the event's seatsPerCustomer barred the party when its turn came
	ReasonUnknownCategory // the event's categories have changed, so the party can never fit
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

// HoldBody is a hold in JSON.
type HoldBody struct {
	Customer UserID    `json:"customerID"`
	ID       EventID   `json:"eventID"`
	Type     EventType `json:"eventType"`
	Expires  time.Time `json:"expires,omitzero"`
	Offer    bool      `json:"offer,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // if Type is OwnType
	Party
	Caption // getBookingSchedule
}

// Key returns what identifies the event.
func (h HoldBody) Key() EventKey { return EventKey{Type: h.Type, TypeName: h.TypeName, ID: h.ID} }

// Body returns the hold as clients see it.
func (h *Hold) Body() HoldBody {
	return HoldBody{
		Customer: h.Customer, ID: h.Event.ID, Type: h.Event.Type, TypeName: h.Event.TypeName, Expires: h.Expires,
		Offer: h.Offer, Party: h.Party,
	}
}

// WaitBody is a place on a waiting list in JSON.
type WaitBody struct {
	Customer UserID    `json:"customerID"`
	ID       EventID   `json:"eventID,omitzero"` // all but listWaitlist, as is Type
	Type     EventType `json:"eventType,omitzero"`
	Position uint32    `json:"position,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // if Type is OwnType
	Party
	Caption // getBookingSchedule
}

// Key returns what identifies the event.
func (w WaitBody) Key() EventKey { return EventKey{Type: w.Type, TypeName: w.TypeName, ID: w.ID} }

// Body returns the wait as clients see it.
func (w *Wait) Body() WaitBody {
	return WaitBody{
		Customer: w.Customer, ID: w.Event.ID, Type: w.Event.Type, TypeName: w.Event.TypeName, Position: w.Position,
		Party: w.Party,
	}
}

// EffectBody is a SeatEffect in JSON.
type EffectBody struct {
	Customer UserID    `json:"customerID"`
	ID       EventID   `json:"eventID"`
	Type     EventType `json:"eventType"`
	Outcome  Outcome   `json:"outcome"`
	Reason   Reason    `json:"reason"`
	Expires  time.Time `json:"expires,omitzero"`
	TypeName string    `json:"typeName,omitzero"` // if Type is OwnType
	Party
}

// Key returns what identifies the event.
func (e EffectBody) Key() EventKey { return EventKey{Type: e.Type, TypeName: e.TypeName, ID: e.ID} }

// Body returns the effect as clients see it.
func (e *SeatEffect) Body() EffectBody {
	return EffectBody{
		Customer: e.Customer, ID: e.Event.ID, Type: e.Event.Type, TypeName: e.Event.TypeName, Outcome: e.Outcome,
		Reason: e.Reason, Expires: e.Expires, Party: e.Party,
	}
}
