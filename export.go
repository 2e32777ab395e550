package dems

import (
	"encoding/json"
	"time"
)

// ExportKind says what a line of an export describes.
type ExportKind string

// The kinds of line.
const (
	ExportEvent   ExportKind = "event"
	ExportBooking ExportKind = "booking"
	ExportHold    ExportKind = "hold"
	ExportWait    ExportKind = "wait"
)

// Op returns the operation that makes what the line describes, or 0 for an unknown kind.
func (k ExportKind) Op() Op {
	switch k {
	case ExportEvent:
		return AddEvent
	case ExportBooking:
		return BookEvent
	case ExportHold:
		return HoldSeat
	case ExportWait:
		return JoinWaitlist
	}
	return 0
}

// ExportLine is an event, a booking, a hold or a wait in an export. Each event comes before its
// bookings, holds and waits, and these come in their order.
type ExportLine struct {
	Kind     ExportKind
	Event    EventView // the other kinds have only its Key
	Customer UserID    // all but events
	Expires  time.Time // holds
	Offer    bool      // holds: it came from the waiting list
	Position uint32    // waits: 1 is next
}

// AppendJSON appends the line as an export has it, without a line break.
func (l *ExportLine) AppendJSON(dst []byte) []byte {
	dst = append(append(append(dst, `{"kind":"`...), l.Kind...), '"')
	dst = appendWordMember(dst, "op", l.Kind.Op().String())
	if l.Kind != ExportEvent {
		dst = append(l.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	}
	dst = appendEventMembers(dst, l.Event.Key)

	switch l.Kind {
	case ExportEvent:
		dst = l.Event.appendExported(dst)
	case ExportHold:
		dst = appendInstantMember(dst, "expires", l.Expires)
		if l.Offer {
			dst = append(dst, `,"offer":true`...)
		}
	case ExportWait:
		dst = appendNumberMember(dst, "position", uint64(l.Position))
	}
	return append(dst, '}')
}

func (e *EventView) appendExported(dst []byte) []byte {
	dst = appendNumberMember(dst, "capacity", uint64(e.Capacity))
	if e.Details != nil {
		command := Command{Patch: NewPatch(*e.Details)}
		dst = command.AppendMembers(dst, DetailParameters)
	}

	dst = appendNumberMember(dst, "booked", uint64(e.Booked))
	dst = appendNumberMember(dst, "held", uint64(e.Held))
	dst = appendNumberMember(dst, "waiting", uint64(e.Waiting))
	return appendNumberMember(dst, "revision", e.Revision)
}

// MarshalJSON returns the line as an export has it.
func (l ExportLine) MarshalJSON() ([]byte, error) { return l.AppendJSON(nil), nil }

// UnmarshalJSON is the inverse of MarshalJSON. It ignores members that it does not know.
func (l *ExportLine) UnmarshalJSON(data []byte) error {
	var body struct {
		EventBody
		Kind     ExportKind `json:"kind"`
		Customer UserID     `json:"customerID"`
		Expires  time.Time  `json:"expires"`
		Offer    bool       `json:"offer"`
		Position uint32     `json:"position"`
	}
	if err := json.Unmarshal(data, &body); err != nil {
		return err
	}

	*l = ExportLine{
		Kind: body.Kind, Customer: body.Customer, Expires: body.Expires, Offer: body.Offer, Position: body.Position,
		Event: EventView{
			Key: body.Key(), Capacity: body.Capacity, Booked: body.Booked, Held: body.Held, Waiting: body.Waiting,
			Revision: body.Revision,
		},
	}
	if body.Details != (Details{}) {
		l.Event.Details = new(body.Details)
	}
	return nil
}
