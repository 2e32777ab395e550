package dems

import "time"

// ExportKind says what a line of an export describes.
type ExportKind string

// The kinds of line.
const (
	ExportEvent   ExportKind = "event"
	ExportBooking ExportKind = "booking"
	ExportHold    ExportKind = "hold"
	ExportWait    ExportKind = "wait"
	ExportType    ExportKind = "type"
	ExportPlan    ExportKind = "plan"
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
	case ExportType:
		return AddType
	case ExportPlan:
		return PutPlan
	}
	return 0
}

// ExportLine is a type, a plan, an event, a booking, a hold or a wait in an export. The types that managers have
// added or labelled come first, and then the plans. Each event comes before its bookings, holds and waits, and
// these come in their order.
type ExportLine struct {
	Kind     ExportKind
	Event    EventView // the other kinds have only its Key, and types a Key without an ID
	Customer UserID    // all but events and types
	Expires  time.Time // holds
	Offer    bool      // holds: it came from the waiting list
	Position uint32    // waits: 1 is next
	Label    string    // types

	// Party has the seats, the category and the order of a booking, a hold or a wait. A customer has a line
	// for each order and category. Bookings are in the order of their oldest tickets.
	Party
	Tickets *[]Ticket // bookings, from level 3 on: Number, CheckedIn, Outside, Place and TicketType

	Revision uint64 // bookings and holds in an order, from level 4 on: that of the order
	Plan     *Plan  // plans, which have nothing else
}

// AppendJSON appends the line as an export has it, without a line break.
func (l *ExportLine) AppendJSON(dst []byte) []byte {
	dst = append(append(append(dst, `{"kind":"`...), l.Kind...), '"')
	dst = appendWordMember(dst, "op", l.Kind.Op().String())
	if l.Kind == ExportPlan {
		command := Command{Plan: l.Plan}
		return append(command.AppendMembers(dst, planParameters), '}')
	}
	if l.Kind == ExportType {
		dst = appendWordMember(dst, "eventType", l.Event.Key.TypeString())
		return append(appendTextMember(dst, "label", l.Label), '}')
	}

	if l.Kind != ExportEvent {
		dst = append(l.Customer.AppendText(append(dst, `,"customerID":"`...)), '"')
	}
	dst = appendEventMembers(dst, l.Event.Key)
	dst = l.Party.appendMembers(dst)
	dst = appendRevision(dst, l.Revision)

	switch l.Kind {
	case ExportEvent:
		dst = l.Event.appendExported(dst)
	case ExportBooking:
		if l.Tickets != nil {
			dst = appendTickets(dst, *l.Tickets)
		}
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
	dst = appendIf(dst, e.CapacityFollows, `,"capacityFollows":true`)
	if e.Details != nil {
		command := Command{Patch: NewPatch(*e.Details)}
		dst = command.AppendMembers(dst, allDetails)
	}

	dst = appendNumberMember(dst, "booked", uint64(e.Booked))
	dst = appendNumberMember(dst, "held", uint64(e.Held))
	dst = appendNumberMember(dst, "waiting", uint64(e.Waiting))
	if e.CheckedIn != 0 {
		dst = appendNumberMember(dst, "checkedIn", uint64(e.CheckedIn))
	}
	if e.Outside != 0 {
		dst = appendNumberMember(dst, "outside", uint64(e.Outside))
	}
	return appendNumberMember(dst, "revision", e.Revision)
}

// MarshalJSON returns the line as an export has it. ParseExportLine of package client is the inverse.
func (l ExportLine) MarshalJSON() ([]byte, error) { return l.AppendJSON(nil), nil }
