package dems

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// Outcome says what a successful operation did.
type Outcome uint8

// The outcomes. Their numbers are part of the format of results: append, never renumber.
const (
	NoOutcome Outcome = iota // reads and refusals
	Created
	Updated
	Removed
	Booked
	Cancelled
	Swapped
	Rebooked // a booking of a removed event
	Held
	Released
	Waiting
	Left // the waiting list
	CheckedIn
	Undone // a check-in
	Replaced
	CheckedOut
	Reseated
	outcomeCount
)

var outcomeNames = [outcomeCount]string{"", "created", "updated", "removed", "booked", "cancelled",
	"swapped", "rebooked", "held", "released", "waiting", "left", "checkedIn", "undone", "replaced", "checkedOut",
	"reseated"}

// Valid reports whether the outcome exists.
func (o Outcome) Valid() bool { return o < outcomeCount }

// String returns the outcome as clients see it.
func (o Outcome) String() string { return NameOf(outcomeNames[:], o) }

// Title returns the outcome as the first word of a sentence.
func (o Outcome) Title() string {
	name := o.String()
	return strings.ToUpper(name[:min(1, len(name))]) + name[min(1, len(name)):]
}

// parseOutcome returns the outcome with that name.
func parseOutcome(name string) (Outcome, bool) { return Named[Outcome](outcomeNames[:], name) }

func (o Outcome) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// EventView is an event as clients see it.
type EventView struct {
	Key      EventKey `json:"key"`
	Capacity uint32   `json:"capacity"`
	Booked   uint32   `json:"booked"`
	Held     uint32   `json:"held,omitzero"`
	Waiting  uint32   `json:"waiting,omitzero"`
	Revision uint64   `json:"revision,omitzero"` // 0 at level 1
	Details  *Details `json:"details,omitzero"`  // nil if none is set

	CheckedIn  uint32      `json:"checkedIn,omitzero"`
	ByCategory *ByCategory `json:"byCategory,omitzero"` // nil if it has no categories

	Outside  uint32 `json:"outside,omitzero"`  // of those that are checked in: checked out since
	Withheld uint32 `json:"withheld,omitzero"` // seats of the capacity that are blocked, or that its plan lacks

	CapacityFollows bool `json:"capacityFollows,omitzero"` // the plan and the categories; else it is stated
}

// Available returns the number of free seats.
func (e EventView) Available() uint32 { return e.Capacity - e.Booked - e.Held - e.Withheld }

// Affected is the outcome for one booking of a removed event: the seats that a customer has in one order
// and category.
type Affected struct {
	Customer UserID   `json:"customer"`
	Outcome  Outcome  `json:"outcome"`        // Rebooked or Cancelled
	Event    EventKey `json:"event,omitzero"` // where it was rebooked to
	// Party has the first ticket and the places in the new event; previews have no ticket. A booking that is
	// cancelled has the places that it had.
	Party

	// The rest needs level 4, from which tickets keep their numbers. Those need not follow each other.
	Tickets  *[]uint64 `json:"tickets,omitzero"`  // oldest first
	Cause    Cause     `json:"cause,omitzero"`    // of a cancellation
	Revision uint64    `json:"revision,omitzero"` // that it gives the order, unless that ends; previews have none

	// FormerPlaces has the place that each ticket had, if one that is rebooked gets another or none. It needs level 5.
	FormerPlaces PlaceList `json:"formerPlaces,omitzero"`

	Used *uint32 `json:"used,omitzero"` // how many of the tickets were checked in; nil below level 7
}

// Archived is what a removal with the policy Archive has forgotten.
type Archived struct {
	Tickets uint32 `json:"tickets"`
	Used    uint32 `json:"used"` // of these, the ones that were checked in
	// Orders are those that go on with their other events: the booked ones in booking order, then the held ones.
	Orders []ShortenedOrder `json:"orders"`
}

// ShortenedOrder is an order that has lost the items of an archived event, and keeps the others.
type ShortenedOrder struct {
	OrderKey
	Revision uint64 `json:"revision,omitzero"` // the new one; previews have none
}

// Cause says why a removal cancels a booking: NoTarget, or the name of the Code with which the last target refused.
type Cause string

// NoTarget means that there is no event to which the booking could move.
const NoTarget Cause = "no_target"

// Seat is one booked or held seat of an event.
type Seat struct {
	Number   uint64 `json:"number"` // counts all bookings that were ever made
	Customer UserID `json:"customer"`

	Category  string    `json:"category,omitzero"`
	OrderID   string    `json:"orderID,omitzero"`
	CheckedIn time.Time `json:"checkedIn,omitzero"`
	Expires   time.Time `json:"expires,omitzero"` // of a held seat, whose Number only orders the list
	Outside   bool      `json:"outside,omitzero"`
	Place     string    `json:"place,omitzero"`
	Split     bool      `json:"split,omitzero"` // the places of its party are not all neighbours; from level 6 on

	TicketType string `json:"ticketType,omitzero"`
}

// Result is the answer to one command. The operation decides which fields are set. A refusal has
// only Code, Sequence and Replayed, and perhaps Item, Tickets, the places at fault or the event's ticket types in
// Party, or the right event in Booking.
type Result struct {
	Code     Code    `json:"code,omitzero"`
	Outcome  Outcome `json:"outcome,omitzero"`
	Replayed bool    `json:"replayed,omitzero"` // stored earlier for the same idempotency key
	// Sequence is the log index that ordered the request; of a replay, the first one; 0 for reads
	// that are not ordered.
	Sequence uint64 `json:"sequence,omitzero"`
	// Event is the event that the operation is about; for removeEvent, as it was before.
	Event EventView `json:"event,omitzero"`
	// Booking is the event of bookEvent, that of cancelEvent and getBooking with its type, and the
	// new one of swapEvent.
	Booking  EventKey    `json:"booking,omitzero"`
	Old      EventKey    `json:"old,omitzero"`      // swapEvent: the event given up
	Customer UserID      `json:"customer,omitzero"` // of the bookings
	Type     EventType   `json:"type,omitzero"`     // listEventAvailability, addType
	Affected []Affected  `json:"affected,omitzero"` // removeEvent and previewRemoval, in booking order
	Events   []EventView `json:"events,omitzero"`
	Bookings []EventKey  `json:"bookings,omitzero"`
	Seats    []Seat      `json:"seats,omitzero"` // listBookings, in booking order
	Next     uint64      `json:"next,omitzero"`  // listBookings, listWaitlist: After of the next page, if there is one
	// Holds has the one hold of holdSeat and releaseHold, or those of a schedule in chronological order.
	Holds []Hold `json:"holds,omitzero"`
	// Waits has the one wait of joinWaitlist and leaveWaitlist, those of a schedule in chronological
	// order, or a page of listWaitlist.
	Waits []Wait `json:"waits,omitzero"`
	// Released has the holds and waits that removeEvent ends, or that previewRemoval would.
	Released []SeatEffect `json:"released,omitzero"`
	// Captions has those events of a schedule that have one, each once. From level 3 on it has those that
	// the bookings of a removed event move to.
	Captions []EventCaption `json:"captions,omitzero"`

	TypeName string `json:"typeName,omitzero"` // if Type is OwnType
	Label    string `json:"label,omitzero"`    // addType: the one that the type has now

	// Party is what bookEvent and swapEvent have booked, and what cancelEvent has cancelled.
	Party Party  `json:"party,omitzero"`
	Order *Order `json:"order,omitzero"` // putOrder, getOrder and cancelOrder: as it is afterwards
	New   bool   `json:"new,omitzero"`   // putOrder: there was no such order
	Item  *int   `json:"item,omitzero"`  // putOrder: the one that was refused, counted from 0
	// Tickets has those of a schedule or of getBooking, with events and codes, each event's together. Or it
	// has the one of an operation on a ticket, also if checkIn finds it checked in already. For replaceTicket it
	// has the new one, and then the number, the customer and the order of the old one. After an exchange of places
	// it has the named ticket, and then the other.
	Tickets []Ticket `json:"tickets,omitzero"`

	Again bool      `json:"again,omitzero"` // checkIn: the ticket had been checked out
	Count uint32    `json:"count,omitzero"` // checkOut of all: how many were inside
	Plans []Plan    `json:"plans,omitzero"` // those that were browsed, or that of putPlan and removePlan without its rows
	Map   *PlaceMap `json:"map,omitzero"`   // BrowsePlaces

	FormerPlaces PlaceList `json:"formerPlaces,omitzero"` // reseatTicket: the one that the ticket has left, if any

	Archived *Archived `json:"archived,omitzero"` // removeEvent and previewRemoval with the policy Archive
	// Version is that of the guest list of listBookings, from level 7 on. It grows with every change of the event or of
	// its seats. A list that is read in the middle of a log entry which changes it has none.
	Version uint64 `json:"version,omitzero"`
}

// Text returns a sentence for people: what happened, or what to do about a refusal. It depends only
// on the command and the result, so all nodes log the same text.
func (r *Result) Text(command *Command) string { return string(r.AppendText(nil, command)) }

// AppendText appends the sentence of Text to dst. It has no characters that JSON escapes.
func (r *Result) AppendText(dst []byte, command *Command) []byte {
	if r.Code != OK {
		return append(dst, command.Advice(r.Code)...)
	}
	if r.Archived != nil {
		return r.appendArchived(dst)
	}

	switch command.Op {
	case AddEvent:
		dst = append(r.Event.Key.AppendText(dst), ' ')
		dst = append(append(dst, r.Outcome.String()...), " with capacity "...)
		return append(strconv.AppendUint(dst, uint64(r.Event.Capacity), 10), '.')
	case RemoveEvent:
		dst = append(r.Event.Key.AppendText(dst), " removed; "...)
		return append(strconv.AppendInt(dst, int64(len(r.Affected)), 10), " bookings affected."...)
	case PreviewRemoval:
		dst = append(r.Event.Key.AppendText(append(dst, "Removing "...)), " would affect "...)
		return append(strconv.AppendInt(dst, int64(len(r.Affected)), 10), " bookings."...)
	case BookEvent, GetBooking:
		return r.appendBooking(append(dst, "Booked "...))
	case CancelEvent:
		return r.appendBooking(append(dst, "Cancelled "...))
	case SwapEvent:
		dst = r.Old.AppendText(append(dst, "Swapped "...))
		return r.appendBooking(append(dst, " for "...))
	case ListEventAvailability:
		return append(strconv.AppendInt(dst, int64(len(r.Events)), 10), " events."...)
	case GetBookingSchedule:
		return append(strconv.AppendInt(dst, int64(len(r.Bookings)), 10), " bookings."...)
	case ListBookings:
		return append(strconv.AppendInt(dst, int64(len(r.Seats)), 10), " bookings."...)
	case GetEvent:
		dst = append(r.Event.Key.AppendText(dst), ": "...)
		dst = append(strconv.AppendUint(dst, uint64(r.Event.Available()), 10), " of "...)
		return append(strconv.AppendUint(dst, uint64(r.Event.Capacity), 10), " seats available."...)
	case HoldSeat:
		return appendSeat(append(dst, "Held "...), command.Event, command.Customer)
	case ReleaseHold:
		return appendSeat(append(dst, "Released "...), command.Event, command.Customer)
	case JoinWaitlist:
		return appendSeat(append(dst, "Joined the waiting list of "...), command.Event, command.Customer)
	case LeaveWaitlist:
		return appendSeat(append(dst, "Left the waiting list of "...), command.Event, command.Customer)
	case ListWaitlist:
		return append(strconv.AppendInt(dst, int64(len(r.Waits)), 10), " waiting."...)
	case CheckIn:
		return r.appendTicket(append(dst, "Checked in ticket "...))
	case UndoCheckIn:
		return r.appendTicket(append(dst, "Undid the check-in of ticket "...))
	case ReplaceTicket:
		dst = strconv.AppendUint(append(dst, "Replaced ticket "...), command.Ticket, 10)
		return r.appendTicket(append(dst, " with ticket "...))
	case CheckOut:
		if command.All {
			return append(strconv.AppendUint(append(dst, "Checked out "...), uint64(r.Count), 10), " tickets."...)
		}
		return r.appendTicket(append(dst, "Checked out ticket "...))
	case PutPlan, RemovePlan:
		dst = command.appendValue(append(dst, "Plan "...), ParamPlanID)
		return append(append(append(dst, ' '), r.Outcome.String()...), '.')
	case AddType:
		dst = append(append(dst, "Type "...), r.typeString()...)
		return append(append(append(dst, ' '), r.Outcome.String()...), '.')
	}

	switch done := cmp.Or(r.Outcome.Title(), "Found"); {
	case command.Op.Parameters().Has(ParamTicket):
		return r.appendTicket(append(append(dst, done...), " ticket "...))
	case command.Op.Parameters().Has(ParamOrderID):
		dst = command.appendValue(append(append(dst, done...), " order "...), ParamOrderID)
		return append(command.Customer.AppendText(append(dst, " for "...)), '.')
	}
	return dst
}

func (r *Result) appendArchived(dst []byte) []byte {
	verb := " archived with "
	if r.Outcome == NoOutcome {
		verb = " would be archived with "
	}

	dst = append(r.Event.Key.AppendText(dst), verb...)
	dst = append(strconv.AppendUint(dst, uint64(r.Archived.Tickets), 10), " tickets, "...)
	return append(strconv.AppendUint(dst, uint64(r.Archived.Used), 10), " of them used."...)
}

func (r *Result) typeString() string {
	return EventKey{Type: r.Type, TypeName: r.TypeName}.TypeString()
}

func (r *Result) appendTicket(dst []byte) []byte {
	if len(r.Tickets) == 0 {
		return append(dst, '.')
	}

	t := &r.Tickets[0]
	dst = strconv.AppendUint(dst, t.Number, 10)
	if !t.Event.Valid() || !t.Customer.Valid() {
		return append(dst, '.')
	}
	return appendSeat(append(dst, " of "...), t.Event, t.Customer)
}

// appendBooking appends the event and the customer.
func (r *Result) appendBooking(dst []byte) []byte { return appendSeat(dst, r.Booking, r.Customer) }

func appendSeat(dst []byte, event EventKey, customer UserID) []byte {
	dst = append(event.AppendText(dst), " for "...)
	return append(customer.AppendText(dst), '.')
}
